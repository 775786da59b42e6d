"""Collections whose histories leave release 0.2.0's pages and counters in awkward states.

A new single node that has run the same commands says what a converted cluster must show."""

import functools

from harness import Cluster, ReplyError, encode, replies, wait_until

YEAR_2100_MS = 4102444800000
BRIEF_TTL = ("PEXPIRE", "renewed", 2500)
READS = {"hash": ("HGETALL",), "set": ("SMEMBERS",), "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "list": ("LRANGE", 0, -1),
         "stream": ("XRANGE", "-", "+"), "string": ("GET",), "none": ("EXISTS",)}


def element(number):
    return b"%06d" % number + b"x" * 600


def fill(kind, key, numbers):
    """Commands that add those elements. From about 220 of them, release 0.2.0 uses pages."""
    name = {"hash": "HSET", "set": "SADD", "zset": "ZADD", "list": "RPUSH"}[kind]
    for first in range(0, len(numbers), 50):
        yield (name, key, *[word for number in numbers[first:first + 50] for word in
                            ([number] if kind in ("hash", "zset") else []) + [element(number)]])


def ask(node, *commands):
    return replies(node, [encode(*words) for words in commands])


def contents(node, key, database=0):
    """The key's type, expiry time and elements."""
    select = ("SELECT", database)
    _, kind, expires = ask(node, select, ("TYPE", key), ("PEXPIRETIME", key))
    _, elements = ask(node, select, (READS[kind][0], key, *READS[kind][1:]))
    assert not isinstance(elements, ReplyError), (key, elements)
    return kind, expires, unordered(READS[kind][0], elements)


def unordered(command, reply):
    if command == "HGETALL" and isinstance(reply, list):
        return sorted(zip(reply[::2], reply[1::2]))
    return sorted(reply) if command in ("SMEMBERS", "SUNION", "SINTER", "HKEYS") and isinstance(reply, list) else reply


def first_commands():
    """What is written before a split stays in the root."""
    for number in range(20):
        yield "HINCRBY", "counted", f"sum {number}", 10
        yield "ZINCRBY", "scores", 1.5, f"sum {number}"
    for kind, keys in {"hash": ["counted", "expired"], "zset": ["scores"], "list": ["queue", "string"],
                       "set": ["renewed", "persisted", "stream", "retyped", "deleted"]}.items():
        for key in keys:
            yield from fill(kind, key, range(250))
    yield "PEXPIREAT", "persisted", YEAR_2100_MS
    yield "HINCRBY", "only counters", "hits", 40
    yield "PEXPIREAT", "only counters", YEAR_2100_MS
    yield "ZADD", "ranking", 1, "a", 2, "b"


def second_commands():
    for number in range(0, 20, 5):
        yield "HINCRBY", "counted", f"sum {number}", 1
        yield "HDEL", "counted", f"sum {number + 1}", f"sum {number + 2}", number
        yield "HINCRBYFLOAT", "counted", f"sum {number + 2}", 0.25
        yield "HSET", "counted", f"sum {number + 3}", "set", number + 1, "overwritten"
        yield "ZINCRBY", "scores", 2, f"sum {number}"
        yield "ZREM", "scores", f"sum {number + 1}", element(number)
        yield "ZINCRBY", "scores", 0.5, element(number + 1)
    yield from [("LPOP", "queue", 100), ("LPUSH", "queue", "first"), ("LSET", "queue", 5, "replaced")]
    yield "RPOP", "queue"
    yield from [BRIEF_TTL, *fill("set", "renewed", range(250, 270)), ("PEXPIREAT", "renewed", YEAR_2100_MS)]
    yield from [*fill("set", "persisted", range(250, 270)), ("PERSIST", "persisted")]
    yield from [("PEXPIRE", "expired", 1), ("SET", "string", "replaced"), ("DEL", "stream", "retyped", "deleted")]
    yield from [("XADD", "stream", "1-1", "field", "value"), ("HSET", "retyped", "field", "value")]
    yield from [("HINCRBY", "only counters", "hits", 2), ("ZINCRBY", "ranking", 5, "a"), ("ZINCRBY", "ranking", 1, "c")]
    yield from [("SELECT", 1), *fill("set", "counted", range(250)), ("SREM", "counted", element(0)), ("SELECT", 0)]


def third_commands():
    """These run after BRIEF_TTL has passed."""
    yield "PEXPIREAT", "renewed", YEAR_2100_MS + 1


KEYS = [(key, 0) for key in ("counted", "scores", "queue", "renewed", "persisted", "expired", "string", "stream",
                             "retyped", "deleted", "only counters", "ranking")] + [("counted", 1)]
LIVE_KEYS = len(KEYS) - 2


def reference_node():
    return Cluster(1, settings={"replicas": 1, "storage": "memory", "partitions": 16})


@functools.cache
def expected():
    commands = [*first_commands(), *second_commands(), *third_commands()]
    with reference_node() as reference:
        node = reference.nodes[0]
        replies(node, [encode(*words) for words in commands if words != BRIEF_TTL])
        wait_until(lambda: contents(node, "expired")[0] == "none", "the key has expired")
        return {key: contents(node, *key) for key in KEYS}


class Histories:
    """These commands in the form that test_old_data.py uses."""

    @staticmethod
    def first():
        return (encode(*words) for words in first_commands())

    @staticmethod
    def second():
        return (encode(*words) for words in second_commands())

    @staticmethod
    def third():
        return (encode(*words) for words in third_commands())

    @staticmethod
    def check(node):
        for key, wanted in expected().items():
            found = contents(node, *key)
            assert found == wanted, (node.index, key, found[:2], wanted[:2], len(str(found)), len(str(wanted)))

    @staticmethod
    def grow(node):
        commands = [("HINCRBY", "counted", "sum 0", 1), ("ZINCRBY", "scores", 1, "sum 0"), ("LPOP", "queue"),
                    ("HINCRBY", "only counters", "hits", 1), ("SADD", "deleted", "again"), ("SCARD", "deleted")]
        assert replies(node, [encode(*words) for words in commands]) == [12, b"4.5", b"first", 43, 1, 1]
