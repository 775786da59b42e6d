"""Commands that read or write a whole large collection. tests/scenarios/transfers interrupts them."""

import sys

import harness
from harness import encode

COUNT = 20_000  # about ten steps of a transfer
LARGE_COUNT = 150_000  # more than a transaction may copy
SETTINGS = {"storage": "memory"}


def fill(client, verb, key, elements):
    for at in range(0, len(elements), 2000):
        client.command(verb, key, *[word for element in elements[at:at + 2000] for word in element])


def fill_set(client, key, numbers):
    fill(client, "SADD", key, [(number,) for number in numbers])


def members(client, key):
    return sorted(map(int, client.command("SMEMBERS", key)))


def reply_to(client, *words):
    client.send(encode(*words))
    return client.read_reply(errors_raise=False)


def total(cluster, field):
    return sum(int(node.info()[field]) for node in cluster.nodes if node.is_running())


def test_every_type_is_renamed_copied_and_moved():
    with harness.Cluster(3, settings={**SETTINGS, "shards": 2}) as cluster:
        one, two, three = (node.connect() for node in cluster.nodes)
        fill(one, "HSET", "hash", [(f"f{number}", number) for number in range(COUNT)])
        one.command("HINCRBY", "hash", "f7", 5)
        fill(one, "ZADD", "zset", [(number * 7919 % COUNT, f"m{number}") for number in range(COUNT)])
        fill(one, "RPUSH", "list", [(number,) for number in range(COUNT)])
        fill(one, "RPUSH", "wide", [("x" * 300_000,)] * 5)
        harness.replies(cluster.nodes[0], [encode("XADD", "stream", f"{n}-1", "f", "x" * 300) for n in range(1, 3000)])
        one.command("XDEL", "stream", "2999-1")
        reads = {"hash": ("HGETALL",), "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "list": ("LRANGE", 0, -1),
                 "wide": ("LRANGE", 0, -1), "stream": ("XRANGE", "-", "+")}

        def contents(client, kind, key):
            found = client.command(reads[kind][0], key, *reads[kind][1:])
            return dict(zip(found[::2], found[1::2])) if kind == "hash" else found

        one.command("SET", "target", "a string")
        for kind in reads:
            wanted = contents(one, kind, kind)
            one.command("PEXPIREAT", kind, 4_000_000_000_000)
            assert two.command("RENAMENX", kind, "target") == two.command("COPY", kind, "target") == 0
            assert two.command("RENAME", kind, "target") == "OK"
            assert three.command("EXISTS", kind) == 0
            assert contents(three, kind, "target") == wanted
            assert three.command("PEXPIRETIME", "target") == 4_000_000_000_000
        assert "smaller" in str(reply_to(one, "XADD", "target", "2999-1", "f", "v"))
        assert two.command("COPY", "target", "copy") == three.command("MOVE", "copy", 3) == 1
        assert one.command("EXISTS", "copy") == 0
        one.command("SELECT", 3)
        assert contents(one, "stream", "copy") == wanted
        assert total(cluster, "gramme_collection_transfers") >= len(reads) + 2


