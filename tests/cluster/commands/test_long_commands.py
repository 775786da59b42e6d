"""A command with very many arguments costs time in proportion to them, or is refused.

No test measures time. The inputs are so large that quadratic work would run into the connection's timeout or the
node's memory cap, while linear work takes a fraction of a second."""

import contextlib
import sys

from harness import Cluster, ReplyError, encode, run_tests

MANY = 100_000
KEYS = [f"key{n}" for n in range(MANY)]


@contextlib.contextmanager
def capped_node():
    settings = {"replicas": 1, "storage": "memory", "partitions": 16, "deadline-ms": 60_000}
    with Cluster(1, start=False, settings=settings) as cluster:
        node = cluster.nodes[0]
        node.begin_with = ["prlimit", "--core=0", f"--data={2 << 30}"]
        cluster.start()
        with node.connect() as connection:
            yield node, connection


def error_of(connection, *words):
    connection.send(encode(*words))
    reply = connection.read_reply(errors_raise=False)
    assert isinstance(reply, ReplyError), words[:3]
    return str(reply)


def test_many_source_keys():
    with capped_node() as (_, connection):
        ask = connection.command
        ask("ZADD", "one", 1, 0)
        ask("ZADD", "some", *[word for n in range(2000) for word in (n, n)])
        assert ask("SUNION", *KEYS) == []
        assert len(ask("ZDIFF", 2 + MANY, "some", *KEYS, "one")) == 1999
        assert ask("ZUNION", 2 * MANY, *["one"] * MANY, *KEYS, "WITHSCORES") == [b"0", b"%d" % MANY]
        ask("SETBIT", "wide", 8 * (16 << 20) - 1, 1)
        assert ask("BITOP", "OR", "result", "wide", *KEYS[:4000]) == 16 << 20
        assert ask("BITCOUNT", "result") == 1


def test_many_keys_to_pop_read_or_watch():
    with capped_node() as (_, connection):
        ask = connection.command
        ask("RPUSH", "list", "a", "b")
        ask("XADD", "stream", "1-1", "f", "v")
        assert ask("BLPOP", *KEYS, "list", 0) == [b"list", b"a"]
        assert ask("LMPOP", MANY + 1, *KEYS, "list", "LEFT") == [b"list", [b"b"]]
        found = ask("XREAD", "BLOCK", 0, "STREAMS", *KEYS, "stream", *["$"] * MANY, 0)
        assert found == [[b"stream", [[b"1-1", [b"f", b"v"]]]]]
        assert ask("WATCH", *KEYS) == "OK"


def test_many_options_are_refused():
    with capped_node() as (_, connection):
        connection.command("RPUSH", "list", *range(1000))
        assert "repeated GET" in error_of(connection, "SORT", "list", *["GET", "#"] * MANY, "STORE", "result")
        assert connection.command("SORT", "list", "GET", "#", "GET", "#", "STORE", "result") == 2000
        assert "syntax error" in error_of(connection, "XREAD", *["COUNT", 1] * MANY, "STREAMS", *KEYS)
        assert "at most 1024 rules" in error_of(connection, "ACL", "SETUSER", "u", *["~" + key for key in KEYS])


def test_many_options_that_cost_little_are_served():
    with capped_node() as (_, connection):
        connection.command("XADD", "stream", "1-1", "f", "v")
        assert len(connection.command("XREAD", *["COUNT", 1] * MANY, "STREAMS", "stream", 0)) == 1
        assert connection.command("CONFIG", "GET", *KEYS, "databas?s") == [b"databases", b"16"]


def test_complex_patterns_that_cost_little_are_served():
    with capped_node() as (node, connection), node.connect() as subscriber:
        ask = connection.command
        ask("SADD", "get", "get", "other")
        ask("SET", "other", 1)
        subscriber.command("SUBSCRIBE", "get", "other")
        subscriber.read_reply()
        for pattern in "[" + "g" * 5000 + "]et", "ge" + "*" * 5000 + "[t]":
            assert ask("KEYS", pattern) == [b"get"]
            assert ask("SCAN", 0, "MATCH", pattern, "COUNT", 100) == [b"0", [b"get"]]
            assert ask("SSCAN", "get", 0, "MATCH", pattern) == [b"0", [b"get"]]
            assert ask("PUBSUB", "CHANNELS", pattern) == [b"get"]
            assert b"get" in ask("COMMAND", "LIST", "FILTERBY", "PATTERN", pattern)
        assert ask("CONFIG", "GET", "*" * 5000 + "databases") == [b"databases", b"16"]
        subscriber.command("PSUBSCRIBE", "*" + "?" * 3000 + "*")
        assert [ask("PUBLISH", "c" * size, "m") for size in (2999, 3000)] == [0, 1]


def test_matching_that_takes_too_long_is_refused():
    name = "k" * 60_000
    with capped_node() as (node, connection), node.connect() as subscriber:
        connection.command("SET", name, 1)
        connection.command("SADD", "set", name)
        subscriber.command("SUBSCRIBE", name)
        assert connection.command("KEYS", "*" + "k" * 30_000 + "b*") == []
        for words in (("KEYS",), ("SSCAN", "set", 0, "MATCH"), ("PUBSUB", "CHANNELS"), ("CONFIG", "GET"),
                      ("COMMAND", "LIST", "FILTERBY", "PATTERN")):
            assert "pattern is too complex" in error_of(connection, *words, "*[" + "!" * 4_000_000 + "]*")


def test_other_clients_are_served_between_the_keys_of_a_command():
    with capped_node() as (node, connection), node.connect() as other:
        connection.command("SADD", "set", *range(1000))
        connection.send(encode("EXISTS", *["set"] * 15_000))
        assert other.command("PING") == "PONG"
        assert connection.read_reply() == 15_000


def test_one_command_of_a_transaction_cannot_read_without_end():
    with capped_node() as (_, connection):
        connection.command("SET", "text", "x" * 100_000)
        script = """redis.call('set', KEYS[2], 1)
                    local keys = {} for i = 1, 7000 do keys[i] = KEYS[1] end
                    return redis.call(ARGV[1], unpack(keys))"""
        connection.command("SADD", "set", "x" * 100_000)
        assert "nothing was written" in error_of(connection, "EVAL", script, 2, "set", "written", "sinter")
        assert connection.command("EXISTS", "written") == 0
        assert connection.command("EVAL", script, 2, "text", "written", "exists") == 7000  # it takes one copy
        connection.command("PFADD", "log", *range(1000))
        assert "use fewer keys" in error_of(connection, "PFMERGE", "merged", *["log"] * MANY)
        assert connection.command("EXISTS", "merged") == 0
        assert connection.command("PFMERGE", "merged", *["log"] * 4000) == "OK"


def test_a_command_that_reaches_a_limit_does_not_split_its_transaction():
    with capped_node() as (node, connection):
        connection.command("PFADD", "log", "element")
        for words in ["MULTI"], ["PFCOUNT", *["log"] * 30_000], ["GET", "absent"]:
            connection.command(*words)
        connection.send(encode("EXEC"))
        count, absent = connection.read_reply(errors_raise=False)
        assert "use fewer keys" in str(count) and absent is None, count
        assert node.info()["gramme_transactions_unisolated"] == "0"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
