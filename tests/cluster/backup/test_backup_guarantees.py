"""A backup has whole transactions, and the exit code of a backup or a restore says whether the data is there."""

import os
import random
import sys
import tarfile
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backup.test_backup import Folder, address, back_up
from backup.test_collected_backups import ALONE, collect, kinds, restore, result_of, run
from harness import ROOT, Cluster, run_tests, wait_until
from support.regions import RegionCluster
from workloads.rolling import wait_healthy

ACCOUNTS = [f"account{index}" for index in range(30)]
PAY = "for i, key in ipairs(KEYS) do redis.call('INCRBY', key, i == 1 and 1 - #KEYS or 1) end"


def formats(backup):
    return {manifest.read_text().split()[1] for manifest in Path(backup).glob("*/gramme.backup")}


def missing(backup):
    return kinds(result_of("backup", "--verify", backup, code=1)["missing"])


def test_a_backup_of_0_3_0_is_restored_without_the_marker_of_its_import():
    """Release 0.3.0 collected the archive's backup with --regions, after an interrupted import of two keys."""
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        with tarfile.open(ROOT + "/tests/cluster/old_backups/0.3.0-import.tar.xz") as archive:
            archive.extractall(folder)
        assert formats(folder + "/backup") == {"2"} and result_of("backup", "--verify", folder + "/backup")["keys"] == 3
        restore(cluster, folder + "/backup")
        assert run(cluster.nodes[0], [["DBSIZE"], ["GET", "string"], ["LPOP", "list", 9]]) == [2, b"v", [b"a", b"b"]]


def test_backups_under_transactions_add_up():
    done = threading.Event()

    def pay(node):
        rng = random.Random(node.index)
        while not done.is_set():
            run(node, [["EVAL", PAY, 6, *rng.sample(ACCOUNTS, 6)] for _ in range(5)])

    with Folder() as folder, Cluster(2, settings={"replicas": 1, "shards": 2}) as cluster, ThreadPoolExecutor() as pool:
        node = cluster.nodes[0]
        run(node, [["SET", account, 0] for account in ACCOUNTS])
        payers = [pool.submit(pay, each) for each in cluster.nodes]
        try:
            wait_until(lambda: int(node.info()["gramme_prepared_transactions"]) > 0, "payments are running")
            paths = [collect(cluster, folder + "/collected")["path"] for _ in range(2)]
            paths += [os.path.dirname(back_up(cluster, folder, name)[0]) for name in ("first", "second")]
        finally:
            done.set()
        for payer in payers:
            payer.result()
        for path in paths:
            restore(cluster, path, "--replace")
            assert sum(map(int, node.ask("MGET", *ACCOUNTS))) == 0, path


def test_repeated_restores_into_a_new_cluster_bring_keys_back_and_double_nothing():
    reads = [["GET", "string"], ["GET", "counter"], ["LRANGE", "list", 0, -1], ["LLEN", "large"]]
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        source, target = old.nodes[0], new.nodes[0]
        run(source, [["SET", "string", "v"], ["INCRBY", "counter", 40], ["RPUSH", "list", "a", "b"],
                     ["RPUSH", "large", *["x" * 10000] * 120], ["ZADD", "z", 1, "a", 2, "b"], ["ZINCRBY", "z", 5, "a"]])
        collect(old, folder)
        run(target, [["SET", "counter", 40], ["RPUSH", "list", "a", "b"]])  # as an import would
        assert restore(new, folder)["kept"] == 2 and run(target, reads) == run(source, reads)
        run(target, [["DEL", "string", "counter", "list", "large", "z"]])
        assert restore(new, folder)["restored"] == 5 and run(target, reads) == run(source, reads)
        assert restore(new, folder)["complete"]
        run(source, [["INCR", "counter"], ["RPUSH", "list", "c"], ["RPUSH", "large", "c"]])
        collect(old, folder)
        for flags in ["--replace"], []:
            restore(new, folder, *flags)
            assert run(target, reads) == run(source, reads), flags


def test_keys_that_expire_during_a_restore_do_not_fail_it():
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        run(old.nodes[0], [["SET", index, "v", "PX", index] for index in range(1, 2000)])
        collect(old, folder)
        assert restore(new, folder)["complete"]