def test_store_commands_and_restore():
    with harness.Cluster(3, settings=SETTINGS) as cluster:
        one, two, three = (node.connect() for node in cluster.nodes)
        evens, thirds = set(range(0, 2 * COUNT, 2)), set(range(0, 3 * COUNT, 3))
        fill_set(one, "evens", evens)
        fill_set(one, "thirds", thirds)
        fill(one, "ZADD", "scored", [(number, number) for number in thirds])
        for verb, wanted in (("SUNIONSTORE", evens | thirds), ("SINTERSTORE", evens & thirds),
                             ("SDIFFSTORE", evens - thirds)):
            assert two.command(verb, "result", "evens", "thirds") == len(wanted)
            assert members(three, "result") == sorted(wanted)
        assert two.command("SDIFFSTORE", "result", "evens", "evens") == three.command("EXISTS", "result") == 0
        assert "WRONGTYPE" in str(reply_to(two, "SUNIONSTORE", "result", "evens", "scored"))
        assert two.command("ZUNIONSTORE", "result", 2, "scored", "evens", "WEIGHTS", 2, 5) == len(evens | thirds)
        assert three.command("ZMSCORE", "result", 2, 3, 6, 7) == [b"5", b"6", b"17", None]
        assert two.command("ZRANGESTORE", "result", "scored", 1, -2) == COUNT - 2
        assert three.command("ZRANGE", "result", 0, 0) == [b"3"]
        assert two.command("SORT", "evens", "DESC", "STORE", "result") == COUNT
        assert list(map(int, three.command("LRANGE", "result", 0, -1))) == sorted(evens, reverse=True)
        assert two.command("SUNIONSTORE", "evens", "evens", "thirds") == len(evens | thirds)
        payload = one.command("DUMP", "evens")
        assert "BUSYKEY" in str(reply_to(two, "RESTORE", "result", 0, payload))
        assert two.command("RESTORE", "result", 100_000, payload, "REPLACE") == "OK"
        assert members(three, "result") == sorted(evens | thirds) and three.command("TTL", "result") > 0

        one.command("SADD", "few", 3, 4)
        for command in (("SINTERSTORE", "result", "few", "thirds"), ("ZRANGESTORE", "result", "scored", 500, 500),
                        ("EVAL", "return redis.call('SISMEMBER', KEYS[2], 3)", 2, "few", "thirds"),
                        ("MEMORY", "USAGE", "thirds")):
            before = total(cluster, "gramme_collection_nodes_read")
            assert two.command(*command) >= 1
            assert total(cluster, "gramme_collection_nodes_read") - before < 200, command
        assert 10 * COUNT < two.command("MEMORY", "USAGE", "thirds") < 100 * COUNT


def test_a_transaction_refuses_only_the_large_results_that_it_keeps():
    with harness.Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster, cluster.nodes[0].connect() as client:
        fill_set(client, "live", range(LARGE_COUNT))
        for words in (("MULTI",), ("SET", "beside", 1), ("RENAME", "live", "other")):
            client.command(*words)
        assert "too large for this command" in str(reply_to(client, "EXEC"))
        union = "redis.call('SUNIONSTORE', 'other', 'live') local count = redis.call('SCARD', 'other') "
        assert client.command("EVAL", union + "redis.call('DEL', 'other') return count", 0) == LARGE_COUNT
        assert "too large for this command" in str(reply_to(client, "EVAL", union + "return count", 0))
        assert client.command("EXISTS", "other", "beside") == 0 and client.command("SCARD", "live") == LARGE_COUNT


def test_a_rename_on_disk_while_a_replica_is_down():
    with harness.Cluster(3, on_disk=True) as cluster, cluster.nodes[0].connect() as client:
        fill_set(client, "live", range(COUNT))
        cluster.kill(cluster.nodes[1])
        assert client.command("RENAME", "live", "other") == "OK"
        assert members(client, "other") == list(range(COUNT)) and total(cluster, "gramme_collection_transfers") == 1


def test_a_rename_survives_a_kill_of_all_nodes():
    """The kill may come before the stores have the new key. transfers/power_failure.scenario makes sure of that."""
    with harness.Cluster(3, on_disk=True) as cluster:
        with cluster.nodes[0].connect() as client:
            fill_set(client, "set0", range(COUNT))
        for turn in range(3):
            assert cluster.nodes[turn].ask("RENAME", f"set{turn}", f"set{turn + 1}") == "OK"
            for node in cluster.nodes:
                node.kill()
            cluster.start()
            with cluster.nodes[0].connect() as client:
                assert members(client, f"set{turn + 1}") == list(range(COUNT))
                assert client.command("EXISTS", f"set{turn}") == 0


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
