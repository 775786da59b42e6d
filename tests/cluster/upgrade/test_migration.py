"""`gramme migrate` converts the pages and counters of release 0.2.0 from the folders of all nodes."""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import types

from harness import BINARY, ROOT, WAIT_SECONDS, Cluster, run_tests, wait_until
from storage.test_failing_disk import FailingDisk
from support.members import address
from upgrade.diverged_collections import DIVERGED, HALF_CONVERTED, IN_COMMIT, KEYS, SUMS, wrong_keys
from upgrade.old_collections import Histories, ask
from upgrade.test_old_data import (FOLDER, SETTINGS, DataWithPages, await_purge, gramme, is_met, migrate,
                                   stopped_cluster, total)

READ_ONE_COPY = {**SETTINGS, "read-quorum": 1, "answers-for": "cluster", "moved-port-offset": 5000}


def attempt(*words, environment=None):
    return subprocess.run([BINARY, "migrate", *words], capture_output=True, text=True, timeout=WAIT_SECONDS,
                          check=False, env={**os.environ, **(environment or {})})


def folders(nodes):
    return [node.folder for node in nodes]


def assert_refused(words, *texts):
    done = attempt(*words)
    assert done.returncode == 1 and all(text in done.stderr for text in texts), done


def assert_does_not_start(node):
    if os.path.exists(node.log):
        os.remove(node.log)
    node.start()
    assert node.process.wait(WAIT_SECONDS) == 3
    assert "event=data-needs-migration" in node.log_text() and "'gramme migrate FOLDER...'" in node.log_text()


def assert_whole(cluster, archive):
    """With R=1, each node shows its own copies. Their digests must be right too, or the replicas would stay unequal."""
    cluster.start()
    for node in cluster.nodes:
        assert not wrong_keys(node, archive), (node.index, wrong_keys(node, archive))
    wait_until(lambda: total(cluster.nodes, "gramme_redo_records_held") == 0, "the redo records are replayed")
    wait_until(lambda: all(map(is_met, cluster.nodes)), "the replicas are equal")
    assert not wrong_keys(cluster.nodes[0], archive), wrong_keys(cluster.nodes[0], archive)
    for node in cluster.nodes:
        assert "level=error" not in node.log_text().rpartition("event=started")[2], node.log_text()
    assert cluster.nodes[0].ask("DBSIZE") == sum(database == 0 for _, database in KEYS)


def test_replicas_that_differ_get_the_writes_of_all():
    with stopped_cluster(DIVERGED, READ_ONE_COPY) as cluster:
        for node in cluster.nodes:
            assert_does_not_start(node)
        assert "keys in 4 folders; start the nodes" in migrate(cluster)
        assert migrate(cluster) == "nothing is left to migrate; start the nodes\n"
        assert_whole(cluster, DIVERGED)
        node = cluster.nodes[0]
        assert ask(node, ("HINCRBY", SUMS[1], "sum", 1), ("HEXPIRE", SUMS[1], 100, "FIELDS", 1, "sum"),
                   ("HSET", SUMS[1], "based", 1), ("HINCRBY", SUMS[1], "based", 1),
                   ("ZINCRBY", "ranking 0", 1, "b")) == [122, [1], 0, 2, b"6"]
        await_purge(cluster, len(KEYS))


def test_a_conversion_that_a_later_release_left_unfinished():
    with stopped_cluster(HALF_CONVERTED, READ_ONE_COPY) as cluster:
        assert_does_not_start(cluster.nodes[0])
        migrate(cluster)
        assert_whole(cluster, HALF_CONVERTED)


def test_a_redo_record_with_old_counters_is_replayed_once():
    with stopped_cluster(IN_COMMIT, SETTINGS) as cluster:
        migrate(cluster)
        cluster.start()
        wait_until(lambda: total(cluster.nodes, "gramme_redo_records_held") == 0, "the redo record is replayed")
        assert ask(cluster.nodes[3], ("HGET", "only counters", "hits"), ("ZSCORE", "ranking", "a")) == [b"142", b"106"]


def test_a_backup_with_counters_beside_a_collection_part():
    with tempfile.TemporaryDirectory() as folder, Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster:
        with tarfile.open(os.path.join(FOLDER, HALF_CONVERTED)) as archive:
            archive.extractall(folder)
        backups = [entry.path for entry in os.scandir(os.path.join(folder, "backups"))]
        node = cluster.nodes[0]
        for options in ([], [], ["--replace"]):
            gramme("restore", *backups, "--into", address(node), *options)
            assert not wrong_keys(node, HALF_CONVERTED), (options, wrong_keys(node, HALF_CONVERTED))


