"""A node reads what its clients ask for, not what it holds. These tests count bytes; bench/large measures time."""

import os
import random
import sys
from pathlib import Path

from harness import Cluster, encode, run_tests, wait_until

KEYS = 100_000
VALUE_BYTES = 1000
DATA_BYTES = KEYS * VALUE_BYTES
# The WAL has 4 MiB, and 64 partitions make the saved trees small.
SETTINGS = {"replicas": 1, "storage": "rocksdb", "durability": "interval", "memory-limit": "128mb", "partitions": 64,
            "deadline-ms": 60000}


def run_all(node, commands):
    with node.connect(120) as client:
        for start in range(0, len(commands), 500):
            batch = commands[start:start + 500]
            client.send(b"".join(encode(*words) for words in batch))
            for _ in batch:
                client.read_reply()


def command(node, *words):
    with node.connect() as client:
        return client.command(*words)


def number(node, name):
    return int(node.info()[f"gramme_{name}"])


def bytes_read(node):
    """Leaves out RocksDB's threads, because a compaction may become due at any time."""
    total = int(Path(f"/proc/{node.process.pid}/io").read_text().split()[1])
    for task in Path(f"/proc/{node.process.pid}/task").iterdir():
        if (task / "comm").read_text().startswith("rocksdb"):
            total -= int((task / "io").read_text().split()[1])
    return total


def has_finished_starting(node):
    return number(node, "trees_in_doubt") == number(node, "trees_unread") == 0 and number(node, "flush_swept") == 1


def start(cluster, node):
    node.start()
    cluster.wait_ready(60)
    wait_until(lambda: has_finished_starting(node), "the node has finished its scans")


def test_a_start_after_a_kill_reads_little_and_forgets_nothing():
    values = random.Random(1)
    with Cluster(1, settings=SETTINGS) as cluster:
        node = cluster.nodes[0]
        # A past flush and collections with tree nodes each need a scan unless the node remembers its cleanup.
        assert command(node, "FLUSHALL") == "OK"
        run_all(node, [["SADD", f"set:{index}", *range(1000)] for index in range(100)])
        run_all(node, [["SET", f"key:{index}", values.randbytes(VALUE_BYTES)] for index in range(KEYS)])
        assert command(node, "DEL", "key:0") == 1
        wait_until(lambda: number(node, "tombstones_reaped") == 1, "background work has caught up")
        run_all(node, [["DEL", f"key:{index}"] for index in range(1, 21)] + [["PEXPIRE", "key:21", 1500]])
        node.kill()
        start(cluster, node)
        wait_until(lambda: number(node, "tombstones_reaped") == 20, "the earlier deletions are purged")
        wait_until(lambda: command(node, "DBSIZE") == KEYS + 100 - 22, "the expired key has left DBSIZE")
        print(f"     read {bytes_read(node) / DATA_BYTES:.2f} of the data")
        assert bytes_read(node) < DATA_BYTES / 3
        assert number(node, "trees_kept") == 64

        node.kill()
        cluster.write_config(node, {**SETTINGS, "scrub-period-s": 1, "shards": 2})
        start(cluster, node)
        wait_until(lambda: number(node, "trees_scrubbed") >= 8, "some saved trees are compared with the data")
        assert (number(node, "trees_kept"), number(node, "trees_diverged")) == (64, 0)

        assert node.stop(60) == 0
        summaries = Path(node.folder, "db", "summaries")
        os.truncate(summaries, summaries.stat().st_size - 1)
        start(cluster, node)
        assert (number(node, "trees_kept"), number(node, "trees_built")) == (0, 64)
        wait_until(lambda: command(node, "DBSIZE") == KEYS + 100 - 22, "the rebuilt trees count the same keys")


def test_expired_keys_leave_dbsize_before_they_are_purged():
    with Cluster(3, settings={"partitions": 64}) as cluster:
        nodes = cluster.nodes

        def all_count(keys):
            own = [node.info("keyspace").get("db0", "keys=0").split(",")[0] for node in nodes]
            return ([command(node, "DBSIZE") for node in nodes] == [keys] * 3 and
                    sum(int(text.removeprefix("keys=")) for text in own) == keys)

        run_all(nodes[0], [["SET", f"key:{index}", "v", "PX", 500 if index < 300 else 10**7] for index in range(500)])
        wait_until(lambda: all_count(200), "only the live keys are counted")
        run_all(nodes[1], [["SET", f"key:{index}", "again"] for index in range(100)])
        wait_until(lambda: all_count(300), "an expired key counts again when it is overwritten")
        assert sum(number(node, "tombstones_reaped") for node in nodes) == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
