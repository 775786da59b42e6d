"""Nodes prove the cluster's secret to each other, also without TLS. tests/transcript/test_peer_proof.c has the single
steps of the handshake."""

import contextlib
import os
import socketserver
import sys
import threading

from harness import Cluster, ReplyError, read_reply, run_tests, wait_until
from support.members import address, is_waiting, told
from upgrade.test_older_peer import output_of
from workloads.rolling import RetryingLoad, check_history, wait_healthy


def refused_members(node):
    return {finding["member"] for finding in told(node)["findings"] if finding["name"] == "other-secret"}


def logged_refusals(node):
    return node.log_text().count("event=secret-differs")


def test_a_member_with_another_secret_is_refused_and_named():
    with Cluster(3, settings={"shards": 2}) as cluster:
        low, odd, high = sorted(cluster.nodes, key=lambda node: node.id)  # it dials one member, and the other dials it
        wrong = os.urandom(16).hex()
        assert odd.stop() == 0
        low.ask("SET", "key", "private")
        odd.rewrite_config((cluster.secret, wrong))
        odd.start()
        wait_until(lambda: logged_refusals(odd) == 2, "the node names both members")
        for node in low, high:
            wait_until(lambda node=node: refused_members(node) == {address(odd)}, "the members name the node")
            assert node.info("cluster")["gramme_members_reachable"] == "2"
        text = output_of("status", low)
        assert f"{address(odd)} has a different cluster-secret" in text and "check the network" not in text, text
        troubles = {member["client"]: member["troubles"] for member in told(low)["members"]}
        assert troubles == {address(low): [], address(high): [], address(odd): ["other-secret"]}, troubles
        with odd.connect() as connection, contextlib.suppress(ReplyError):
            assert connection.command("GRAMME.GET", "key", "R", "2") is None, "the node reads from the members"

        assert odd.stop() == 0
        odd.replace_disk()
        odd.rewrite_config((wrong, cluster.secret))
        odd.start()
        cluster.wait_ready()
        assert odd.ask("GET", "key") == b"private" and not refused_members(low)
        assert logged_refusals(low) == logged_refusals(high) == 1


def test_the_secret_is_changed_node_by_node_under_load():
    with Cluster(3) as cluster:
        old, new = cluster.secret, os.urandom(16).hex()
        steps = [f"cluster-secret {old}\n", f"cluster-secret {old}\nprevious-cluster-secret {new}\n",
                 f"cluster-secret {new}\nprevious-cluster-secret {old}\n", f"cluster-secret {new}\n"]
        load = RetryingLoad(cluster, 50)
        for change in zip(steps, steps[1:]):
            for node in cluster.nodes:
                load.advance(5)
                node.rewrite_config(change)
                assert node.stop() == 0
                node.start()
                wait_healthy(node)
                load.drain()
        check_history(cluster, load.stop())
        assert not any(logged_refusals(node) for node in cluster.nodes)


class RecordingSeed(socketserver.StreamRequestHandler):
    """Passes the first exchange on to a real seed, and repeats the recorded replies from then on."""

    def handle(self):
        server = self.server
        with contextlib.suppress(ConnectionError), server.seed.connect() as seed:
            for step in range(2):
                words = read_reply(self.rfile)
                if len(server.replies) == step:
                    server.requests.append(words)
                    server.replies.append(seed.command(*words))
                self.wfile.write(b"$%d\r\n%s\r\n" % (len(server.replies[step]), server.replies[step]))


def error_of(connection, *words):
    try:
        return f"no error: {connection.command(*words)!r}"
    except ReplyError as error:
        return str(error)


def test_a_recording_of_a_join_is_useless():
    with Cluster(1, room=1) as cluster, socketserver.TCPServer(("127.0.0.1", 0), RecordingSeed) as server:
        seed = server.seed = cluster.nodes[0]
        server.requests, server.replies = [], []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            newcomer = cluster.add_node([seed])
            newcomer.rewrite_config((f"seed {address(seed)}", f"seed 127.0.0.1:{server.server_address[1]}"))
            newcomer.start()
            wait_until(lambda: not newcomer.is_running(), "the node rejects the repeated answer")
        finally:
            server.shutdown()
        assert "different cluster-secret" in newcomer.log_text() and is_waiting(seed, newcomer)
        traffic = b"".join(server.requests[1] + server.replies)
        assert bytes.fromhex(cluster.secret) not in traffic and cluster.secret.encode() not in traffic

        with seed.connect() as connection:
            assert "no unused challenge" in error_of(connection, *server.requests[1])
            for _ in range(20):
                assert connection.command(*server.requests[0]) != server.replies[0]
                assert error_of(connection, *server.requests[1]).startswith("WRONGCLUSTER")
            assert "no unused challenge" in error_of(connection, *server.requests[1])
        wait_until(lambda: logged_refusals(seed) == 1, "the seed logs the wrong proof once")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