def test_a_killed_migration_is_repeated():
    """Each attempt is killed later than the one before it, and starts from what that one left."""
    for archive in (DIVERGED, HALF_CONVERTED):
        with stopped_cluster(archive, READ_ONE_COPY) as cluster:
            process = types.SimpleNamespace()
            disk, writes, kills = FailingDisk(cluster, process), 2, 0
            while True:
                disk.does(f"kill {writes}")
                done = attempt(*folders(cluster.nodes), environment=process.environment)
                if done.returncode != -signal.SIGKILL:
                    break
                if writes < 100:
                    assert_does_not_start(cluster.nodes[kills % 4])
                writes, kills = writes + 17, kills + 1
            assert done.returncode == 0 and kills > 5, (kills, done)
            assert_whole(cluster, archive)


def test_a_full_or_failing_disk_ends_the_migration_and_loses_nothing():
    with stopped_cluster(DIVERGED, READ_ONE_COPY) as cluster:
        process = types.SimpleNamespace()
        disk = FailingDisk(cluster, process)
        for fault, cause in (("full", "its disk is full"), ("eio", "Input/output error")):
            disk.does(fault)
            done = attempt(*folders(cluster.nodes), environment=process.environment)
            assert done.returncode == 1 and cause in done.stderr and not done.stdout, done
        migrate(cluster)
        assert_whole(cluster, DIVERGED)


def test_the_folders_must_be_those_of_all_members():
    with stopped_cluster("0.2.0-histories.tar.xz", SETTINGS) as cluster, Cluster(1, settings={"replicas": 1}) as other:
        *present, absent = all_folders = folders(cluster.nodes)
        copy = shutil.copytree(present[0], os.path.join(cluster.folder, "copy"))
        assert_refused(present, cluster.nodes[3].id, "1 of 4 members are missing", "--accept-missing")
        assert_refused([*present[:2], "--accept-missing"], "2 of 4 members are missing", "restore a backup")
        assert_refused([*all_folders, copy], "belong to the same node")
        assert_refused([*all_folders, absent], "each folder is named once")
        assert_refused([*present, absent + "/db"], "is not a node's data folder")
        assert_refused([os.path.join(cluster.folder, "backups", cluster.nodes[0].id)], "is a backup")
        assert_refused([*present, other.nodes[0].folder], "every node is stopped")
        assert other.nodes[0].stop() == 0
        assert_refused([*present, other.nodes[0].folder], "a different cluster")
        assert attempt().returncode == attempt("root@host:/var/lib/gramme").returncode == 2
        if os.geteuid() == 0:
            os.chown(copy + "/db/CURRENT", 1, 1)
            assert_refused([copy], "belongs to another user", "sudo -u '#1'")
        assert_does_not_start(cluster.nodes[0])

        assert "empty the folders of the missing members" in gramme("migrate", *present, "--accept-missing")
        assert_does_not_start(cluster.nodes[3])
        next(node for node in cluster.nodes if node.folder == absent).replace_disk()
        cluster.start()
        cluster.wait_in_sync()
        cluster.kill(cluster.nodes[0])
        Histories.check(cluster.nodes[3])


def damage_largest_table(node):
    table = max(pathlib.Path(node.folder, "db").glob("*.sst"), key=os.path.getsize)
    with open(table, "r+b") as file:
        file.seek(table.stat().st_size // 8)
        file.write(b"\x55" * (table.stat().st_size // 2))


def test_damage_is_an_error_only_if_it_can_have_lost_writes():
    for count, code in ((1, 0), (2, 1)):
        with stopped_cluster("0.2.0.tar.xz", SETTINGS) as cluster:
            for node in cluster.nodes[:count]:
                damage_largest_table(node)
            first, second = (attempt(*folders(cluster.nodes)) for _ in range(2))
            assert first.stderr.count("has lost records") == count, first
            assert first.returncode == second.returncode == code, (first, second)
            assert ("too many folders are damaged" in second.stderr) == (code == 1), second
            if code == 0:
                cluster.start()
                cluster.wait_in_sync()
                DataWithPages.check(cluster.nodes[0])


def test_pages_whose_root_is_lost_keep_their_elements():
    with stopped_cluster("0.2.0-histories.tar.xz", SETTINGS) as cluster:
        assert_refused(folders(cluster.nodes[:3]), "missing")  # opening a folder moves its WAL into tables
        tool = os.path.join(cluster.folder, "edit_store")
        source = os.path.join(ROOT, "tests", "cluster", "support", "edit_store.c")
        subprocess.run(["cc", "-o", tool, source, "-lrocksdb"], check=True)
        assert_refused(folders(cluster.nodes[3:]), "missing")
        for folder in folders(cluster.nodes):
            subprocess.run([tool, folder + "/db", "remove", "scores"], check=True, capture_output=True)
        migrate(cluster)
        cluster.start()
        assert ask(cluster.nodes[0], ("ZMSCORE", "scores", "sum 0", "sum 1")) == [[b"3.5", None]]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
