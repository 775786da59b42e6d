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


def test_a_commit_at_another_node_may_be_larger_than_a_value(cluster):
    def leader(key):
        return cluster.replicas_and_others(key)[0][0]

    script = "for i = 2, 3 do redis.call('SET', KEYS[i], string.rep('x', 9e6)) end return redis.call('INCR', KEYS[1])"
    counter = next(key for key in map(str, range(100)) if leader(key) is not leader("{large}"))
    with leader(counter).connect() as client:
        assert client.command("EVAL", script, 3, counter, "{large}1", "{large}2") == 1
        assert client.command("STRLEN", "{large}2") == 9_000_000


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={**LINEARIZABLE, "max-requests": 1500}), globals()))
