"""Partitions move as tables and leave as ranges. There is one replica, so no other copy can hide a loss."""

import contextlib
import sys

from harness import Cluster, encode, replies, run_tests, wait_until
from storage.test_failing_disk import FailingDisk
from support.members import commit, shrink, stage, wait_for_newcomers, wait_settled

SETTINGS = {"storage": "rocksdb", "durability": "interval", "deadline-ms": 30000}
STRINGS = {f"key:{index}": b"%0*d" % (70_000 if index < 8 else 1000, index) for index in range(3000)}
LISTS = {f"list:{index}": [b"%0200d" % item for item in range(300)] for index in range(16)}


def number(node, name):
    return int(node.info()[f"gramme_{name}"])


def assert_data(node, strings):
    assert replies(node, [encode("GET", key) for key in STRINGS]) == [strings.get(key) for key in STRINGS]
    assert replies(node, [encode("LRANGE", key, 0, -1) for key in LISTS]) == list(LISTS.values())


@contextlib.contextmanager
def slow_join(settings, rate="1mb"):
    """Yields the cluster and the newcomer's disk during a join, and checks the data after it."""
    with Cluster(1, room=1, settings={**settings, "replicas": 1, "partitions": 32}) as cluster:
        first = cluster.nodes[0]
        replies(first, [encode("SET", key, value) for key, value in STRINGS.items()])
        replies(first, [encode("RPUSH", key, *items) for key, items in LISTS.items()])
        newcomer = cluster.add_node([first], {**settings, "bootstrap-rate-limit": rate})
        disk = FailingDisk(cluster, newcomer)
        newcomer.start()
        wait_for_newcomers([first], [newcomer])
        stage(first, "join", newcomer.id)
        version = commit(first)
        yield cluster, disk
        wait_settled(first, version)
        cluster.wait_ready()
        cluster.wait_in_sync()
        assert_data(newcomer, STRINGS)
        for node in cluster.nodes:
            assert number(node, "trees_diverged") == number(node, "records_damaged") == 0

        # A copy that the first node had failed to drop would now bring these keys back.
        kept = dict(list(STRINGS.items())[200:])
        replies(first, [encode("DEL", key) for key in STRINGS if key not in kept])
        wait_until(lambda: sum(number(node, "tombstones_reaped") for node in cluster.nodes) == 200, "all are purged")
        shrink(cluster.nodes, [newcomer])
        assert_data(first, kept)


def kill_and_start(cluster, node):
    node.kill()
    node.start()
    cluster.wait_ready()


def test_a_join_survives_kills_of_both_nodes():
    with slow_join(SETTINGS) as (cluster, _):
        first, newcomer = cluster.nodes
        cluster.wait_ready()
        wait_until(lambda: number(newcomer, "filling_ingested") > 0, "the newcomer has ingested a table")
        kill_and_start(cluster, newcomer)
        kill_and_start(cluster, first)
        wait_until(lambda: number(first, "partitions_owned") < 32, "the handoff has begun")
        kill_and_start(cluster, first)


def test_a_join_survives_a_full_disk():
    with slow_join(SETTINGS, rate=1) as (cluster, disk):
        newcomer = cluster.nodes[1]
        cluster.wait_ready()
        disk.does("enospc")
        assert newcomer.ask("CONFIG", "SET", "bootstrap-rate-limit", 0) == "OK"
        wait_until(lambda: "event=disk-full" in newcomer.log_text(), "the newcomer reports its full disk")
        disk.does("work")


def test_a_store_in_memory_takes_the_same_stream():
    with slow_join({"storage": "memory", "deadline-ms": 30000}):
        pass


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
