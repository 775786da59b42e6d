#!/usr/bin/python3
"""Collections of all sizes go from Redis to Gramme and back by DUMP and RESTORE, and are what they were."""

import random
import sys

import redis_payload
from servers import RedisCluster, harness

SIZES = [1, 2, 5, 20, 127, 129, 500, 513, 3000]
READS = {"hash": ["HGETALL"], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "list": ["LRANGE", 0, -1],
         "stream": ["XRANGE", "-", "+"]}


class Maker:
    def __init__(self, seed):
        self.random = random.Random(seed)

    def value(self):
        draw = self.random.random()
        if draw < 0.4:
            bits = self.random.choice([3, 7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 62])
            return b"%d" % self.random.randint(-1 << bits, 1 << bits)
        size = self.random.choice([0, 1, 20, 63, 64, 65, 100] if draw < 0.99 else [4095, 4096, 17000])
        return self.random.choice([self.random.randbytes(size), b"abc" * (size // 3)])

    def values(self, count):
        return [self.value() for _ in range(count)]

    def scores(self, count):
        scores = [self.random.choice([self.random.randint(-99, 99), self.random.gauss(0, 1e9), float("inf"), 1e-300])
                  for _ in range(count)]
        return [word for score in scores for word in (repr(score), self.value())]

    def fill(self, redis, kind, key, size):
        """As its users fill it."""
        if kind == "hash":
            redis.command("HSET", key, *self.values(2 * size))
        elif kind == "zset":
            redis.command("ZADD", key, *self.scores(size))
        elif kind == "stream":
            self.fill_stream(redis, key, size)
        else:
            redis.command("SADD" if kind == "set" else "RPUSH", key, *self.values(size))

    def fill_stream(self, redis, key, size):
        ms, ids = 1, []
        for _ in range(size):
            ms += self.random.choice([0, 1, 1000, 1 << 33])
            fields = [b"name", b"age"] if self.random.random() < 0.7 else self.values(self.random.randint(1, 3))
            words = [word for field in fields for word in (field, self.value())]
            ids.append(redis.command("XADD", key, f"{ms}-*", *words))
        redis.command("XDEL", key, *self.random.sample(ids, size // 3 + 1))


def read(server, kind, key):
    command, *rest = READS[kind]
    reply = server.command(command, key, *rest)
    if kind == "hash":
        return dict(zip(reply[::2], reply[1::2]))
    if kind == "zset":
        return {member: float(score) for member, score in zip(reply[::2], reply[1::2])}
    return sorted(reply) if kind == "set" else reply


def test_collections_of_all_sizes_go_there_and_back():
    maker = Maker(7)
    redis = RedisCluster(1)
    try:
        with harness.Cluster(3) as gramme, gramme.nodes[0].connect() as ours, redis.nodes[0].connect() as theirs:
            for kind in READS:
                for size in SIZES:
                    key = f"{kind}:{size}"
                    maker.fill(theirs, kind, key, size)
                    assert ours.command("RESTORE", key, 0, theirs.command("DUMP", key)) == "OK"
                    assert ours.command("TYPE", key) == kind
                    assert read(ours, kind, key) == read(theirs, kind, key), key
                    assert theirs.command("RESTORE", "back", 0, ours.command("DUMP", key), "REPLACE") == "OK"
                    assert read(theirs, kind, "back") == read(theirs, kind, key), key
                    if kind == "stream":
                        assert last_id(theirs, "back") == last_id(theirs, key)
    finally:
        redis.close()


def last_id(redis, key):
    reply = redis.command("XINFO", "STREAM", key)
    return reply[reply.index(b"last-generated-id") + 1]


def test_forms_of_redis_6_are_read():
    maker = Maker(8)
    redis = RedisCluster(1)
    try:
        with harness.Cluster(1) as gramme, gramme.nodes[0].connect() as ours, redis.nodes[0].connect() as theirs:
            for size in (1, 3, 100, 400):
                names = [b"%d" % at if at % 3 == 0 else b"name %d" % at for at in range(size)]
                pairs = [word for name in names for word in (name, maker.value())]
                scores = [word for at, name in enumerate(names)
                          for word in (name, b"%d" % at if at % 2 else b"%d.5" % at)]
                for kind, payload in (("hash", redis_payload.packed(redis_payload.HASH_ZIPLIST, pairs)),
                                      ("zset", redis_payload.packed(redis_payload.SORTED_ZIPLIST, scores)),
                                      ("list", redis_payload.list_of_ziplists(pairs))):
                    for server in (ours, theirs):
                        assert server.command("RESTORE", kind, 0, payload, "REPLACE") == "OK"
                    assert read(ours, kind, kind) == read(theirs, kind, kind)
    finally:
        redis.close()


def error_of(server, *words):
    try:
        return server.command(*words)
    except harness.ReplyError as error:
        return str(error)


def test_keys_that_are_there_and_times_to_live():
    redis = RedisCluster(1)
    try:
        with harness.Cluster(1) as gramme, gramme.nodes[0].connect() as ours, redis.nodes[0].connect() as theirs:
            theirs.command("RPUSH", "list", "a", "b", "a")
            dumped = theirs.command("DUMP", "list")
            theirs.command("DEL", "list")
            for server in (ours, theirs):
                assert server.command("SET", "text", "x") == "OK"
                assert error_of(server, "RESTORE", "text", 0, dumped) == "BUSYKEY Target key name already exists."
                assert server.command("RESTORE", "text", 100_000, dumped, "REPLACE") == "OK"
                assert server.command("LRANGE", "text", 0, -1) == [b"a", b"b", b"a"]
                assert 90_000 < server.command("PTTL", "text") <= 100_000
                assert server.command("RPUSH", "text", "c") == 4 and server.command("LPUSH", "text", "0") == 5
                assert server.command("LRANGE", "text", 0, -1) == [b"0", b"a", b"b", b"a", b"c"]
                assert error_of(server, "RESTORE", "text", 0, dumped) == "BUSYKEY Target key name already exists."
                assert server.command("RESTORE", "text", 1, dumped, "REPLACE", "ABSTTL") == "OK"
                assert server.command("EXISTS", "text") == 0
                assert server.command("RESTORE", "list", 0, dumped) == "OK"
                assert server.command("RESTORE", "list", 0, redis_payload.seal(b"\x00\x01x"), "REPLACE") == "OK"
                assert server.command("GET", "list") == b"x"
    finally:
        redis.close()


def test_a_large_collection_comes_and_grows():
    redis = RedisCluster(1)
    try:
        with harness.Cluster(3) as gramme, gramme.nodes[0].connect() as ours, redis.nodes[0].connect() as theirs:
            pairs = [(number, b"member %d " % number + b"x" * 80) for number in range(20000)]
            for at in range(0, len(pairs), 1000):
                theirs.command("ZADD", "board", *[word for pair in pairs[at:at + 1000] for word in pair])
            assert ours.command("RESTORE", "board", 0, theirs.command("DUMP", "board")) == "OK"
            assert ours.command("ZADD", "board", 7, "more", 0, pairs[9][1]) == 1
            assert ours.command("ZCARD", "board") == len(pairs) + 1
            assert ours.command("ZRANGE", "board", 0, 8) == [pairs[0][1], pairs[9][1],
                                                             *[member for _, member in pairs[1:8]]]
            assert ours.command("ZRANK", "board", pairs[-1][1]) == len(pairs)
            assert ours.command("ZREM", "board", *[member for _, member in pairs]) == len(pairs)
            assert ours.command("ZRANGE", "board", 0, -1) == [b"more"]
    finally:
        redis.close()


def test_restore_takes_groups_and_up_to_64_mib():
    redis = RedisCluster(1)
    try:
        with harness.Cluster(1, settings={"memory-limit": "1gb", "deadline-ms": 20000}) as gramme, \
                gramme.nodes[0].connect(120) as ours, redis.nodes[0].connect(120) as theirs:
            theirs.command("CONFIG", "SET", "appendonly", "no")
            jobs = [random.Random(number).randbytes(100_000) for number in range(180)]
            theirs.command("RPUSH", "queue", *jobs)
            theirs.command("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
            for key in ("queue", "stream"):
                assert theirs.command("MIGRATE", "127.0.0.1", gramme.nodes[0].port, key, 0, 100_000) == "OK"
            assert ours.command("LRANGE", "queue", 0, -1) == jobs
            assert ours.command("XINFO", "GROUPS", "stream")[0][1] == b"group"
            theirs.command("EVAL", "local item = string.rep('x', 1e6) "
                                   "for _ = 1, 70 do redis.call('rpush', 'large', item) end", 0)
            assert "gramme import" in error_of(ours, "RESTORE", "large", 0, theirs.command("DUMP", "large"))
            assert ours.command("DBSIZE") == 2
    finally:
        redis.close()


def test_restore_keeps_that_a_consumer_never_got_an_entry():
    with RedisCluster(1) as redis, harness.Cluster(1) as gramme, gramme.nodes[0].connect() as ours, \
            redis.nodes[0].connect() as theirs:
        theirs.command("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        theirs.command("XADD", "s", 1, "f", "v")
        theirs.command("XREADGROUP", "GROUP", "g", "busy", "STREAMS", "s", ">")
        theirs.command("XGROUP", "CREATECONSUMER", "s", "g", "new")
        ours.command("RESTORE", "s", 0, theirs.command("DUMP", "s"))
        # Redis 7.0 has no `inactive`, so a consumer from there was active when it was last seen.
        never = [[row[6:] == [b"inactive", -1] for row in server.command("XINFO", "CONSUMERS", "s", "g")]
                 for server in (ours, theirs)]
        assert never[0] == never[1], never


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
