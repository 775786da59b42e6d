"""Backups of linearizable keys, restored in place and into a new cluster."""

import os
import random
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from backup.test_backup import DAY_MS, Folder, address, back_up
from backup.test_backup_guarantees import ACCOUNTS, PAY
from backup.test_collected_backups import ALONE, collect, restore, result_of, run
from backup.test_restore_in_place import collections, describe, expect
from harness import BINARY, LINEARIZABLE, Cluster, encode, replies, run_tests, wait_until

RENAMED_ELEMENTS_MAX = 131072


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


def test_a_collection_that_is_too_large_to_rename_is_restored_in_place():
    count, later_ms = RENAMED_ELEMENTS_MAX + 1, int(time.time() * 1000) + DAY_MS
    with Folder() as folder, Cluster(1, settings={**ALONE, **LINEARIZABLE}) as cluster:
        node = cluster.nodes[0]
        run(node, [["RPUSH", "list", *range(first, min(first + 5000, count))] for first in range(0, count, 5000)])
        run(node, [["PEXPIREAT", "list", later_ms]])
        (refusal,) = replies(node, [encode("RENAME", "list", "other")])
        assert "on linearizable keys" in str(refusal) and "131072 elements" in str(refusal), refusal
        collect(cluster, folder)
        run(node, [["DEL", "list"]])
        with subprocess.Popen([BINARY, "restore", folder, "--into", address(cluster)]) as running:
            wait_until(lambda: node.ask("EXISTS", "list"), "the restore fills the key")
            running.kill()
        if len(node.ask("KEYS", "list*")) > 1:  # the marker is left, unless the restore has finished in time
            assert "has left it incomplete" in str(restore(cluster, folder, code=1))
        assert restore(cluster, folder, "--replace")["restored"] == 1
        assert run(node, [["KEYS", "*"], ["PEXPIRETIME", "list"]]) == [[b"list"], later_ms]
        assert node.ask("LRANGE", "list", 0, -1) == [b"%d" % number for number in range(count)]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
