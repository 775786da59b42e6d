#!/usr/bin/python3
"""WATCH, the commands that MULTI can contain, and PUBLISH in scripts and transactions, compared with redis-server."""

import sys

from differential import ask
from large_collections import Pair, harness

FILLED = [["SADD", "set", "a", "b"], ["ZADD", "zset", 1, "a", 2, "b"], ["HSET", "hash", "f", 1], ["SET", "string", 5],
          ["RPUSH", "list", "a", "b"], ["PFADD", "log", "a"], ["XADD", "stream", "1-1", "f", "v"],
          ["GEOADD", "places", 13.4, 52.5, "a"], ["SADD", "source", "a"], ["SETBIT", "bits", 3, 1]]

# Each runs on the keys above. The last key of the command is watched if it has several, and otherwise its only one.
WRITES = """
SADD set a; SADD set a b a; SADD set a c; SREM set c; SREM set a; SPOP set 0; SMOVE source set a; SMOVE source set c
ZADD zset 1 a; ZADD zset CH 1 a 2 b; ZADD zset 1 a 3 b; ZADD zset NX 5 a; ZADD zset XX 5 c; ZADD zset GT 0 a
ZADD zset LT 5 a; ZADD zset XX 1 a; ZINCRBY zset 0 a; ZINCRBY zset 0 c; ZINCRBY zset 1 a; ZADD zset INCR 0 a
ZREM zset c; ZREMRANGEBYSCORE zset 5 6; ZREMRANGEBYRANK zset 5 6; ZREMRANGEBYLEX zset [x [y; ZPOPMIN zset 0
GEOADD places 13.4 52.5 a; GEOADD places 13.5 52.5 a
HSET hash f 1; HSETNX hash f 2; HDEL hash g; HINCRBY hash f 0
LREM list 0 c; LINSERT list BEFORE c d; LSET list 0 a; LPOP list 0; LPUSHX absent a
SET string 5; SETNX string 6; SET string 6 NX; SET absent 6 XX; INCRBY string 0; GETEX string; GETEX string PERSIST
SETBIT bits 3 1; SETBIT bits 3 0; SETBIT bits 30 0; BITFIELD bits SET u1 3 1; BITFIELD bits GET u1 3
PERSIST string; PERSIST set; EXPIRE string 100 XX; EXPIRE set 100 XX; EXPIRE set 100; EXPIRE absent 100; DEL absent
PFADD log a; PFADD log; PFADD log b; XDEL stream 2-2; XTRIM stream MAXLEN 5; XTRIM stream MAXLEN 0
SADD string a; INCR set; RENAMENX set zset; COPY set zset; MSETNX string 1 absent 2
"""
KEYS = {command[1] for command in FILLED} | {"absent"}


def words(text):
    return [command.split() for line in text.strip().splitlines() for command in line.split(";")]


def is_spoiled(watcher, writer, key, writes):
    assert watcher.command("WATCH", key) == "OK"
    for write in writes:
        writer.send(harness.encode(*write))
        writer.read_reply(errors_raise=False)
    return [watcher.command(*command) for command in words("MULTI; SET other v; EXEC")][-1] is None


def compare_watch(pair, key, writes):
    pair.ask("DEL", *KEYS)
    for command in FILLED:
        pair.ask(*command)
    with pair.redis.nodes[0].connect() as their_writer:
        wanted = is_spoiled(pair.their, their_writer, key, writes)
    assert is_spoiled(pair.nodes[0], pair.nodes[1], key, writes) == wanted, (writes, wanted)
    return wanted


def test_a_write_that_changes_nothing_does_not_spoil_watch(pair):
    spoiled = [compare_watch(pair, [word for word in write if word in KEYS][-1], [write]) for write in words(WRITES)]
    assert 10 < sum(spoiled) < len(spoiled) - 10
    assert not compare_watch(pair, "set", words("SADD set a; SADD set b; MULTI; SADD set a; SADD set b; EXEC"))
    assert not compare_watch(pair, "set", [["EVAL", "redis.call('SADD', KEYS[2], 'a')", 2, "zset", "set"]])
    assert compare_watch(pair, "set", words("SADD set c; SREM set c; SADD set a"))
    assert compare_watch(pair, "set", words("SADD set a; SREM set a; SADD set a"))
    assert compare_watch(pair, "string", words("EXPIRE string 100; PERSIST string"))
    assert compare_watch(pair, "zset", words("ZADD zset 5 a; ZADD zset 1 a; ZADD zset 1 a"))


