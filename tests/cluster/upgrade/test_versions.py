"""`gramme cluster status` shows the version of each member."""

import contextlib
import json
import socketserver
import subprocess
import sys
import threading

from harness import BINARY, Cluster, read_reply, run_tests_on
from support.members import address, gramme_cluster, told

VERSION = subprocess.check_output([BINARY, "version"], text=True).split()[1]


def versions_shown(asked):
    """Returns the version of each member by its address, after checking that the table and the JSON agree."""
    members = json.loads(gramme_cluster("status", "--json", asked))["members"]
    versions = {member["client"]: member["version"] for member in members}
    rows = [line.split() for line in gramme_cluster("status", asked).splitlines()[1:2 + len(members)]]
    assert {row[1]: row[-1] for row in rows} == {"address": "version", **versions}, rows
    return versions


@contextlib.contextmanager
def old_node(status, member, protocol):
    """Stands in for a member that runs a release before 0.3.0: it reports protocol versions, but no releases."""
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            lines = [f"member{index}:id={other['id']},state=alive,protocol={protocol}\r\n"
                     for index, other in enumerate(status["members"])]
            with contextlib.suppress(ConnectionError):
                while command := read_reply(self.rfile):
                    text = json.dumps(status) if command[0] == b"GRAMME.MEMBERS" else "# Members\r\n" + "".join(lines)
                    self.wfile.write(f"${len(text)}\r\n{text}\r\n".encode())

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        member["client"] = f"127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield member["client"]
        finally:
            server.shutdown()


def test_every_member_has_a_version(cluster):
    assert VERSION not in ("0.1.0", "0.2.0"), "those are earlier releases"
    gramme_cluster("wait-healthy", address(cluster.nodes[0]))
    for node in cluster.nodes:
        assert versions_shown(address(node)) == {address(member): VERSION for member in cluster.nodes}


def test_members_are_asked_directly_if_the_node_is_too_old_to_know(cluster):
    status = told(cluster.nodes[0])
    for member in status["members"]:
        del member["version"]
    first, second, upgraded = status["members"]
    with old_node(status, first, protocol=2) as oldest, old_node(status, second, protocol=9) as older:
        assert versions_shown(older) == {oldest: "0.1.0", older: "0.2.0", upgraded["client"]: VERSION}


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={"storage": "memory", "partitions": 16}), globals()))
