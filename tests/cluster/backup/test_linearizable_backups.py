"""Backups of linearizable keys, restored in place and into a new cluster."""

import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from backup.test_backup import DAY_MS, Folder, back_up
from backup.test_backup_guarantees import ACCOUNTS, PAY
from backup.test_collected_backups import ALONE, collect, restore, result_of, run
from backup.test_repeated_restores import interrupt, named
from backup.test_restore_in_place import collections, describe, expect
from harness import LINEARIZABLE, Cluster, run_tests, wait_until

ONE_STEP_ELEMENTS_MAX = 131072


def back_up_under_transfers(cluster, folder):
    """Returns the paths of a collected backup and of one that the nodes have written."""
    done = threading.Event()

    def pay(node):
        rng = random.Random(node.index)
        while not done.is_set():
            run(node, [["EVAL", PAY, 6, *rng.sample(ACCOUNTS, 6)] for _ in range(5)])

    with ThreadPoolExecutor() as pool:
        payers = [pool.submit(pay, node) for node in cluster.nodes]
        try:
            wait_until(lambda: set(cluster.nodes[0].ask("MGET", *ACCOUNTS)) != {b"0"}, "payments are running")
            paths = [collect(cluster, folder + "/collected")["path"], os.path.dirname(back_up(cluster, folder)[0])]
        finally:
            done.set()
    for payer in payers:
        payer.result()
    return paths


def test_a_backup_under_transfers_has_all_keys_and_the_right_total():
    def check(node):
        assert sum(map(int, node.ask("MGET", *ACCOUNTS))) == 0
        expect(node, {3: before})

    settings = {**LINEARIZABLE, "shards": 2}
    with Folder() as folder, Cluster(3, settings=settings) as cluster:
        node = cluster.nodes[0]
        run(node, [*[["SET", account, 0] for account in ACCOUNTS], ["SELECT", 3], *collections("", 6, "")])
        before = describe(node, 3)
        count = len(ACCOUNTS) + len(before)
        collected, written = back_up_under_transfers(cluster, folder)
        verified = result_of("backup", "--verify", collected)
        assert (verified["keys"], verified["missing"]) == (count, []), verified
        run(node, [["FLUSHALL"]])
        assert restore(cluster, collected)["restored"] == count
        check(node)
        with Cluster(3, settings=settings) as new:
            assert restore(new, written)["restored"] == count
            check(new.nodes[1])


def test_a_collection_that_is_too_large_for_one_step_is_restored_whole():
    count, later_ms = ONE_STEP_ELEMENTS_MAX + 1, int(time.time() * 1000) + DAY_MS
    items = [b"%d" % number for number in range(count)]
    with Folder() as folder, Cluster(1, settings={**ALONE, **LINEARIZABLE}) as cluster:
        node = cluster.nodes[0]
        run(node, [["RPUSH", "other", *range(first, min(first + 5000, count))] for first in range(0, count, 5000)])
        run(node, [["PEXPIREAT", "other", later_ms], ["RENAME", "other", "list"]])
        path = collect(cluster, folder)["path"]
        run(node, [["DEL", "list"]])
        interrupt(cluster, path, b"\r\nRENAMENX\r\n")
        assert node.ask("EXISTS", "list") == 0
        run(node, [["RPUSH", "list", "0"]])
        assert named(restore(cluster, path, code=1)) == {"existing-collections": ["list"]}
        assert run(node, [["KEYS", "*"], ["LLEN", "list"]]) == [[b"list"], 1], "a client has created this list"
        for options in (["--replace"], []):
            assert restore(cluster, path, *options)["restored"] == 1
            assert run(node, [["KEYS", "*"], ["PEXPIRETIME", "list"]]) == [[b"list"], later_ms]
            assert node.ask("LRANGE", "list", 0, -1) == items
            run(node, [["DEL", "list"]])


def test_a_backup_from_the_middle_of_a_restore_of_0_6_0_is_named():
    """That release filled a large linearizable collection in place, and kept such a marker meanwhile."""
    with Folder() as folder, Cluster(1, settings={**ALONE, **LINEARIZABLE}) as cluster:
        run(cluster.nodes[0], [["RPUSH", "list", 0], ["SET", "list:gramme-restore:0123456789abcdef", "1 1"]])
        assert "half-restored" in named(restore(cluster, collect(cluster, folder)["path"], code=1))


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
