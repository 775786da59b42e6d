"""Release 0.3.0 stored one eviction horizon for all keyspaces. It must outlive the change to a horizon for each.

In old_data/0.3.0-cache.tar.xz the last node has old values of keys that the others have overwritten and then evicted.
GRAMME=PROGRAM test_old_cache.py --write makes that archive with the old program."""

import sys

from harness import Cluster, encode, run_tests, wait_until
from upgrade.test_old_data import (CACHE_ARCHIVE, SETTINGS, archive_folders, has_counted_hints, is_met, say,
                                   stopped_cluster)

EVICTED = [f"first:{number}" for number in range(10)]
KEPT = [f"kept:{number}" for number in range(10)]


def overflow(node, prefix):
    node.ask_all([("SET", f"{prefix}filler:{number}", "x" * 2000) for number in range(100)])


def values(node, keys):
    return set(node.ask_all([("GET", key) for key in keys]))


def write():
    with Cluster(4, settings=SETTINGS) as cluster:
        *present, absent = cluster.nodes
        for prefix in ("first:", "second:"):
            absent.ask("GRAMME.KEYSPACE", "SET", prefix, "maxmemory", 20000, "maxmemory-policy", "allkeys-lru")
        say(absent, [encode("GRAMME.PUT", key, "old", "W", 3) for key in EVICTED + KEPT])
        assert values(absent, EVICTED) == {b"old"}
        absent.stop()
        say(present[0], [encode("SET", key, "new") for key in EVICTED + KEPT])
        overflow(present[0], "first:")
        assert values(present[0], EVICTED) == {None}
        for node in present:
            node.stop()
        archive_folders(cluster, CACHE_ARCHIVE)


def test_keys_that_0_3_0_evicted_stay_away():
    with stopped_cluster(CACHE_ARCHIVE, SETTINGS) as cluster:
        *present, absent = cluster.nodes
        for node in present:
            node.start()
        wait_until(lambda: all(map(has_counted_hints, present)), "the nodes have started")
        overflow(present[0], "second:")  # the nodes now store a horizon for each keyspace
        for node in present:
            node.stop()
        cluster.start()
        wait_until(lambda: all(map(is_met, cluster.nodes)), "all are equal")
        assert values(absent, EVICTED) == {None}
        assert values(absent, KEPT) == {b"new"}


if __name__ == "__main__":
    sys.exit(write() if sys.argv[1:] == ["--write"] else run_tests(globals()))