def test_an_unreachable_region_fails_a_restore_and_a_backup_of_all_regions():
    with Folder() as folder, RegionCluster({"east": 1, "west": 1}, 1, 0, {"partitions": 16, "shards": 1}) as cluster:
        east, west = cluster.nodes
        wait_healthy(east)
        run(east, [["SET", "key", "old"]])
        assert formats(collect(cluster, folder)["path"]) == {"5"}
        result_of("backup", address(cluster), "--cluster", "--regions", folder + "/all")
        assert formats(folder + "/all") == {"5"} and missing(f"{folder}/all/{east.id}") == {"other-region"}
        west.kill()
        assert result_of("backup", address(cluster), "--cluster", folder + "/east")["complete"]
        assert kinds(collect(cluster, folder)["notes"]) == {"other-region", "transactions"}
        lacking = collect(cluster, folder, "--regions", code=1)
        assert missing(lacking["path"]) == {"other-region"}
        run(east, [["DEL", "key"]])
        assert "unseen-writes" in kinds(restore(cluster, folder, "--timeout", 1, "--accept-missing", code=1)["missing"])
        assert east.ask("GET", "key") is None
        assert restore(cluster, folder, "--ignore-unseen")["restored"] == 1


def test_a_restore_names_the_last_backup_from_before_a_rebuild():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        run(cluster.nodes[0], [["SET", "key", 1]])
        good = collect(cluster, folder)["path"]
        cluster.nodes[0].kill()
        cluster.nodes[0].replace_disk()
        cluster.start()
        newest = collect(cluster, folder)["path"]
        (finding,) = restore(cluster, folder, code=1)["missing"]
        assert finding["kind"] == "older-backup" and good in finding["message"], finding
        assert [restore(cluster, path)["restored"] for path in (newest, good)] == [0, 1]


def test_keyspaces_fit_a_cluster_with_fewer_members_than_replicas():
    with Folder() as folder, Cluster(2, settings={"replicas": 2}) as old, Cluster(1, settings={"replicas": 3}) as new:
        run(old.nodes[0], [["GRAMME.KEYSPACE", "SET", "page:", "conflict", "lww"]])
        collect(old, folder)
        for flags in [], ["--settings"]:
            restore(new, folder, *flags)
            assert new.nodes[0].ask("GRAMME.KEYSPACES")[1:] == old.nodes[0].ask("GRAMME.KEYSPACES")[1:]


def test_a_restore_carries_the_consistency_and_weakens_it_only_with_settings():
    def linearizable(cluster):
        return {each[1] for each in cluster.nodes[0].ask("GRAMME.KEYSPACES")[1:] if b"linearizable" in each}

    with (Folder() as folder, Cluster(1, settings={**ALONE, "keyspace pay:": "consistency linearizable"}) as old,
          Cluster(1, settings={**ALONE, "durability": "interval"}) as eventual,
          Cluster(1, settings={**ALONE, "consistency": "linearizable"}) as strong):
        assert old.nodes[0].ask("GRAMME.KEYSPACES")[-1][-4:] == [b"consistency", b"linearizable", b"switching", b"no"]
        old.nodes[0].ask("GRAMME.KEYSPACE", "SET", "page:", "conflict", "lww")
        old.nodes[0].ask("SET", "pay:1", "v")
        collect(old, folder)
        for new, expected in (eventual, {b"pay:"}), (strong, {b"", b"pay:"}):
            restore(new, folder)
            assert linearizable(new) == expected and new.nodes[0].ask("GET", "pay:1") == b"v"
        restore(strong, folder, "--settings")
        assert strong.nodes[0].ask("GRAMME.KEYSPACES")[1] == old.nodes[0].ask("GRAMME.KEYSPACES")[1]


def test_backups_on_any_disk_have_the_table_format_of_rocksdb_7():
    with Cluster(1, settings=ALONE) as cluster, Folder() as near, tempfile.TemporaryDirectory(dir="/var/tmp") as far:
        run(cluster.nodes[0], [["SET", "key", "v"], ["SET", "large", "x" * 500000]])
        for path in collect(cluster, far)["path"], *back_up(cluster, near), *back_up(cluster, far):
            assert result_of("backup", "--verify", path)["keys"] == 2
            # A table ends with its format and an eight-byte magic number.
            assert {table.read_bytes()[-12:-8] for table in Path(path).rglob("*.sst")} == {b"\5\0\0\0"}
        assert not Path(cluster.nodes[0].folder, "db", "staged-backup").exists()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
