"""MSET, DEL of several keys and pipelines in MULTI are transactions, also large ones and under contention, and
stay available wherever a plain SET is."""

import random
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, ReplyError, encode, replies, run_tests, wait_until


def transaction(client, commands):
    client.send(b"".join(encode(*words) for words in [["MULTI"], *commands, ["EXEC"]]))
    return [client.read_reply() for _ in range(len(commands) + 2)][-1]


def mset(keys, value):
    return ["MSET", *[word for key in keys for word in (key, value)]]


def in_parallel(cluster, count, work):
    def run(number):
        with cluster.nodes[number % len(cluster.nodes)].connect() as client:
            return work(client, number)

    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(run, range(count)))


def check_crowd_on_ten_keys(cluster):
    keys = [f"key:{number}" for number in range(10)]

    def work(client, number):
        order = random.Random(number).sample(keys, len(keys))
        for turn in range(10):
            value = f"{number}:{turn}"
            assert client.command(*mset(order, value)) == "OK"
            assert len(set(transaction(client, [["GET", key] for key in order]))) == 1
            assert transaction(client, [["SET", key, value] for key in order]) == ["OK"] * len(keys)
            assert client.command("DEL", *order) in (0, len(keys))

    in_parallel(cluster, 30, work)


def check_crowd_of_long_pipelines(cluster):
    keys = [f"count:{number}" for number in range(500)]

    def work(client, number):
        order = random.Random(number).sample(keys, len(keys))
        counts = set(transaction(client, [["INCR", key] for key in order]))
        assert len(counts) == 1, counts
        return counts.pop()

    assert sorted(in_parallel(cluster, 30, work)) == list(range(1, 31))


def check_order_within_a_connection(cluster):
    commands, wanted = [], []
    for turn in range(100):
        commands += [["SET", "a", "x"], mset("ab", turn), ["GET", "b"], ["INCR", "a"], ["DEL", "b", "c"], ["GET", "b"]]
        wanted += ["OK", "OK", b"%d" % turn, turn + 1, 1, None]
    assert replies(cluster.nodes[1], [encode(*words) for words in commands]) == wanted


def check_sizes(cluster):
    keys = [f"many:{number}" for number in range(20_000)]
    node = cluster.nodes[2]
    with node.connect() as client:
        before = int(node.info()["gramme_transactions"])
        assert transaction(client, [["SET", key, "v"] for key in keys]) == ["OK"] * len(keys)
        assert client.command("DEL", *keys) == len(keys)
        assert int(node.info()["gramme_transactions"]) == before + 2


def test_isolation_under_contention_and_at_size():
    with Cluster(settings={"storage": "memory", "shards": 2}) as cluster:
        check_crowd_on_ten_keys(cluster)
        check_crowd_of_long_pipelines(cluster)
        check_order_within_a_connection(cluster)
        check_sizes(cluster)


def test_a_block_that_exceeds_a_limit_writes_nothing():
    keys = [f"key:{number}" for number in range(3000)]
    with Cluster(settings={"storage": "memory", "script-memory-limit": "1mb"}) as cluster, \
            cluster.nodes[0].connect() as client:
        for commands in [["SET", key, "v"] for key in keys], [["INCR", key] for key in keys], [mset(keys, "v")]:
            client.send(b"".join(encode(*words) for words in [["MULTI"], *commands, ["EXEC"]]))
            reply = [client.read_reply(errors_raise=False) for _ in range(len(commands) + 2)][-1]
            assert "script-memory-limit" in str(reply), str(reply)[:200]
            assert client.command("DBSIZE") == 0
        assert replies(cluster.nodes[0], [encode("SET", key, "v") for key in keys]) == ["OK"] * len(keys)
        assert client.command("DEL", *keys) == len(keys)


def test_writes_need_no_read_quorum():
    keys = [f"key:{number}" for number in range(20)]
    with Cluster(settings={"storage": "memory", "read-quorum": 3}) as cluster, cluster.nodes[0].connect() as client:
        cluster.nodes[2].kill()

        def copies(key):
            client.send(encode("GRAMME.GET", key, "R", 2))
            return client.read_reply()[1:]

        def cannot_read():
            client.send(encode("GET", keys[0]))
            return str(client.read_reply(errors_raise=False)).startswith("NOQUORUM")

        wait_until(cannot_read, "a read fails")
        assert client.command(*mset(keys, "first")) == "OK"
        assert transaction(client, [["SET", key, "second"] for key in keys] + [["SADD", "set", "a"]])[-1] == 1
        assert transaction(client, [["SET", keys[0], "x"], ["SET", keys[0], "second"]]) == ["OK", "OK"]
        written = copies(keys[0])
        assert b"second" in repr(written).encode() and all(copies(key) == written for key in keys)
        try:
            transaction(client, [["SET", keys[0], "third"], ["INCR", "count"]])
            raise AssertionError("INCR ran without a read quorum")
        except ReplyError as error:
            assert str(error).startswith("NOQUORUM"), error
        assert copies(keys[0]) == written
        assert client.command("DEL", *keys) == len(keys)
        assert not any(b"second" in repr(copies(key)).encode() for key in keys)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
