#!/usr/bin/python3
"""Scripts and transactions on large collections, compared with redis-server."""

import sys

from differential import ask
from large_collections import COUNT, FIELDS, ITEMS, MEMBERS, Pair, harness, loading, told

LIMITER = ("redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1]) local count = redis.call('ZCARD', KEYS[1]) "
           "redis.call('ZADD', KEYS[1], ARGV[2], ARGV[3]) return {count, redis.call('ZRANK', KEYS[1], ARGV[3])}")

TRANSACTIONS = {
    "elements that are named": [
        ["HSET", "hash", FIELDS[1], "new", "another", 1], ["HGET", "hash", FIELDS[1]], ["HINCRBY", "hash", "another", 4],
        ["HMGET", "hash", FIELDS[2], "another", "none"], ["HDEL", "hash", FIELDS[1], "none"], ["HLEN", "hash"],
        ["SADD", "set", "new", MEMBERS[0]], ["SISMEMBER", "set", "new"], ["SCARD", "set"]],
    "a score, its rank and the first": [
        ["ZADD", "zset", -5, MEMBERS[7]], ["ZRANK", "zset", MEMBERS[7]], ["ZREVRANK", "zset", MEMBERS[7]],
        ["ZINCRBY", "zset", COUNT, MEMBERS[7]], ["ZRANK", "zset", MEMBERS[7]], ["ZCARD", "zset"]],
    "ranges": [
        ["ZRANGE", "zset", 5000, 5010], ["ZRANGEBYSCORE", "zset", 100, 110, "WITHSCORES"], ["LRANGE", "list", 100, 110],
        ["LINDEX", "list", -7], ["ZCOUNT", "zset", 10, 5000], ["HSTRLEN", "hash", FIELDS[3]]],
    "both ends of a queue": [
        ["RPUSH", "list", "a", "b"], ["LPUSH", "list", "c"], ["RPUSH", "list", "d"], ["LPOP", "list"],
        ["RPOP", "list", 3], ["LPOP", "list", 20], ["LLEN", "list"]],
    "items on their way": [
        ["LMOVE", "list", "other", "LEFT", "RIGHT"], ["LMOVE", "list", "other", "LEFT", "RIGHT"],
        ["RPOPLPUSH", "list", "list"], ["SMOVE", "set", "others", MEMBERS[5]], ["LRANGE", "other", 0, -1]],
    "what is taken by its place": [
        ["ZPOPMIN", "zset", 2], ["ZPOPMAX", "zset"], ["ZREMRANGEBYRANK", "names", 3, 5], ["LTRIM", "list", 1, -2],
        ["LSET", "list", 9, "set"], ["LREM", "list", 1, "set"]],
    "errors": [
        ["HSET", "set", "a", "b"], ["ZADD", "zset", "x", "y"], ["LSET", "list", 10 * COUNT, "y"],
        ["HINCRBY", "hash", FIELDS[4], 1], ["GET", "list"]],
}


KINDS = ["hash", "set", "zset", "names", "list"]


def in_one_slot(command):
    """What is written in several slots may be in doubt where a machine is busy."""
    return [f"{{one}}{word}" if at in (1, 2) and word in (*KINDS, "other", "others") else str(word)
            for at, word in enumerate(command)]


def load(pair, *kinds):
    for command in (command for kind in kinds for command in loading(kind)):
        pair.ask(*in_one_slot(command))


def same(pair, node, commands):
    """On one connection each; the last reply."""
    ours = ask(pair.gramme.nodes[node].port, commands)[-1]
    theirs = ask(pair.redis.nodes[0].port, commands)[-1]
    assert repr(ours) == repr(theirs), told(commands, ours, theirs)  # errors too
    return ours


def test_a_transaction_finds_and_changes_what_a_client_would():
    with Pair() as pair:
        load(pair, *KINDS)
        for node, (what, commands) in enumerate(TRANSACTIONS.items()):
            replies = same(pair, node % 3, [["MULTI"], *map(in_one_slot, commands), ["EXEC"]])
            assert len(replies) == len(commands), what
        for command in (["ZRANGE", "zset", 0, -1, "WITHSCORES"], ["ZRANGE", "names", 0, -1], ["LRANGE", "list", 0, -1],
                        ["SMEMBERS", "set"], ["HGETALL", "hash"], ["SMEMBERS", "others"]):
            pair.ask(*in_one_slot(command))


