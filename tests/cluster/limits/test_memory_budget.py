"""Commands share one memory budget, and wait for it. Each test needs more than memory-limit if they do not."""

import contextlib
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, encode, run_tests, wait_until
from limits.test_memory_bounds import MIB, peak_mib_of, pipeline

LIMIT_MIB = 256
SETTINGS = {"replicas": 1, "shards": 2, "storage": "memory", "memory-limit": f"{LIMIT_MIB}mb", "deadline-ms": 60000}


@contextlib.contextmanager
def bounded_cluster(count=1, **settings):
    with Cluster(count, settings={**SETTINGS, **settings}) as cluster:
        yield cluster
        peaks = [peak_mib_of(node) for node in cluster.nodes]
        print(f"     peaks {peaks} MiB")
        assert max(peaks) <= LIMIT_MIB, peaks


def run_at_once(node, count, words, expected):
    request = encode(*words)

    def run(client):
        client.send(request)
        return client.read_reply() == expected

    with contextlib.ExitStack() as stack, ThreadPoolExecutor(count) as pool:
        assert all(pool.map(run, [stack.enter_context(node.connect(120)) for _ in range(count)]))


def test_many_clients_write_large_values():
    with bounded_cluster() as cluster:
        run_at_once(cluster.nodes[0], 40, ["SET", "key", b"x" * (8 * MIB)], "OK")


def test_many_clients_read_long_replies():
    value = b"x" * (2 * MIB)
    with bounded_cluster() as cluster:
        node = cluster.nodes[0]
        assert node.ask("SET", "key", value) == "OK"
        run_at_once(node, 20, ["MGET", *["key"] * 8], [value] * 8)


def test_many_short_writes_return_a_large_value():
    value = b"x" * (6 * MIB)
    with bounded_cluster() as cluster, contextlib.ExitStack() as stack:
        node = cluster.nodes[0]
        assert node.ask("SET", "key", value) == "OK"
        clients = [stack.enter_context(node.connect(120)) for _ in range(40)]
        for client in clients:
            client.send(encode("SET", "key", "other", "NX", "GET"))
        with ThreadPoolExecutor(len(clients)) as pool:
            assert all(pool.map(lambda client: client.read_reply() == value, clients))


def test_large_values_follow_small_ones_from_another_node():
    with bounded_cluster(2) as cluster:
        assert cluster.nodes[0].ask("SET", "large", b"x" * (2 * MIB)) == "OK"
        for node in cluster.nodes:
            assert node.ask("EXISTS", *["missing"] * 600, *["large"] * 200) == 200


def test_large_values_follow_small_ones_on_disk():
    keys = [f"large{number}" for number in range(150)]
    with bounded_cluster(storage="rocksdb", durability="interval", **{"object-buffer": "16mb"}) as cluster:
        node = cluster.nodes[0]
        for key in keys:
            assert node.ask("SETRANGE", key, 2 * MIB, "x") == 2 * MIB + 1
        node.stop()
        cluster.start()
        cluster.wait_ready()
        assert node.ask("EXISTS", *["missing"] * 600, *keys) == len(keys)


def test_a_cache_in_memory_evicts_without_maxmemory():
    page = b"x" * 100000
    with bounded_cluster(**{"maxmemory-policy": "allkeys-lru"}) as cluster, cluster.nodes[0].connect(120) as client:
        wait_until(lambda: cluster.nodes[0].info()["gramme_cache_scanning"] == "0", "the keys are counted")
        for first in range(0, 3000, 50):
            assert pipeline(client, [["SET", first + number, page] for number in range(50)]) == ["OK"] * 50
        kept = client.command("DBSIZE")
        assert 500 < kept < 1000, kept


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
