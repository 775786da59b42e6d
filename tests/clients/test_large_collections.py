#!/usr/bin/python3
"""Collections beyond 1 MiB beside redis-server: whatever is asked of them, at any node, they are hashes, sets, sorted
sets and lists like others."""

import itertools
import sys
import threading
import time

from large_collections import COUNT, FIELDS, ITEMS, KINDS, MEMBERS, Pair, compare, harness, loading, pairs
from same_replies import NULL_ARRAY

COMMANDS = 250
BATCH = 50


def test_generated_commands_say_what_redis_says():
    with Pair() as pair:
        pair.load("names", *KINDS)
        found = [line for seed in range(COMMANDS // BATCH) for line in compare(pair, seed, BATCH)]
        assert not found, "\n".join(found[:10])
        for command in (["HGETALL", "hash"], ["SMEMBERS", "set"], ["ZRANGE", "zset", 0, -1, "WITHSCORES"],
                        ["ZRANGE", "names", 0, -1], ["ZRANGE", "geo", 0, -1, "WITHSCORES"], ["LRANGE", "list", 0, -1]):
            assert len(pair.ask(*command)) > COUNT // 2, command


# --- a command that is refused ----------------------------------------------------------------------------------------

REFUSED = [
    ["ZADD", "zset", 1, "new", "x", "newer"], ["ZADD", "zset", "INCR", 1, "new", 2, "newer"],
    ["ZADD", "zset", "NX", "GT", 1, "new", 2, "newer"], ["GEOADD", "zset", 1, 2, "new", 500, 1, "newer"],
    ["SPOP", "set", 1, 2], ["SPOP", "set", -1], ["ZPOPMIN", "zset", 1, 2], ["ZPOPMAX", "zset", "x"],
    ["LPOP", "list", 1, 2], ["LMPOP", 1, "list", "LEFT", "COUNT", 0], ["HSET", "hash", "new", 1, "newer"],
    ["LINDEX", "list", "x"], ["LSET", "list", "x", "y"], ["LSET", "list", COUNT, "y"], ["LTRIM", "list", "x", 1],
    ["XADD", "list", "*", "a", "b"], ["XLEN", "hash"], ["XRANGE", "set", "-", "+"], ["APPEND", "zset", "x"],
    ["HSET", "set", "a", "b", "c", "d"], ["SADD", "hash", "a", "b"], ["RPUSH", "set", "a", "b"], ["GET", "list"],
    ["SORT", "hash"], ["SORT", "set"], ["SCARD", "list"], ["SUNION", "set", "zset"],
]


def test_a_command_that_is_refused_changes_nothing():
    with Pair() as pair:
        pair.load("hash", "set", "zset", "list")
        for command in REFUSED:
            assert isinstance(pair.ask(*command), harness.ReplyError), command
        for command in (["HLEN", "hash"], ["SCARD", "set"], ["ZCARD", "zset"], ["LLEN", "list"]):
            assert pair.ask(*command) == COUNT, command
        assert pair.ask("DBSIZE") == 4


# --- several at once, or all ------------------------------------------------------------------------------------------

def test_unions_intersections_and_differences():
    with Pair() as pair:
        pair.load("set", "zset", "hash")
        pair.ask("SADD", "small", *MEMBERS[::1000], "other")
        pair.ask("ZADD", "few", 0.1, MEMBERS[0], "inf", MEMBERS[1], 3, "other")
        pair.ask("SADD", "half", *MEMBERS[::2], *FIELDS[:100])
        pair.ask("SET", "string", "v")
        for keys in (["set", "small"], ["small", "set"], ["set", "half"], ["half", "set", "half"], ["set"],
                     ["absent", "set"], ["half", "absent", "set", "small"], ["set", "string"], ["small", "hash"]):
            for command in (["SUNION"], ["SDIFF"], ["SINTER"], ["SINTERCARD", len(keys)]):
                pair.ask(*command, *keys)
        for keys in (["zset", "few"], ["few", "zset"], ["half", "zset"], ["set", "zset", "half"], ["zset", "hash"]):
            for command in ("ZUNION", "ZINTER", "ZDIFF"):
                pair.ask(command, len(keys), *keys, "WITHSCORES")
            pair.ask("ZINTERCARD", len(keys), *keys)
        for command in (["SINTERCARD", 2, "set", "half", "LIMIT", 700], ["SINTERCARD", 2, "set", "half", "LIMIT", "x"],
                        ["ZINTERCARD", 2, "zset", "half", "LIMIT", 1, "LIMIT", 0],
                        ["ZINTER", 2, "zset", "half", "WEIGHTS", 0.1, 2, "AGGREGATE", "MIN", "WITHSCORES"]):
            pair.ask(*command)


def test_the_sources_of_an_intersection_need_not_fit_in_memory():
    """One command may hold about 90,000 elements here. A lower limit leaves too little room to load the sets."""
    count = 110_000
    with harness.Cluster(1, settings={"replicas": 1, "memory-limit": "96mb"}) as cluster:
        client = cluster.nodes[0].connect(60)
        for first in range(0, count, 2000):
            client.command("SADD", "one", *range(first, first + 2000))
            client.command("SADD", "other", *range(first + 2, first + 2002))
        client.command("SADD", "small", 5, "absent")
        assert client.command("SINTERCARD", 2, "one", "other") == count - 2
        assert sorted(client.command("SDIFF", "one", "other")) == [b"0", b"1"]
        assert client.command("SINTER", "one", "small", "other") == [b"5"]
        client.send(harness.encode("SUNION", "one", "other"))
        assert "needs more memory" in str(client.read_reply(errors_raise=False))


def test_sorting_puts_all_in_order():
    with Pair() as pair:
        pair.load("set", "zset", "list")
        for command in (["SORT", "list", "ALPHA"], ["SORT_RO", "set", "ALPHA", "DESC", "LIMIT", 5000, 10],
                        ["SORT", "zset", "BY", "nosort", "LIMIT", 5000, 10], ["SORT", "list", "FOO"]):
            pair.ask(*command)


def test_what_is_dumped_is_restored_by_redis():
    with Pair() as pair:
        pair.load("hash", "set", "zset", "list")
        for command in (["HGETALL", "hash"], ["SMEMBERS", "set"], ["ZRANGE", "zset", 0, -1, "WITHSCORES"],
                        ["LRANGE", "list", 0, -1]):
            payload = pair.ours_alone("DUMP", command[1])
            assert pair.theirs_alone("RESTORE", command[1], 0, payload, "REPLACE") == "OK"
            pair.ask(*command)


def test_a_field_has_contexts_and_siblings():
    with Pair() as pair:
        pair.load("hash")
        for field in (FIELDS[0], FIELDS[-1], ""):
            for node in range(3):
                pair.ask("HSET", "hash", field, f"new {node}")
                context, *shown = pair.ours_alone("GRAMME.HGET", "hash", field)
                assert shown == [b"new %d" % node], (field, shown)
                pair.ours_alone("GRAMME.HSET", "hash", field, "newer", "CONTEXT", context)
                assert pair.ours_alone("GRAMME.HGET", "hash", field)[1:] == [b"newer"]
        assert pair.ours_alone("HGET", "hash", FIELDS[-1]) == b"newer"
        assert pair.ours_alone("GRAMME.HGET", "hash", "none") == NULL_ARRAY
        context = pair.ours_alone("GRAMME.HGET", "hash", FIELDS[0])[0]
        for value in ("left", "right"):
            pair.ours_alone("GRAMME.HSET", "hash", FIELDS[0], value, "CONTEXT", context)
        assert sorted(pair.ours_alone("GRAMME.HGET", "hash", FIELDS[0])[1:]) == [b"left", b"right"]
        pair.ask("HINCRBY", "hash", "n", 40)
        context, shown = pair.ours_alone("GRAMME.HGET", "hash", "n")
        pair.ask("HINCRBY", "hash", "n", 2)
        pair.ours_alone("GRAMME.HSET", "hash", "n", 100, "CONTEXT", context)
        assert (shown, pair.ours_alone("HGET", "hash", "n")) == (b"40", b"102")
        pair.load("set")
        for command in (["GRAMME.HGET", "set", "a"], ["GRAMME.HSET", "set", "a", "b"], ["GRAMME.GET", "hash"]):
            assert str(pair.ours_alone(*command)).startswith("WRONGTYPE"), command


def test_explain_lists_elements_siblings_and_increments():
    def replicas(key):
        return pair.gramme.nodes[0].explain([key])[0]

    def values(replica):
        return [dict(zip(value[::2], value[1::2])) for value in replica["values"]]

    with Pair() as pair:
        pair.load("hash")
        pair.ask("HSET", "middle", *pairs(FIELDS[:30], ITEMS[:30]))
        pair.ours_alone("GRAMME.HSET", "middle", FIELDS[0], "sibling")
        pair.ask("HINCRBYFLOAT", "middle", "n", 1.5)
        harness.wait_until(lambda: all(len(replica["values"]) == 32 for replica in replicas("middle")),
                           "each replica lists all values")
        for replica in replicas("middle"):
            assert (replica["kind"], replica["elements"], replica["element-values-differing"]) == (b"hash", 31, 0)
            siblings = {value[b"value"] for value in values(replica) if value[b"name"] == FIELDS[0].encode()}
            assert siblings == {ITEMS[0].encode(), b"sibling"}
            assert [value[b"adds"] for value in values(replica) if value[b"type"] == b"counter"] == [b"1.5"]
        harness.wait_until(lambda: all(replica["elements"] == COUNT for replica in replicas("hash")), "all have it")
        for replica in replicas("hash"):
            assert (len(replica["values"]), replica["element-values-differing"]) == (48, 0)


def test_small_hashes_and_sets_are_listed_in_the_order_of_insertion():
    names = [name.encode() for name in FIELDS[99::-1]]
    with Pair() as pair:
        for some in (names[:1], names[1:2], names[2:]):
            pair.ask("HSET", "hash", *pairs(some, some))
            pair.ask("SADD", "set", *some)
        assert pair.ask("HKEYS", "hash") == pair.ask("SMEMBERS", "set") == names
        assert pair.ask("HSCAN", "hash", 0) == [b"0", pair.ask("HGETALL", "hash")] == [b"0", pairs(names, names)]


# --- by chance --------------------------------------------------------------------------------------------------------

def test_elements_drawn_by_chance_are_there_and_differ():
    with Pair() as pair:
        pair.load("hash", "set", "zset")
        for verb, key, names in (("HRANDFIELD", "hash", FIELDS), ("SRANDMEMBER", "set", MEMBERS),
                                 ("ZRANDMEMBER", "zset", MEMBERS)):
            names = {name.encode() for name in names}
            assert pair.ours_alone(verb, key) in names
            for wanted in (0, 1, 100, COUNT, 2 * COUNT):
                drawn = pair.ours_alone(verb, key, wanted)
                assert len(drawn) == len(set(drawn)) == min(wanted, COUNT) and set(drawn) <= names, (verb, wanted)
            drawn = pair.ours_alone(verb, key, -300)
            assert len(drawn) == 300 and set(drawn) <= names, verb
        fields = pair.ours_alone("HRANDFIELD", "hash", 50, "WITHVALUES")
        assert pair.ask("HMGET", "hash", *fields[::2]) == fields[1::2]


def test_each_member_is_popped_once():
    """Also where a command takes all that are left."""
    with Pair() as pair:
        pair.load("set", "zset", "list")
        taken = [pair.ours_alone("SPOP", "set")]
        for wanted in (1, 1000, COUNT):
            taken += pair.ours_alone("SPOP", "set", wanted)
        assert sorted(taken) == sorted(name.encode() for name in MEMBERS), len(taken)
        assert pair.theirs_alone("DEL", "set") == 1
        assert len(pair.ask("ZPOPMIN", "zset", COUNT + 1)) == 2 * COUNT
        assert len(pair.ask("RPOP", "list", COUNT + 1)) == COUNT
        harness.wait_until(lambda: pair.ours_alone("DBSIZE") == 0, "what has no element is no key")
        assert pair.ask("KEYS", "*") == []


# --- scans ------------------------------------------------------------------------------------------------------------

class Changes(threading.Thread):
    """Elements come and go, beside others that stay."""

    def __init__(self, node, kind):
        super().__init__(daemon=True)
        self.node, self.kind = node, kind
        self.is_over = threading.Event()
        self.rounds = 0

    def run(self):
        removes = {"hash": "HDEL", "set": "SREM", "zset": "ZREM"}[self.kind]
        with self.node.connect(60) as connection:
            while self.rounds == 0 or not self.is_over.wait(0.02):
                for number in range(0, 500, 50):
                    names = [f"passing {number + at}" for at in range(50)]
                    connection.command(*self.adding(names))
                    connection.command(removes, self.kind, *(names[::2] if self.rounds % 2 else names))
                self.rounds += 1

    def adding(self, names):
        return {"hash": ["HSET", "hash", *pairs(names, names)], "set": ["SADD", "set", *names],
                "zset": ["ZADD", "zset", *pairs(["1"] * len(names), names)]}[self.kind]


def scanned(pair, verb, key, *options):
    """Everything that a scan tells, each step at another node; and the number of steps."""
    found, steps, cursor = [], 0, b"0"
    while steps == 0 or cursor != b"0":
        cursor, part = pair.ours_alone(verb, key, cursor, *options)
        found += part
        steps += 1
    return found, steps


def test_a_scan_tells_what_is_there_all_the_time():
    with Pair() as pair:
        for verb, kind, stay, width in (("HSCAN", "hash", FIELDS, 2), ("SSCAN", "set", MEMBERS, 1),
                                        ("ZSCAN", "zset", MEMBERS, 2)):
            pair.load(kind)
            changes = Changes(pair.gramme.nodes[0], kind)
            changes.start()
            stay = {name.encode() for name in stay}
            for options, expected in ((["COUNT", 100], stay), (["COUNT", 3000], stay),
                                      (["COUNT", 1000, "MATCH", "*e* 77*"], {name for name in stay if b" 77" in name})):
                found, steps = scanned(pair, verb, kind, *options)
                names = set(found[::width])
                assert names & stay == expected, (verb, options, len(names), len(expected))
                assert all(name in stay or name.startswith(b"passing") for name in names)
                assert steps > 1, (verb, options)
            changes.is_over.set()
            changes.join()
            assert changes.rounds > 0 and not changes.is_alive()


# --- keys -------------------------------------------------------------------------------------------------------------

def empty(kind):
    """A command that takes all elements away, one by one."""
    return {"hash": ["HDEL", "hash", *FIELDS], "set": ["SREM", "set", *MEMBERS],
            "zset": ["ZREMRANGEBYRANK", "zset", 0, -1], "list": ["LTRIM", "list", 1, 0]}[kind]


def test_a_large_collection_is_one_key():
    with Pair() as pair:
        pair.load("hash", "set", "zset", "list")
        pair.ask("SET", "small", "v")
        for command in (["DBSIZE"], ["KEYS", "*"], ["SCAN", 0, "COUNT", 100_000], ["EXISTS", "hash", "set", "small"],
                        ["SCAN", 0, "COUNT", 100_000, "TYPE", "zset"], ["KEYS", "*s*"]):
            pair.ask(*command)
        for key in ("hash", "set", "zset", "list"):
            for command in (["TYPE", key], ["OBJECT", "ENCODING", key], ["TTL", key], ["EXPIRE", key, 1000],
                            ["TTL", key]):
                pair.ask(*command)
            assert pair.ours_alone("MEMORY", "USAGE", key) > len("".join(ITEMS)), key
        pair.ask("HSET", "hash", "new", "v")
        assert pair.ask("PERSIST", "hash") == 1
        assert pair.ask("TTL", "hash") == -1


def test_nothing_comes_back_of_what_was_deleted():
    with Pair() as pair:
        for ending in (["DEL", "hash"], ["UNLINK", "hash"], ["SET", "hash", "v"], ["PEXPIRE", "hash", 1], ["FLUSHALL"]):
            pair.load("hash")
            pair.ask(*ending)
            harness.wait_until(lambda: pair.ours_alone("TYPE", "hash") != "hash", ending)
            if ending[0] == "SET":
                assert pair.ask("GET", "hash") == b"v"
                pair.ask("DEL", "hash")
            harness.wait_until(lambda: pair.theirs_alone("EXISTS", "hash") == 0, ending)
            pair.ask("HSET", "hash", FIELDS[0], "new")
            assert pair.ask("HGETALL", "hash") == [FIELDS[0].encode(), b"new"]
            assert pair.ask("DEL", "hash") == 1


def test_a_key_that_had_another_life_before_has_nothing_of_it():
    with Pair() as pair:
        pair.load("hash")
        pair.ask("PEXPIRE", "hash", 500)
        harness.wait_until(lambda: pair.theirs_alone("EXISTS", "hash") == pair.ours_alone("EXISTS", "hash") == 0,
                           "it expires")
        pair.load("hash")
        pair.ask("DEL", "hash")
        assert pair.ask("EXISTS", "hash") == 0
        pair.ask("HSET", "hash", FIELDS[0], "new")
        assert pair.ask("HLEN", "hash") == 1
        pair.load("set")
        pair.ask("SET", "set", "a string by now")
        pair.ask("RENAME", "set", "renamed")
        assert pair.ask("GET", "renamed") == b"a string by now"


def test_a_copy_lasts_as_long():
    with Pair() as pair:
        pair.load("zset")
        pair.ask("EXPIREAT", "zset", 4102444800)
        assert pair.ask("COPY", "zset", "other") == 1
        assert pair.ask("EXPIRETIME", "other") == 4102444800
        assert pair.ask("ZCARD", "other") == COUNT


def test_a_collection_that_lost_its_last_element_is_no_key():
    with Pair() as pair:
        for kind in ("hash", "set", "zset", "list"):
            pair.load(kind)
            pair.ask(*empty(kind))
            assert pair.ask("EXISTS", kind) == 0
            pair.ask("KEYS", "*")
            pair.ask(*loading(kind)[0])
            assert pair.ask("TYPE", kind) == kind


# --- several clients beside each other ---------------------------------------------------------------------------------

def at_once(pair, count, work):
    """Runs work(number, connection) so often, on all nodes in turn; what they returned, one behind the other."""
    results = [None] * count

    def run(number):
        with pair.gramme.nodes[number % 3].connect(60) as connection:
            results[number] = work(number, connection)

    threads = [threading.Thread(target=run, args=(number,), daemon=True) for number in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(120)
    assert None not in results, results
    return list(itertools.chain.from_iterable(results))


def test_what_is_written_as_a_hash_begins_anew_stays():
    def work(number, connection):
        fields = [f"new {number} {field}" for field in range(30)]
        time.sleep(0.04 * number)
        for field in fields:
            assert connection.command("HSET", "hash", field, "v") == 1
        return fields

    with Pair() as pair:
        pair.load("hash")
        assert pair.ours_alone("PEXPIRE", "hash", 500) == 1
        harness.wait_until(lambda: pair.ours_alone("EXISTS", "hash") == 0, "it expires")
        fields = at_once(pair, 4, work)
        assert sorted(pair.ours_alone("HKEYS", "hash")) == sorted(field.encode() for field in fields)


def test_databases_have_large_collections_of_their_own():
    with Pair() as pair:
        pair.load("hash")
        pair.select(3)
        assert pair.ask("HLEN", "hash") == 0
        pair.load("hash", "list")
        pair.ask("HDEL", "hash", *FIELDS[::2])
        assert pair.ask("DBSIZE") == 2
        pair.select(0)
        assert pair.ask("HLEN", "hash") == COUNT and pair.ask("DBSIZE") == 1
        pair.select(3)
        pair.ask("FLUSHDB")
        for command in (["DBSIZE"], ["HLEN", "hash"], ["HSET", "hash", "a", "b"], ["HGETALL", "hash"], ["LLEN", "list"],
                        ["RPUSH", "list", "a"], ["LRANGE", "list", 0, -1]):
            pair.ask(*command)
        pair.select(0)
        assert pair.ask("HLEN", "hash") == COUNT


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