def test_a_transaction_replaces_and_deletes_collections():
    with Pair() as pair:
        for command in (["SADD", "{one}set", *MEMBERS[:3000]], ["HSET", "{one}hash", *FIELDS[:4000]]):
            pair.ask(*command)
        same(pair, 1, [["MULTI"], ["DEL", "{one}set"], ["SADD", "{one}set", "a"], ["SMEMBERS", "{one}set"],
                       ["SET", "{one}hash", "v"], ["GET", "{one}hash"], ["EXEC"]])
        assert pair.ask("SMEMBERS", "{one}set") == [b"a"]
        load(pair, "zset")
        assert same(pair, 2, [["MULTI"], ["DEL", "{one}zset"], ["EXEC"]]) == [1]
        assert pair.ask("ZCARD", "{one}zset") == 0


def test_a_script_does_too():
    with Pair() as pair:
        load(pair, "zset", "list")
        for node in range(3):
            arguments = [str(100 * node), str(2 * COUNT + node), f"call {node}"]
            count, rank = same(pair, node, [["EVAL", LIMITER, "1", "{one}zset", *arguments]])
            assert count == rank > COUNT // 2
        script = ("for i = 1, 30 do redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT') end "
                  "return redis.call('LLEN', KEYS[1])")
        assert same(pair, 0, [["EVAL", script, "2", "{one}list", "{one}done"]]) == COUNT - 30
        assert pair.ask("LRANGE", "{one}done", 0, -1) == [item.encode() for item in ITEMS[:30]]


def test_ten_thousand_writes_in_one_transaction():
    with Pair() as pair:
        for node, keys in enumerate((["{one}hash", "{one}stream"], ["hash", "stream"])):
            writes = [["XADD", keys[1], f"{number}-1", "f", "v"] if number % 2 else ["HSET", keys[0], str(number), "v"]
                      for number in range(10_000)]
            assert len(same(pair, node, [["MULTI"], *writes, ["EXEC"]])) == len(writes)
            assert pair.ask("HLEN", keys[0]) == pair.ask("XLEN", keys[1]) == len(writes) // 2
            if node == 0:  # one slot: one commit, and not one for each command
                assert sum(int(each.info()["gramme_linearizable_transactions"]) for each in pair.gramme.nodes) == 1


def test_a_script_is_not_rerun_for_each_tree_node_of_another_coordinator():
    scripts = {"hash": "for i = 1, 3000 do last = redis.call('HGET', KEYS[2], 'field ' .. 3 * i) end",
               "list": "for i = 1, 3000 do last = redis.call('LPOP', KEYS[2]) if not last then break end end"}
    with Pair(node_count=4) as pair:
        pair.load("hash", "list")
        for kind, script in scripts.items():
            outsider = pair.gramme.replicas_and_others(kind)[1][0]  # a replica would use its own tree
            before = int(outsider.info()["gramme_collection_node_requests"])
            call = ["EVAL", f"local last {script} return last", "2", "another slot", kind]
            assert same(pair, outsider.index, [call]) is not None
            assert 0 < int(outsider.info()["gramme_collection_node_requests"]) - before < 100


# Commands without their key. Some of them change nothing.
CHANGES = {
    "hash": [["HLEN"], ["HSET", FIELDS[1], "new"], ["HINCRBY", "n", 1], ["HINCRBY", "n", 1], ["HDEL", FIELDS[0]],
             ["HDEL", FIELDS[0]], ["EXPIRE", 1000], ["PERSIST"], ["DEL"]],
    "set": [["SCARD"], ["SADD", "new"], ["SREM", MEMBERS[0]], ["SREM", "absent"], ["SET", "a string"]],
    "zset": [["ZRANK", MEMBERS[0]], ["ZADD", -1, MEMBERS[1]], ["ZINCRBY", 1, MEMBERS[1]], ["ZPOPMIN"], ["UNLINK"]],
    "list": [["LLEN"], ["LSET", 1, "new"], ["RPUSH", "new"], ["LPOP"], ["LTRIM", 1, -1], ["LTRIM", 1, 0]],
}


def test_watch_notices_every_change_at_every_size():
    with Pair() as pair, pair.gramme.nodes[0].connect() as ours, pair.redis.nodes[0].connect() as theirs:
        for kind, changes in CHANGES.items():
            for key in (f"small {kind}", kind):
                fill = loading(kind, key)
                for command in fill if key == kind else [fill[0][:8]]:
                    pair.ask(*command)
                for change in changes:
                    for client in (ours, theirs):
                        client.command("WATCH", key)
                    pair.ask(change[0], key, *change[1:])
                    got, wanted = ([client.command(*words) for words in (["MULTI"], ["SET", "other", "v"], ["EXEC"])]
                                   for client in (ours, theirs))
                    assert got == wanted, (key, change, got, wanted)


def test_a_transaction_with_thousands_of_writes_to_one_hash():
    with Pair() as pair:
        writes = [["HSET", "hash", field, "v"] for field in FIELDS[:5000]]
        assert same(pair, 0, [["MULTI"], *writes, ["EXEC"]]) == [1] * len(writes)
        pair.ask("HGETALL", "hash")


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
