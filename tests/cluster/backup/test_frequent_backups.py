"""Backups that run on a schedule: their cost, their age, and choosing one by its time."""

import datetime
import fcntl
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from backup.test_backup import Folder, address, gramme, tables
from backup.test_collected_backups import collect, contents, kinds, restore, result_of, run, stored_bytes
from harness import BINARY, Cluster, run_tests, wait_until
from support.dynamodb_client import Client, item

ALONE = {"replicas": 1, "shards": 1, "partitions": 16}


def new_bytes(path):
    files = [os.stat(os.path.join(folder, name)) for folder, _, names in os.walk(path) for name in names]
    return sum(file.st_size for file in files if file.st_nlink == 1)


def test_fifty_backups_add_less_than_half_of_the_first():
    rng = random.Random(1)
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        collect(cluster, folder)  # the import that follows must not be stored twice either
        key_count = 24000  # three times the 16 MiB of log records that a shard keeps
        run(node, [["SET", f"key{i}", rng.randbytes(2000)] for i in range(key_count)])
        previous = collect(cluster, folder)["path"]
        first_bytes, added_bytes = stored_bytes(previous), 0
        for number in range(50):
            changed = rng.sample(range(key_count), 5)
            run(node, [["DEL", f"key{changed[0]}"], *(["SET", f"key{i}", rng.randbytes(2000)] for i in changed[1:])])
            path = collect(cluster, folder)["path"]
            added_bytes += new_bytes(path)
            shutil.rmtree(previous)  # no backup may depend on an earlier one
            previous = path
            assert len(tables(os.path.join(path, node.id))) < 90, number
        print(f"the first backup has {first_bytes} bytes, and fifty more add {added_bytes}")
        assert added_bytes < first_bytes / 2
        expected = contents(node)
        assert result_of("backup", "--verify", folder)["keys"] == len(expected)
        run(node, [["FLUSHALL"]])
        restore(cluster, folder)
        assert contents(node) == expected


def test_a_time_chooses_the_backup_before_it():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node, times, paths = cluster.nodes[0], [], []
        for number in range(3):
            node.ask("SET", "key", number)
            paths.append(collect(cluster, folder)["path"])
            times.append(datetime.datetime.now(datetime.timezone.utc).isoformat(" ", "microseconds"))
        for number in 1, 0, 2:
            for text in times[number], os.path.basename(paths[number]):
                done = gramme("restore", folder, "--at", text, "--replace", "--into", address(cluster))
                assert done.returncode == 0 and paths[number] in done.stderr, done
                assert node.ask("GET", "key") == b"%d" % number
        os.rename(paths[1], paths[1] + ".incomplete")
        assert result_of("backup", "--verify", folder, "--at", times[1])["path"] == paths[0]
        for place, text, code, cause in ((folder, "1 day ago", 1, "its oldest is from"),
                                         (folder, "2027-03-01 09:30", 2, "no time zone"),
                                         (paths[2], "now", 1, "the folder that you gave to --to")):
            done = gramme("restore", place, "--at", text, "--into", address(cluster))
            assert done.returncode == code and cause in done.stderr, done
        done = gramme("export", folder, "--table", "missing", "--at", "1 hour ago", address(cluster))
        assert done.returncode == 1 and "--at needs" not in done.stderr, done
        done = gramme("export", folder, "--table", "missing", "--at", "2027-02-30T09:30:00Z", address(cluster))
        assert done.returncode == 2 and "names a day" in done.stderr, done


def test_keep_spares_the_backups_before_a_flush_and_a_deleted_table():
    with Folder() as folder, Cluster(1, settings=ALONE, dynamodb=True) as cluster:
        node, client = cluster.nodes[0], Client(cluster.nodes[0])
        client.create("orders", ["id"], {"id": "N"}, buckets=1)
        client.PutItem(TableName="orders", Item=item(id=1))
        node.ask("SET", "key", 1)
        earlier = collect(cluster, folder)["path"]
        before_flush = collect(cluster, folder)["path"]
        node.ask("FLUSHDB")
        before_deletion = collect(cluster, folder, "--keep", 1)
        assert before_deletion["removed"] == [earlier] and "before-deletion" in kinds(before_deletion["notes"])
        client.DeleteTable(TableName="orders")
        for _ in range(8):
            run(node, [["SELECT", 1], ["SET", "cached", 1], ["FLUSHDB"]])
            collect(cluster, folder, "--keep", 1)
        listed = [(row["path"], row.get("last_before")) for row in result_of("backup", "--list", folder)]
        assert len(listed) <= 7 and listed[:2] == [
            (before_flush, "a flush of database 0"),
            (before_deletion["path"], "a flush of database 1 and a table's deletion")], listed
        assert "after-deletion" in kinds(restore(cluster, folder)["notes"])
        restore(cluster, before_flush)
        assert node.ask("GET", "key") == b"1" and client.items("Scan", TableName="orders") == [item(id=1)]


def test_keep_spares_a_backup_that_repeats_would_push_out_or_that_is_being_read():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        yesterday = f"{folder}/{time.strftime('%Y-%m-%dT%H-%M-%SZ', time.gmtime(time.time() - 86400))}"
        os.rename(collect(cluster, folder)["path"], yesterday)
        paths = [collect(cluster, folder, "--keep", 2)["path"] for _ in range(4)]
        assert [row["path"] for row in result_of("backup", "--list", folder)] == [yesterday, *paths[2:]]
        reader = os.open(f"{yesterday}/{cluster.nodes[0].id}", os.O_RDONLY)
        fcntl.flock(reader, fcntl.LOCK_EX)
        assert "is being removed" in gramme("backup", "--verify", yesterday).stderr
        fcntl.flock(reader, fcntl.LOCK_SH)
        made = collect(cluster, folder, "--keep", 1)
        assert made["removed"] == paths[:1:-1] and "backup-in-use" in kinds(made["notes"]), made
        os.close(reader)
        assert yesterday in collect(cluster, folder, "--keep", 1)["removed"]


