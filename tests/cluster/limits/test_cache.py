"""A keyspace with maxmemory evicts keys or refuses writes, as its policy says."""

import sys

from harness import Cluster, encode, replies, run_tests, wait_until

BUDGET = 1 << 20
VALUE = "x" * 2000
SETTINGS = {"shards": 2, "partitions": 64, "durability": "interval", "deadline-ms": 10000}


def ask(node, *words):
    return replies(node, [encode(*words)])[0]


def change(node, *words):
    wait_until(lambda: ask(node, *words) == "OK", "the setting is changed")


def write(node, commands):
    errors = [reply for reply in replies(node, [encode(*words) for words in commands]) if isinstance(reply, Exception)]
    assert not errors, errors[:3]


def read(node, keys):
    return replies(node, [encode("GET", key) for key in keys])


def await_in_sync(cluster):
    for node in cluster.nodes:
        wait_until(lambda node=node: node.info()["gramme_uninformed_partitions"] == "0", "in sync")


def counted_bytes(node):
    info = node.info()
    return int(info["gramme_cache_used_bytes"]) if info["gramme_cache_scanning"] == "0" else 0


def await_budget(node):
    wait_until(lambda: 0 < counted_bytes(node) <= BUDGET, "the budget holds")


def check_allow_oom(full_node):
    body = "for _, key in ipairs(KEYS) do redis.call('rpush', key, 'v') end return 1"
    library = ("#!lua name=oom\nredis.register_function{function_name='push', flags={'allow-oom'}, "
               f"callback=function(KEYS) {body} end}}")
    wait_until(lambda: ask(full_node, "FUNCTION", "LOAD", "REPLACE", library) == b"oom", "the library is loaded")
    for keys in ["{more}a"], ["{more}b", "{more}c"], ["{more}d", "other slot"]:
        refusal = str(ask(full_node, "EVAL", f"#!lua\n{body}", len(keys), *keys))
        assert refusal.startswith("BUSY the node is full"), (keys, refusal)
        assert ask(full_node, "EVAL", f"#!lua flags=allow-oom\n{body}", len(keys), *keys) == 1
        assert ask(full_node, "FCALL", "push", len(keys), *keys) == 1
        assert all(ask(full_node, "LLEN", key) == 2 for key in keys)


def test_eviction_goes_on_with_a_node_down_and_nothing_old_returns():
    keyspace = f"cache: maxmemory {BUDGET} maxmemory-policy allkeys-lru"
    with Cluster(3, settings={**SETTINGS, "keyspace": keyspace}) as cluster:
        first, second, third = cluster.nodes
        await_in_sync(cluster)
        keys = [f"cache:{number}" for number in range(200)]
        kept = [f"kept:{number}" for number in range(200)]
        write(first, [("SET", key, "old") for key in keys + kept])
        third.stop()
        write(first, [("SET", key, "new") for key in keys])
        write(first, [("SET", f"cache:more:{number}", VALUE) for number in range(10 * BUDGET // len(VALUE))])
        for node in (first, second):
            await_budget(node)
        assert sum(int(node.info()["evicted_keys"]) for node in (first, second)) > 8 * BUDGET // len(VALUE)
        for node in (first, second):
            node.stop()
        cluster.start()
        cluster.wait_ready(60)
        found = read(third, keys)
        assert None in found and set(found) <= {None, b"new"}, set(found)
        assert set(read(third, kept)) == {b"old"}
        await_budget(first)


def test_a_full_store_refuses_writes_until_it_gets_a_policy():
    with Cluster(3, settings={**SETTINGS, "storage": "memory"}) as cluster:
        node, other = cluster.nodes[:2]
        await_in_sync(cluster)
        kept = [f"kept:{number}" for number in range(50)]
        write(node, [("SET", key, "for ever") for key in kept])
        for number in range(0, 300, 10):
            write(node, [words for key in range(number, number + 10) for words in
                         (("RPUSH", key, *[VALUE] * 5), ("EXPIRE", key, 9999))])
        change(other, "CONFIG", "SET", "maxmemory", "1mb")
        # A key's coordinator decides, and that can be any node.
        wait_until(lambda: all(counted_bytes(each) > 300 * 5 * len(VALUE) for each in cluster.nodes),
                   "the keys are counted")
        refusal = str(ask(node, "SET", "more", "v"))
        assert refusal.startswith("BUSY the node is full") and "maxmemory" in refusal, refusal
        check_allow_oom(node)
        assert ask(node, "DEL", 0) == 1
        for words in (("maxmemory", "1xb"), ("maxmemory-policy", "lru"), ("maxmemory", "2mb", "slowlog-max-len", 5)):
            assert str(ask(node, "CONFIG", "SET", *words)).startswith("ERR CONFIG SET failed"), words

        change(other, "CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        assert ask(node, "CONFIG", "GET", "maxmemory*") == [b"maxmemory", b"1048576",
                                                            b"maxmemory-policy", b"volatile-lru"]
        memory = node.info("memory")
        assert (memory["maxmemory"], memory["maxmemory_policy"]) == ("1048576", "volatile-lru")
        await_budget(node)
        assert ask(node, "SET", "more", "v") == "OK"
        lengths = replies(node, [encode("LLEN", key) for key in range(300)])
        assert set(lengths) <= {0, 5} and sum(lengths) * len(VALUE) <= BUDGET, lengths
        assert set(read(node, kept)) == {b"for ever"}


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
