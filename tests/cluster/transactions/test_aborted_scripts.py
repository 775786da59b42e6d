"""A script that Gramme ends for a limit writes nothing. An error of the script's own keeps earlier writes, as in
Redis."""

import sys

from harness import Cluster, ReplyError, encode, run_tests_on

WRITE_ALL = "for _, key in ipairs(KEYS) do redis.call('SET', key, 'half') end redis.call('PUBLISH', 'news', 'half') "
LIMITS = {
    "time": "while true do end",
    "time inside pcall": "pcall(function() while true do end end)",
    "memory": "local s, t = ('x'):rep(1e6), {} for i = 1, 1000 do t[i] = s .. i end",
    "Lua string size": "local s = 'x' while true do s = s .. s end",
    "reply size": "local s, t = ('x'):rep(1e7), {} for i = 1, 8 do t[i] = s end return t",
    "value size": "redis.call('SET', KEYS[1], ('x'):rep(17 * 2^20))",
    "string size": "redis.call('SETRANGE', KEYS[1], 17 * 2^20, 'x')",
    "key size": "redis.call('GET', ('k'):rep(70000))",
    "a limit that is caught and returned": "return redis.pcall('SETRANGE', KEYS[1], 17 * 2^20, 'x')",
}
SETTINGS = {"storage": "memory", "deadline-ms": 10000, "script-memory-limit": "100mb"}
KEY_SETS = (["one"], ["{tag}a", "{tag}b"], ["alice", "bob"])


def error_of(client, *words):
    client.send(encode(*words))
    reply = client.read_reply(errors_raise=False)
    assert isinstance(reply, ReplyError), reply
    return str(reply)


def set_time_limit(cluster, ms):
    for node in cluster.nodes:
        with node.connect() as client:
            client.command("CONFIG", "SET", "busy-reply-threshold", ms)


def test_no_limit_leaves_a_write_behind(cluster):
    with cluster.nodes[0].connect() as client, cluster.nodes[0].connect() as listener:
        listener.command("SUBSCRIBE", "news")
        for keys in KEY_SETS:
            for key in keys:
                client.command("SET", key, "before")
            for name, ending in LIMITS.items():
                set_time_limit(cluster, 20 if name.startswith("time") else 0)
                assert error_of(client, "EVAL", WRITE_ALL + ending, len(keys), *keys).startswith("ERR"), name
                assert client.command("MGET", *keys) == [b"before"] * len(keys), (name, keys)
        client.command("PUBLISH", "news", "first")
        assert listener.read_reply() == [b"message", b"news", b"first"]


def test_an_ended_script_aborts_its_transaction(cluster):
    set_time_limit(cluster, 20)
    with cluster.nodes[1].connect() as client:
        client.command("MULTI")
        client.command("SET", "beside", "half")
        client.command("EVAL", WRITE_ALL + LIMITS["time"], 1, "inside")
        assert "busy-reply-threshold" in error_of(client, "EXEC")
        assert client.command("MGET", "beside", "inside") == [None, None]
    set_time_limit(cluster, 0)


def test_other_errors_keep_earlier_writes(cluster):
    endings = ("error('mine')", "return redis.error_reply('ERR the value is longer than 10')",
               "redis.call('LPUSH', KEYS[1], 'wrong type')")
    with cluster.nodes[2].connect() as client:
        for keys in KEY_SETS:
            for ending in endings:
                client.command("DEL", *keys)
                error_of(client, "EVAL", WRITE_ALL + ending, len(keys), *keys)
                assert client.command("MGET", *keys) == [b"half"] * len(keys), (ending, keys)


def test_a_script_that_recovers_from_a_limit_commits(cluster):
    script = "redis.pcall('SETRANGE', KEYS[1], 17 * 2^20, 'x') return redis.call('SET', KEYS[1], 'whole')"
    with cluster.nodes[0].connect() as client:
        assert client.command("EVAL", script, 1, "recovered") == "OK"
        assert client.command("GET", "recovered") == b"whole"


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(settings=SETTINGS), globals()))