def metric(node, name):
    with urllib.request.urlopen(f"http://{node.host}:{node.http_port}/metrics") as page:
        return next(float(line.split()[1]) for line in page.read().decode().splitlines() if line.startswith(name + " "))


def is_overdue(cluster, index):
    return b"backup-overdue" in cluster.nodes[index].ask("GRAMME.MEMBERS", "STATUS")


def test_the_cluster_notices_when_backups_stop():
    settings = {"shards": 1, "partitions": 16}
    with Folder() as folder, Cluster(3, settings=settings, node_settings={0: {"backup-max-age": "1h"}}) as cluster, \
            Cluster(1, settings=ALONE) as new:
        node = cluster.nodes[2]
        assert is_overdue(cluster, 0) and not is_overdue(cluster, 2)
        assert node.ask("CONFIG", "SET", "backup-max-age", "2h") == "OK" and is_overdue(cluster, 1)
        done = gramme("cluster", "check", address(cluster))
        assert done.returncode == 1 and "has no complete backup yet" in done.stdout + done.stderr, done
        began = time.monotonic()
        assert gramme("backup", address(cluster), "--cluster", f"{folder}/on-nodes").returncode == 0
        assert not is_overdue(cluster, 1)
        done = gramme("backup", address(cluster), "--to", f"{folder}/all", "--archive", f"{folder}/none")
        assert done.returncode == 1, done
        collect(cluster, f"{folder}/all")
        assert is_overdue(cluster, 1), "a local backup does not make up for a failed upload"
        for age in 0, "2h":
            node.ask("CONFIG", "SET", "backup-max-age", age)
        node.stop()
        node.start()
        cluster.wait_in_sync()
        assert not is_overdue(cluster, 2) and metric(node, "gramme_backup_age_seconds") < time.monotonic() - began
        node.ask("CONFIG", "SET", "backup-max-age", 1)
        wait_until(lambda: is_overdue(cluster, 1), "the backup is too old")
        restore(new, f"{folder}/all")
        assert new.nodes[0].ask("CONFIG", "GET", "backup-max-age")[1] == b"7200"
        assert is_overdue(new, 0), "the old cluster's backups are not the new one's"


def test_regular_backups_that_stop_are_noticed_without_a_setting():
    def report(outcome, *hours_ago):
        for hours in hours_ago:
            assert node.ask("GRAMME.SNAPSHOT", f"{outcome} {hours * 3600 * 1000}") == "OK"

    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        report("MADE", 900, 700, 690, 300)
        assert not is_overdue(cluster, 0), "backups by hand"
        report("MADE", *range(20, 9, -1))
        node.kill()
        cluster.start()
        assert b"has no more regular backups" in node.ask("GRAMME.MEMBERS", "STATUS")
        node.ask("CONFIG", "SET", "backup-max-age", "1d")
        assert not is_overdue(cluster, 0)
        node.ask("CONFIG", "SET", "backup-max-age", "auto")
        assert is_overdue(cluster, 0) and node.ask("CONFIG", "GET", "backup-max-age")[1] == b"auto"
        for age in 0, "auto":
            node.ask("CONFIG", "SET", "backup-max-age", age)
            assert not is_overdue(cluster, 0), "stopped on purpose"
        report("ARCHIVED", 9)
        report("MADE", 8, 7, 6, 5)
        collect(cluster, folder)
        assert not is_overdue(cluster, 0), "one upload by hand"
        node.ask("CONFIG", "SET", "backup-max-age", 0)
        report("ARCHIVED", 5, 4)
        report("NOT-ARCHIVED", 3, 2, 1)
        assert not is_overdue(cluster, 0)
        node.ask("CONFIG", "SET", "backup-max-age", "auto")
        assert b"has no more regular uploads" in node.ask("GRAMME.MEMBERS", "STATUS")


def test_a_url_is_never_taken_for_a_folder():
    node = "127.0.0.1:1"  # is never contacted
    commands = [("backup", node, "--to", "@"), ("backup", node, "@"), ("backup", node, "--cluster", "@"),
                ("backup", "--list", "@"), ("backup", "--verify", "@"), ("restore", "@", "--into", node),
                ("restore", "@", "--archive", "x", "--into", node), ("export", "@", node),
                ("export", "@", "--table", "orders", node), ("init", "--folder", "@"), ("init", "--data", "@"),
                ("dev", "--data", "@", "--nodes", "0"), ("dev", "heal", "--data", "@"),
                ("cert", "ca", "--authority", "@"), ("cert", "client", "me", "--to", "@")]
    with tempfile.TemporaryDirectory() as folder:
        def run_there(words, **variables):
            return subprocess.run([os.path.abspath(BINARY), *words], cwd=folder, env=variables, capture_output=True,
                                  text=True, timeout=60, check=False)
        for url in "s3://bucket/x", "s3:https://me:hunter2@host/x", "sftp:host:x", "me@host:x", "host:/x":
            for command in commands:
                done = run_there([url if word == "@" else word for word in command])
                assert done.returncode == 2 and "is a URL" in done.stderr and "hunter2" not in done.stderr, done
        assert "not a URL" in run_there(["check-config"], GRAMME_NODE_ID="1" * 32, GRAMME_DATA="s3://bucket/x").stderr
        assert os.listdir(folder) == []
        for name in "2027-03-01T09:30", "./s3:":
            assert run_there(["cert", "ca", "--authority", name]).returncode == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
