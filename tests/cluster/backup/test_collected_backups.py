"""`gramme backup --to`, `--list` and `--verify`."""

import glob
import json
import os
import random
import shutil
import subprocess
import sys

from backup.test_backup import Folder, address, gramme, tables
from harness import BINARY, Cluster, ReplyError, encode, replies, run_tests, wait_until
from workloads.rolling import wait_healthy

PATIENT = {"deadline-ms": 20000, "exchange-period-ms": 1000}
ALONE = {**PATIENT, "replicas": 1}


def run(node, commands):
    """Returns the replies. Commands that a busy node did not finish are repeated."""
    found = replies(node, [encode(*command) for command in commands], 120)
    for index, command in enumerate(commands):
        def has_finished():
            if not str(found[index]).startswith(("BUSY", "INDOUBT", "NOQUORUM", "NOREPLICAS")):
                return True
            select = [earlier for earlier in commands[:index] if earlier[0] == "SELECT"][-1:]
            found[index] = replies(node, [encode(*words) for words in (*select, command)], 120)[-1]
            return False
        if isinstance(found[index], ReplyError):
            wait_until(has_finished, f"{command[:2]} finishes")
            assert not isinstance(found[index], ReplyError), (command[:2], found[index])
    return found


def result_of(*words, code=0):
    done = gramme(*words, "--json", seconds=900)
    assert done.returncode == code, done
    return json.loads(done.stdout)


def collect(cluster, folder, *flags, code=0):
    return result_of("backup", address(cluster), "--to", folder, *flags, code=code)


def restore(cluster, path, *flags, code=0):
    return result_of("restore", path, "--into", address(cluster), *flags, code=code)


def states(folder):
    return [backup["state"] for backup in result_of("backup", "--list", folder)]


def kinds(findings):
    return {finding["kind"] for finding in findings}


def stored_bytes(folder):
    files = [os.stat(os.path.join(path, name)) for path, _, names in os.walk(folder) for name in names]
    return sum({file.st_ino: file.st_size for file in files}.values())


def contents(node):
    (keys,) = run(node, [["KEYS", "*"]])
    return dict(zip(keys, run(node, [["GET", key] for key in keys])))


def test_later_backups_copy_only_the_changes_and_each_stays_restorable():
    rng = random.Random(1)
    with Folder() as parent, Cluster(1, settings={**ALONE, "shards": 2}) as cluster:
        folder, node = parent + "/my backups", cluster.nodes[0]
        run(node, [["SET", f"key{i}", rng.randbytes(30)] for i in range(10000)])
        first, first_contents = collect(cluster, folder), contents(node)
        first_bytes = stored_bytes(folder)
        changed = rng.sample(range(10250), 100)
        run(node, [["SET", f"key{i}", "changed"] if i % 4 else ["DEL", f"key{i}"] for i in changed])
        second, second_contents = collect(cluster, folder), contents(node)
        assert second["copied_bytes"] < first["copied_bytes"] / 5, (first, second)
        assert stored_bytes(folder) - first_bytes < first_bytes / 5
        run(node, [["FLUSHALL"]])
        run(node, [["SET", "large", rng.randbytes(3 << 20)]])
        wait_until(lambda: node.info()["gramme_flush_swept"] == "1", "the flushed records are gone")
        third = collect(cluster, folder)
        assert third["backups"][0]["records"] < 1000 and result_of("backup", "--verify", folder)["keys"] == 1, third
        assert collect(cluster, folder)["copied_bytes"] < 100000, "an unchanged large value is not sent again"
        for backup, expected in (first, first_contents), (second, second_contents):
            run(node, [["FLUSHALL"]])
            assert result_of("backup", "--verify", backup["path"])["keys"] == len(expected)
            assert restore(cluster, backup["path"])["restored"] == len(expected) and contents(node) == expected
            shutil.rmtree(backup["path"])
        foreign = os.path.join(folder, "2020-01-01T00-00-00Z")
        os.mkdir(foreign)
        assert collect(cluster, folder, "--keep", 2)["removed"] == [third["path"]]
        os.rmdir(foreign)
        assert states(folder) == ["complete"] * 2 and result_of("backup", "--verify", folder)["keys"] == len(expected)


