"""The command line refuses a node whose release is too old, and still works for a user who may not ask for it."""

import contextlib
import pathlib
import socketserver
import subprocess
import sys
import tempfile
import threading

from harness import BINARY, Cluster, run_tests

REFUSAL = "runs a release before 0.6.0"


@contextlib.contextmanager
def node_of(release):
    """Answers every request with the section `server` of INFO. Yields its address, and the requests that it got."""
    requests = []
    info = f"# Server\r\ngramme_version:{release}\r\n".encode()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            while head := self.rfile.readline():
                words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                requests.append(b" ".join(words))
                self.wfile.write(b"$%d\r\n%s\r\n" % (len(info), info))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}", requests
        finally:
            server.shutdown()


def run(folder, *words):
    return subprocess.run([BINARY, *words], cwd=folder, capture_output=True, text=True, timeout=60, check=False)


def test_no_command_works_with_an_older_node():
    with tempfile.TemporaryDirectory() as folder, node_of("0.5.0") as (address, requests):
        for line in ("cluster status NODE", "cluster check NODE", "cluster finish-upgrade NODE",
                     "cluster wait-healthy --timeout 0 NODE", "cluster safe-to-stop --timeout 0 NODE",
                     "backup NODE --to backups", f"backup NODE --cluster {folder}/copies", f"backup NODE {folder}/copy",
                     "export dump.rdb NODE", "key explain k NODE"):
            done = run(folder, *line.replace("NODE", address).split())
            assert done.returncode != 0 and f"{address} {REFUSAL}" in done.stderr, done
        assert set(requests) == {b"INFO server"}, requests
        assert not list(pathlib.Path(folder).iterdir())


def test_releases_are_compared_by_their_numbers():
    for release, is_refused in ("0.1.0", True), ("0.5.10", True), ("0.6.0", False), ("0.10.0", False), ("1.0.0", False):
        with tempfile.TemporaryDirectory() as folder, node_of(release) as (address, _):
            assert (REFUSAL in run(folder, "cluster", "status", address).stderr) == is_refused, release


def test_a_user_without_info_is_served():
    with tempfile.TemporaryDirectory() as folder, Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "planner", "on", ">secret", "+gramme.members")
        pathlib.Path(folder, "password").write_text("secret\n", encoding="ascii")
        done = run(folder, "cluster", "ring", "--user", "planner", "--password-file", "password",
                   f"127.0.0.1:{node.port}")
        assert done.returncode == 0, done


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
