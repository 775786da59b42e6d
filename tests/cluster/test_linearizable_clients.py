#!/usr/bin/python3
"""Commands that take another path on linearizable keys still behave as in Redis."""

import select
import sys

from harness import LINEARIZABLE, Cluster, encode, run_tests_on, wait_until


def block(node, *words):
    connection = node.connect()
    connection.send(encode(*words))
    wait_until(lambda: node.info("clients")["blocked_clients"] == "1", f"{words} blocks")
    return connection


def test_blocked_clients_outwait_another_type(cluster):
    node = cluster.nodes[0]
    for command, fill, expected in (
            (("BLMOVE", "a", "to", "LEFT", "LEFT", 0), ("RPUSH", "a", "x"), b"x"),
            (("XREAD", "BLOCK", 0, "STREAMS", "b", "c", 0, 0), ("XADD", "b", "1-1", "f", "v"),
             [[b"b", [[b"1-1", [b"f", b"v"]]]]])):
        with block(node, *command) as blocked:
            node.ask("SADD", fill[1], "member")  # new elements wake blocked clients
            assert not select.select([blocked.socket], [], [], 0.3)[0], command
            node.ask("DEL", fill[1])
            node.ask(*fill)
            assert blocked.read_reply() == expected, command


def test_a_blocked_move_fails_on_a_destination_of_another_type(cluster):
    node = cluster.nodes[0]
    node.ask("SET", "text", "v")
    with block(node, "BLMOVE", "jobs", "text", "LEFT", "LEFT", 0) as blocked:
        node.ask("RPUSH", "jobs", "x")
        assert str(blocked.read_reply(errors_raise=False)).startswith("WRONGTYPE")
    assert node.ask("LLEN", "jobs") == 1


def test_a_large_transaction_turns_no_later_command_away(cluster):
    """Each node is still merging more keys than `max-requests` when the client gets its reply."""
    keys = [f"key{index}" for index in range(6000)]
    with cluster.nodes[0].connect() as client:
        assert client.command("MSET", *[word for key in keys for word in (key, "v")]) == "OK"
        assert client.command("MGET", *keys[:20]) == [b"v"] * 20


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={**LINEARIZABLE, "max-requests": 1500}), globals()))
