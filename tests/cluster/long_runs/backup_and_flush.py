"""An acceptance run: incremental backups of many keys, FLUSHALL, and a restore into the same cluster."""

import os
import random
import time

from backup.test_backup import Folder
from backup.test_collected_backups import collect, restore, result_of, run, stored_bytes
from harness import Cluster
from workloads.rolling import wait_healthy


def timed(action, *arguments):
    began = time.monotonic()
    return action(*arguments), time.monotonic() - began


def backup_and_flush():
    """Two backups of KEYS (1,000,000) values of VALUE_BYTES (100), FLUSHALL, new writes, and a restore in place."""
    count, size = int(os.environ.get("KEYS", 1_000_000)), int(os.environ.get("VALUE_BYTES", 100))
    rng = random.Random(1)
    expected = {}

    def write(numbers):
        values = {f"key:{number}": rng.randbytes(size) for number in numbers}
        run(cluster.nodes[0], [("SET", *pair) for pair in values.items()])
        wait_healthy(cluster.nodes[0])
        expected.update(values)
        return values

    with Folder() as folder, Cluster(3) as cluster:
        write(range(count))
        first, first_s = timed(collect, cluster, folder)
        first_stored = stored_bytes(folder)
        write(rng.sample(range(count), count // 100))
        second, second_s = timed(collect, cluster, folder)
        copied, stored = second["copied_bytes"] / first["copied_bytes"], stored_bytes(folder) / first_stored - 1
        verified, verify_s = timed(result_of, "backup", "--verify", folder)
        print(f"first backup: {first['copied_bytes'] / 1e6:.1f} MB copied and {first_stored / 1e6:.1f} MB stored in "
              f"{first_s:.1f} s; second: {copied:.1%} and {stored:.1%} of that in {second_s:.1f} s; "
              f"verified in {verify_s:.1f} s", flush=True)
        assert copied < 0.2 and stored < 0.2 and verified["keys"] == count
        run(cluster.nodes[1], [["FLUSHALL"]])
        assert run(cluster.nodes[2], [["GET", "key:0"]]) == [None]
        newer = write(rng.sample(range(2 * count), count // 50))
        restored, restore_s = timed(restore, cluster, folder)
        found = run(cluster.nodes[2], [("GET", key) for key in expected])
        wrong = sum(value != wanted for value, wanted in zip(found, expected.values()))
        print(f"{restored['restored']} keys restored and {restored['kept']} kept in {restore_s:.1f} s, after "
              f"{len(newer)} new writes; {wrong} of {len(expected)} keys are wrong")
        assert wrong == 0 and run(cluster.nodes[0], [["DBSIZE"]]) == [len(expected)]
