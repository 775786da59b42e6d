"""Real nodes with a wrong clock or a bad disk. The scenarios in clocks/ and bad_machines/ have the details.

GRAMME=PROGRAM test_bad_machines.py --write makes the archive of old data with release 0.4.0."""

import sys
import time

from harness import Cluster, run_tests, wait_until
from monitoring.test_health_reports import failing_disk
from upgrade.test_old_data import CLOCKS_ARCHIVE, SETTINGS, YEAR_2100_MS, archive_folders, stopped_cluster

KEYS = [f"lin:{number}" for number in range(24)]
DAY_MS = 86400 * 1000


def make_linearizable(node):
    assert node.ask("GRAMME.KEYSPACE", "SET", "lin:", "consistency", "linearizable") == "OK"


def test_a_node_with_a_wrong_clock_and_then_a_full_disk():
    with Cluster(3, start=False, clock_offsets_ms=(-40000,)) as cluster:
        slow, full, healthy = cluster.nodes
        disk_does = failing_disk(cluster, full)
        cluster.start()
        make_linearizable(healthy)
        wait_until(lambda: 39000 < int(slow.info("everything")["gramme_clock_correction_ms"]) < 41000,
                   "it is corrected")
        assert slow.ask_all([("SET", key, "first", "NX", "PX", 39000) for key in KEYS]) == ["OK"] * len(KEYS)
        assert healthy.ask_all([("SET", key, "second", "NX") for key in KEYS]) == [None] * len(KEYS)

        disk_does("full")
        wait_until(lambda: "its disk is full" in full.log_text() and
                   full.info("everything")["gramme_partitions_led"] == "0", "it has given up its partitions")
        with healthy.connect() as connection:
            for key in KEYS:
                assert connection.command("MSET", f"{key}:a", 1, f"{key}:b", 1) == "OK"
                assert connection.command("HSET", f"ordinary:{key}", "f", 1) == 1


def write_old_data():
    """All clocks show the year 2100 while a key expires."""
    with Cluster(4, settings=SETTINGS, clock_offsets_ms=[YEAR_2100_MS - int(time.time() * 1000)] * 4) as cluster:
        node = cluster.nodes[0]
        make_linearizable(node)
        node.ask_all([("SET", "lin:{t}kept", "v", "PX", DAY_MS), ("SET", "lin:{t}gone", "v", "PX", 100),
                      ("SET", "k", "v")])
        wait_until(lambda: node.ask("GET", "lin:{t}gone") is None, "the key expires")
        for node in cluster.nodes:
            node.stop()
        archive_folders(cluster, CLOCKS_ARCHIVE)


def test_votes_that_0_4_0_stored_while_its_clocks_were_ahead():
    with stopped_cluster(CLOCKS_ARCHIVE, SETTINGS) as cluster:
        for _ in ("the records of 0.4.0", "the records with a rewind"):
            cluster.start()
            node = cluster.nodes[0]
            assert node.ask("SET", "lin:{t}lock", "v", "NX", "PX", 100) == "OK"
            wait_until(lambda: node.ask("GET", "lin:{t}lock") is None, "a new TTL ends")
            assert node.ask("MGET", "lin:{t}kept", "lin:{t}gone") == [b"v", None]
            assert all(other.info("everything")["gramme_records_damaged"] == "0" for other in cluster.nodes)
            for other in cluster.nodes:
                other.stop()
        cluster.start()
        assert cluster.nodes[1].ask("FLUSHALL") == "OK"
        assert cluster.nodes[2].ask("DBSIZE") == 0


if __name__ == "__main__":
    sys.exit(write_old_data() if sys.argv[1:] == ["--write"] else run_tests(globals()))
