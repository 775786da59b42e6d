"""Backups that run on a schedule: their cost, their age, and choosing one by its time."""

import datetime
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from backup.test_backup import Folder, address, gramme, tables
from backup.test_collected_backups import collect, contents, restore, result_of, run, stored_bytes
from harness import BINARY, Cluster, run_tests, wait_until

ALONE = {"replicas": 1, "shards": 1, "partitions": 16}


def new_bytes(path):
    files = [os.stat(os.path.join(folder, name)) for folder, _, names in os.walk(path) for name in names]
    return sum(file.st_size for file in files if file.st_nlink == 1)


def test_fifty_backups_add_less_than_half_of_the_first():
    rng = random.Random(1)
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        collect(cluster, folder)  # the import that follows must not be stored twice either
        run(node, [["SET", f"key{i}", rng.randbytes(2000)] for i in range(5000)])
        previous = collect(cluster, folder)["path"]
        first_bytes, added_bytes = stored_bytes(previous), 0
        for number in range(50):
            changed = rng.sample(range(5000), 5)
            run(node, [["DEL", f"key{changed[0]}"], *(["SET", f"key{i}", rng.randbytes(2000)] for i in changed[1:])])
            path = collect(cluster, folder)["path"]
            added_bytes += new_bytes(path)
            shutil.rmtree(previous)  # no backup may depend on an earlier one
            previous = path
            assert len(tables(os.path.join(path, node.id))) < 60, number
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
