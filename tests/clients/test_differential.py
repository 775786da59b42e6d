#!/usr/bin/python3
"""A slice of what `make differential` does: generated commands to redis-server and to Gramme, side by side."""

import sys

import differential
from differential import harness


def agree(count, nodes, by_scripts=False):
    """Half of the commands run with normal tree nodes, and half with tiny ones."""
    for seed, is_tiny in ((1, False), (1001, True)):
        sent, told = differential.run(count // 2, seed, nodes, by_scripts, is_tiny)
        print(f"     {sent} commands, {nodes} nodes, {'tiny' if is_tiny else 'normal'} tree nodes, "
              f"{len(told)} replies that differ; {differential.redis_versions.report()}")
        assert sent >= count // 2 and not told, "\n".join(told)


def test_one_node_says_what_redis_says():
    agree(24_000, 1)


def test_three_nodes_say_what_redis_says():
    agree(8_000, 3)


def test_scripts_say_what_redis_scripts_say():
    agree(16_000, 1, by_scripts=True)
    agree(4_000, 3, by_scripts=True)


def test_linearizable_keys_say_what_redis_says():
    for seed, by_scripts, is_tiny in ((2001, False, True), (3001, True, False)):
        sent, told = differential.run(2400, seed, 3, by_scripts, is_tiny, is_linearizable=True)
        assert sent >= 2400 and not told, "\n".join(told)


def test_a_cache_says_what_redis_says():
    for policy in ("allkeys-lru", "volatile-lfu"):
        sent, told = differential.run(4000, 1, 1, policy=policy)
        assert sent >= 4000 and not told, "\n".join(told)


def test_recent_commands_that_the_installed_server_has():
    sent, told = differential.run(3000, 1, 1, program=differential.REDIS)
    assert sent >= 3000 and not told, "\n".join(told)


def test_a_planted_difference_is_found():
    error = harness.ReplyError
    commands = [["SET", "a", "1"], ["GET", "a"], ["TTL", "a"], ["KEYS", "*"], ["MULTI"], ["GET", "a"], ["EXEC"]]
    right = ["OK", b"1", 1000, [b"a", b"b"], "OK", "QUEUED", [b"1"]]
    same = ["OK", b"1", 999, [b"b", b"a"], "OK", "QUEUED", [b"1"]]
    assert not list(differential.differences(commands, same, right))
    for at, wrong in ((0, error("ERR x")), (1, b"2"), (1, None), (2, -1), (2, 900), (3, [b"a"]), (6, [b"2"]), (6, None)):
        ours = list(same)
        ours[at] = wrong
        found = list(differential.differences(commands, ours, right))
        assert len(found) == 1 and found[0][0] == at, (at, wrong, found)


def test_what_is_free_and_what_is_not():
    member, other = ("set", [b"a", b"b"]), ("set", [b"b", b"a"])
    for command, one, another, is_same in (
            (["SMEMBERS", "s"], member, other, True),
            (["SMEMBERS", "s"], member, ("set", [b"a", b"c"]), False),
            (["SMEMBERS", "s"], member, [b"a", b"b"], False),  # RESP3 has sets
            (["HGETALL", "h"], [b"a", b"1", b"b", b"2"], [b"b", b"2", b"a", b"1"], True),
            (["HGETALL", "h"], [b"a", b"1", b"b", b"2"], [b"a", b"2", b"b", b"1"], False),
            (["LRANGE", "l", "0", "-1"], [b"a", b"b"], [b"b", b"a"], False),
            (["LPOP", "l", "2"], None, ("null array",), False),
            (["ZRANGE", "z", "0", "-1"], [b"a", b"b"], [b"b", b"a"], False),
            (["ZSCORE", "z", "a"], b"0.1", b"0.2", False),
            (["ZSCORE", "z", "a"], b"0.1", b"0.10000000000000001", True),
            (["ZSCORE", "z", "a"], b"0.10000000000000001", b"0.1", differential.redis_versions.IS_OLDER),
            (["ZSCORE", "z", "a"], b"0.3", b"0.30000000000000004", False),
            (["SRANDMEMBER", "s", "2"], [b"a", b"b"], [b"c", b"b"], True),
            (["SRANDMEMBER", "s", "2"], [b"a", b"b"], [b"c"], False),
            (["XADD", "x", "*", "f", "v"], b"5-1", b"6-0", True),
            (["XADD", "x", "5-1", "f", "v"], b"5-1", b"6-0", False),
            (["OBJECT", "ENCODING", "s"], b"listpack", b"hashtable", True),
            (["OBJECT", "ENCODING", "s"], b"skiplist", b"listpack", False),
            (["OBJECT", "ENCODING", "s"], b"hashtable", b"listpack", False)):
        assert bool(list(differential.differences([command], [one], [another]))) != is_same, (command, one, another)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
