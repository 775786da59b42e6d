"""A node that can serve no key closes its clients' connections once, on both ports."""

import http.client
import sys

from harness import WAIT_SECONDS, Cluster, ReplyError, encode, run_tests, wait_until


def test_the_last_node_closes_its_connections_once():
    with Cluster(3, dynamodb=True, settings={"storage": "memory", "shards": 2}) as cluster:
        node = cluster.nodes[0]
        table_client = http.client.HTTPConnection(node.host, node.dynamodb_port, timeout=WAIT_SECONDS)
        table_client.request("GET", "/")
        assert table_client.getresponse().read().startswith(b"healthy")
        with node.connect() as idle, node.connect() as subscriber, node.connect() as operator:
            assert idle.command("PING") == "PONG"
            subscriber.command("SUBSCRIBE", "news")
            operator.command("GRAMME.MEMBERS", "LOG", 0)
            cluster.kill(*cluster.nodes[1:])
            assert idle.closed_within(WAIT_SECONDS) and subscriber.closed_within(WAIT_SECONDS)
            assert table_client.sock.recv(1) == b""
            operator.command("GRAMME.MEMBERS", "LOG", 0)
        table_client.close()

        wait_until(lambda: node.info("stats")["gramme_outage_disconnections"] == "3", "all three are counted")
        with node.connect() as late:
            late.send(encode("SET", "k", "v") + encode("PING"))
            refusal = late.read_reply(errors_raise=False)
            assert isinstance(refusal, ReplyError) and str(refusal).startswith("NOQUORUM"), refusal
            assert late.read_reply() == "PONG"
            assert not late.closed_within(0.5)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