TRANSACTIONS = """
MULTI; RPUSH l a b c; BLPOP none l 0; BRPOP none 0; BLMOVE l m LEFT LEFT 0; BRPOPLPUSH none m 0; LLEN l; EXEC
MULTI; ZADD z 1 a 2 b; BZPOPMIN z 0; BZPOPMAX none z 0; BZPOPMAX z 0; GET l; EXEC
MULTI; SET a 0; SELECT 3; SET a 3; SELECT 99; INCR b; SELECT 4; GET a; SET b 4; EXEC; GET b; SELECT 3; MGET a b
SELECT 5; MULTI; SET a 5; SELECT 0; GET a; SET c 0; EXEC; GET c
SELECT 6; WATCH a; SELECT 0; MULTI; UNWATCH; PING; EXEC
MULTI; INCR n; CLIENT SETNAME me; GET a; CLIENT GETNAME; UNWATCH; PUBSUB NUMPAT; INCR n; EXEC
MULTI; FLUSHDB; SET a 1; SET b 2; INCR a; INCR b; DBSIZE; GET a; KEYS a; EXEC
MULTI; SELECT 8; SET a 1; SET b 1; DBSIZE; SELECT 9; DBSIZE; GET a; EXEC; DBSIZE
MULTI; SCRIPT LOAD return(7); EVALSHA 0a3d3d5ae0a3d3d5ae0a3d3d5ae0a3d3d5ae0a3d 0; INCR a; INCR b; EXEC
WATCH a; SET a 9; MULTI; SET b 0; SELECT 7; CLIENT SETNAME no; EXEC; GET b; CLIENT GETNAME
WATCH a; MULTI; SET a 1; SET b 1; DBSIZE; GET a; EXEC; WATCH a; INCR a; MULTI; DBSIZE; GET b; EXEC; GET b
MSET p 1 q 2 p 3; GET p; MSET q 4 q 5; GET q; DEL p q p none; DEL q q; MSET p 6 q 7; UNLINK p q; MGET p q
"""


def test_any_command_in_a_transaction(pair):
    for number, line in enumerate(TRANSACTIONS.strip().splitlines()):
        ours, theirs = (ask(node.port, words(line)) for node in (pair.gramme.nodes[number % 3], pair.redis.nodes[0]))
        assert repr(ours) == repr(theirs), (line, ours, theirs)
    assert all(node.info()["gramme_transactions_unisolated"] == "0" for node in pair.gramme.nodes)


SUBSCRIPTIONS = """
MULTI; SUBSCRIBE c1; EXEC; GET a
MULTI; SET a 1; SUBSCRIBE c2; GET a; PSUBSCRIBE p*; SUBSCRIBE c2; EXEC; PING
MULTI; SUBSCRIBE c3; INCR a; EXEC
MULTI; UNSUBSCRIBE; UNSUBSCRIBE c4; SUBSCRIBE c4; UNSUBSCRIBE; PUNSUBSCRIBE; EXEC; GET a
MULTI; SUBSCRIBE c6 c7; EXEC; PING
MULTI; SUBSCRIBE c8; DISCARD; PUBLISH c8 x; MULTI; SUBSCRIBE c8; EXEC; PING
"""


def test_subscriptions_in_a_transaction(pair):
    for line in SUBSCRIPTIONS.strip().splitlines():
        ours, theirs = (ask(node.port, words(line)) for node in (pair.gramme.nodes[0], pair.redis.nodes[0]))
        assert repr(ours) == repr(theirs), (line, ours, theirs)


def test_publish_counts_listeners(pair):
    publishers = [[["EVAL", "return redis.call('publish', 'news', 'x')", "0"]],
                  [["EVAL", "redis.call('incr',KEYS[1]) return redis.call(ARGV[1], 'news', 'x')", "1", "n", "PUBLISH"]],
                  words("MULTI; INCR n; PUBLISH news x; PUBLISH nothing x; EXEC"),
                  [["MULTI"], ["EVAL", "return redis.call('PUBLISH', 'news', 'x')", "1", "n"], ["GET", "n"], ["EXEC"]]]

    def run(node):
        with node.connect() as by_name, node.connect() as by_pattern:
            by_name.command("SUBSCRIBE", "news")
            by_pattern.command("PSUBSCRIBE", "ne*")
            assert ask(node.port, [["SET", "n", "0"]])
            replies = [ask(node.port, commands)[-1] for commands in publishers]
            heard = [listener.read_reply() for listener in (by_name, by_pattern) for _ in publishers]
            # Closing has no reply, so this node could still count these two when the next round publishes.
            return replies, heard, by_name.command("UNSUBSCRIBE"), by_pattern.command("PUNSUBSCRIBE")

    wanted = run(pair.redis.nodes[0])
    assert wanted[0][0] == 2
    for node in pair.gramme.nodes:
        found = run(node)
        assert found == wanted, (found, wanted)


if __name__ == "__main__":
    with Pair() as shared:
        harness.keep_between_tests(shared.gramme)
        harness.keep_between_tests(shared.redis)
        status = harness.run_tests({name: lambda test=test: test(shared) for name, test in globals().items()})
    sys.exit(status)