def test_keep_spares_foreign_folders_and_the_backups_from_before_a_rebuild():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        foreign = os.path.join(folder, "2020-01-01T00-00-00Z.partial", "photos")
        os.makedirs(foreign)
        run(node, [["SET", "key", 1]])
        first = collect(cluster, folder)
        node.stop()
        cluster.start()
        good = collect(cluster, folder, "--keep", 1)
        assert good["removed"] == [first["path"]] and os.path.exists(foreign), good
        node.kill()
        node.replace_disk()
        cluster.start()
        empty = collect(cluster, folder, "--keep", 1)
        assert empty["removed"] == [] and "cluster-rebuilt" in kinds(empty["notes"]), empty
        assert collect(cluster, folder, "--keep", 1)["removed"] == [empty["path"]]
        assert restore(cluster, good["path"])["restored"] == 1


def test_damage_is_found_and_the_next_backup_does_not_inherit_it():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        run(node, [["SET", f"key{i}", i] for i in range(1000)])
        older = os.path.join(collect(cluster, folder)["path"], node.id)
        run(node, [["SET", "key0", "changed"]])

        def flip(path):
            with open(tables(path)[-1], "r+b") as file:
                file.seek(10000)
                file.write(b"damaged!")

        def swap(path):
            shutil.rmtree(path + "/db")
            shutil.copytree(older + "/db", path + "/db")

        for damage in swap, flip, lambda path: os.remove(tables(path)[-1]), lambda path: os.remove(path + "/users.acl"):
            path = os.path.join(collect(cluster, folder)["path"], node.id)
            assert result_of("backup", "--verify", folder)["keys"] == 1000
            damage(path)
            done = gramme("backup", "--verify", folder)
            assert done.returncode == 1 and path in done.stderr, done
        full = os.path.join(collect(cluster, folder, "--full")["path"], node.id)
        assert all(os.stat(table).st_nlink == 1 for table in tables(full))
        with Cluster(1, settings=ALONE) as other:
            done = gramme("backup", address(other), "--to", folder, "--keep", 1)
            assert done.returncode == 1 and "another cluster" in done.stderr and len(states(folder)) == 6, done
        done = gramme("restore", *glob.glob(folder + "/*"), "--into", address(cluster))
        assert done.returncode == 1 and "name only one" in done.stderr, done


def test_interrupted_and_incomplete_backups_are_not_taken_for_complete_ones():
    with Folder() as folder, Cluster(3, settings=PATIENT) as cluster:
        run(cluster.nodes[0], [["SET", f"key{i}", i] for i in range(100)])
        wait_healthy(cluster.nodes[0])
        first = collect(cluster, folder)
        cluster.nodes[2].pause()
        with subprocess.Popen([BINARY, "backup", address(cluster), "--to", folder]) as waiting:
            wait_until(lambda: glob.glob(folder + "/*.partial"), "the backup has begun")
            second = gramme("backup", address(cluster), "--to", folder)
            waiting.kill()
        assert second.returncode == 1 and "is using it" in second.stderr, second
        assert states(folder) == ["complete", "partial"]
        assert result_of("backup", "--verify", folder)["path"] == first["path"]
        done = gramme("restore", *glob.glob(folder + "/*.partial/"), "--into", address(cluster))
        assert done.returncode == 1 and "interrupted" in done.stderr, done
        cluster.nodes[2].kill()
        of_two = collect(cluster, folder, "--keep", 1)
        assert kinds(of_two["notes"]) == {"nodes"} and states(folder) == ["complete"], of_two
        cluster.nodes[1].kill()
        of_one = collect(cluster, folder, "--keep", 1, code=1)
        assert states(folder) == ["complete", "incomplete"]
        assert result_of("backup", "--verify", folder)["path"] == of_two["path"]
        assert "nodes" in kinds(result_of("backup", "--verify", of_one["path"], code=1)["missing"])


def test_configured_users_come_along_and_secrets_do_not():
    user = {"user": "reader on >a-plain-password ~cart:* +get"}
    with Folder() as folder, Cluster(1, settings={**ALONE, **user}) as old, Cluster(1, settings=ALONE) as new:
        path = os.path.join(collect(old, folder)["path"], old.nodes[0].id)
        text = subprocess.check_output(["cat", "users.acl", "settings.txt", "gramme.backup"], cwd=path, text=True)
        assert "deadline-ms 20000\n" in text and "zone-0" in text, text
        assert old.secret not in text and "a-plain-password" not in text, text
        restore(new, folder)
        assert run(new.nodes[0], [["AUTH", "reader", "a-plain-password"]]) == ["OK"]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
