"""Backups of running nodes, and what they hold taken into clusters of other sizes."""

import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time

from harness import (BINARY, ROOT, WAIT_SECONDS, Cluster, ReplyError, encode, replies, run_tests, tables_of_keys,
                     wait_until)
from upgrade.test_old_data import has_counted_hints
from workloads.history import OK, Load
from workloads.rolling import wait_healthy

SETTINGS = {"exchange-period-ms": 1000}
DAY_MS = 24 * 3600 * 1000


def gramme(*words, seconds=120):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=seconds, check=False)


def address(cluster, node=0):
    return f"127.0.0.1:{cluster.nodes[node].port}"


class Folder:
    """A place for backups that is gone with the test."""

    def __enter__(self):
        self.path = tempfile.mkdtemp(prefix="gramme-backup-")
        return self.path

    def __exit__(self, *_):
        shutil.rmtree(self.path, ignore_errors=True)


def back_up(cluster, folder, name="backup"):
    """Of all nodes; their folders."""
    done = gramme("backup", "--cluster", "--json", address(cluster), os.path.join(folder, name))
    told = json.loads(done.stdout)
    assert done.returncode == 0 and told["complete"] and len(told["backups"]) == len(cluster.nodes), done
    paths = [backup["path"] for backup in told["backups"]]
    for path in paths:
        assert os.path.isdir(os.path.join(path, "db")), path
    return paths


def restore(cluster, paths, node=0):
    done = gramme("restore", *paths, "--into", address(cluster, node), "--json")
    assert done.returncode == 0, done
    return json.loads(done.stdout)


class Collections:
    """Of each type, changed through all nodes."""

    reads = {"hash": ["HGETALL"], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "list": ["LRANGE", 0, -1],
             "stream": ["XRANGE", "-", "+"]}

    def __init__(self, nodes, count=20):
        self.expires_at_ms = int(time.time() * 1000) + DAY_MS
        self.keys = [(kind, f"{kind}:{index}") for kind in self.reads for index in range(count)]
        for index in range(count):
            with nodes[index % len(nodes)].connect() as one, nodes[(index + 1) % len(nodes)].connect() as other:
                self.fill(one, other, index)
        self.held = self.read(nodes[0])
        assert all(len(reply) > 0 for reply in self.held.values())

    def fill(self, one, other, index):
        many = range(2 + index * index)
        one.command("HSET", f"hash:{index}", *[word for at in many for word in (f"field {at}", "x" * at)])
        other.command("HINCRBY", f"hash:{index}", "sum", 5)
        one.command("HINCRBYFLOAT", f"hash:{index}", "sum", "1.5")
        other.command("HDEL", f"hash:{index}", "field 0")
        one.command("SADD", f"set:{index}", *many)
        other.command("SREM", f"set:{index}", 0)
        one.command("ZADD", f"zset:{index}", *[word for at in many for word in (at / 2, f"member {at}")])
        other.command("ZINCRBY", f"zset:{index}", "0.25", "member 0")
        one.command("RPUSH", f"list:{index}", *many)
        other.command("LPUSH", f"list:{index}", "first")
        other.command("RPOP", f"list:{index}")
        for at in range(1, 5):
            (one if at % 2 else other).command("XADD", f"stream:{index}", f"{at}-{index}", "field", at)
        one.command("XDEL", f"stream:{index}", f"4-{index}")
        for kind in self.reads if index % 2 else ():
            other.command("PEXPIREAT", f"{kind}:{index}", self.expires_at_ms)
        other.command("RPUSH", f"gone:{index}", "a")
        one.command("DEL" if index % 2 else "LPOP", f"gone:{index}")
        one.command("SADD", f"short:set:{index}", "a")
        other.command("PEXPIRE", f"short:set:{index}", 100)

    def read(self, node):
        return dict(zip(self.keys, replies(node, [encode(self.reads[kind][0], key, *self.reads[kind][1:])
                                                  for kind, key in self.keys])))

    def check(self, cluster):
        for node in cluster.nodes:
            held = self.read(node)
            for key, reply in self.held.items():
                # Sets and hashes have no order.
                same = sorted(held[key]) == sorted(reply) if key[0] in ("hash", "set") else held[key] == reply
                assert same, (node.index, key, reply, held[key])
            gone = [f"{name}:{index}" for name in ("gone", "short:set") for index in range(20)]
            assert replies(node, [encode("EXISTS", *gone)]) == [0]
            times = replies(node, [encode("PEXPIRETIME", key) for _, key in self.keys])
            assert times == [self.expires_at_ms if int(key.split(":")[1]) % 2 else -1 for _, key in self.keys]


LARGE = 3000
LARGE_READS = [["HGETALL", "hash"], ["LRANGE", "list", 0, -1], ["ZRANGE", "zset", 0, -1, "WITHSCORES"], ["HLEN", "hash"],
               ["LLEN", "list"], ["TTL", "list"], ["EXISTS", "gone"]]


def fill_large(node):
    with node.connect(60) as client:
        for first in range(0, LARGE, 500):
            numbers = range(first, first + 500)
            client.command("HSET", "hash", *[word for at in numbers for word in (f"field {at}", "x" * 90)])
            client.command("ZADD", "zset", *[word for at in numbers for word in (at, f"member {at}" + "x" * 90)])
            client.command("RPUSH", "list", *["x" * 90 + str(at) for at in numbers])
            client.command("RPUSH", "gone", *["x" * 90 + str(at) for at in numbers])
        assert client.command("HDEL", "hash", *[f"field {at}" for at in range(0, LARGE, 7)]) > 0
        assert client.command("LTRIM", "list", 5, -6) == "OK"
        assert client.command("EXPIRE", "list", 3600) == 1
        assert client.command("DEL", "gone") == 1


def read_large(cluster):
    values = replies(cluster.nodes[0], [encode(*command) for command in LARGE_READS])
    return [sorted(values[0]), *values[1:5], values[5] > 3000, values[6]]


def test_large_collections_are_restored_as_they_were():
    settings = {**SETTINGS, "deadline-ms": 20000}
    with Folder() as folder, Cluster(3, settings=settings) as old:
        fill_large(old.nodes[0])
        held = read_large(old)
        paths = back_up(old, folder)
        with Cluster(3, settings=settings) as new:
            told = restore(new, paths)
            assert told["complete"] and told["restored"] == 3, told
            assert read_large(new) == held


def test_a_second_restore_of_a_large_hash_adds_what_the_first_lacked_and_no_increment_twice():
    alone = {"replicas": 1}
    with Folder() as folder, Cluster(1, settings=alone) as old, Cluster(1, settings=alone) as new:
        with old.nodes[0].connect(60) as source, new.nodes[0].connect(60) as target:
            for first in range(0, 20000, 4000):
                source.command("HSET", "hash", *[word for at in range(first, first + 4000) for word in (at, "v" * 60)])
            source.command("HINCRBY", "hash", "sum", 40)
            earlier = back_up(old, folder, "earlier")
            source.command("HINCRBY", "hash", "sum", 2)
            source.command("HSET", "hash", "late", "value", 7, "changed")
            later = back_up(old, folder, "later")
            restore(new, earlier)
            restore(new, earlier + later)
            assert target.command("HMGET", "hash", "sum", "late", 7) == [b"42", b"value", b"changed"]
            assert target.command("HDEL", "hash", 8) == 1
            done = gramme("restore", *later, "--into", address(new), "--json")
            assert done.returncode == 1 and json.loads(done.stdout)["missing"][0]["items"] == ["hash"], done
            assert target.command("HLEN", "hash") == 20001 and target.command("HGET", "hash", "sum") == b"42"


class Data:
    """Keys of every kind, written through all nodes: what must be there, and what must not."""

    def __init__(self, cluster, count=120):
        nodes = cluster.nodes
        self.plain = {f"plain:{i}": b"value %d" % i * (i % 50 + 1) for i in range(count)}
        self.living = {f"ttl:{i}": b"t%d" % i for i in range(count // 3)}
        self.deleted = [f"deleted:{i}" for i in range(count // 3)]
        self.short = [f"short:{i}" for i in range(20)]
        self.siblings = {f"siblings:{i}": {b"one %d" % i, b"two %d" % i} for i in range(count // 3)}
        self.replaced = {f"replaced:{i}": b"new %d" % i for i in range(count // 3)}
        self.counted = {f"counted:{i}": b"%d" % (3 * i) for i in range(count // 3)}
        self.expires_at_ms = int(time.time() * 1000) + DAY_MS
        requests = [encode("SET", key, value) for key, value in self.plain.items()]
        requests += [encode("SET", key, value, "PXAT", self.expires_at_ms) for key, value in self.living.items()]
        requests += [encode("SET", key, "x", "PX", "300") for key in self.short]
        requests += [encode("SET", key, "x") for key in self.deleted]
        requests += [encode("SET", key, "old") for key in self.replaced]
        requests += [encode("GRAMME.PUT", key, value) for key, values in self.siblings.items() for value in values]
        requests += [encode("INCRBY", key, number) for number, key in enumerate(self.counted)]
        self.say(nodes[0], requests)
        self.say(nodes[1 % len(nodes)], [encode("SET", key, value) for key, value in self.replaced.items()])
        self.say(nodes[-1], [encode("DEL", key) for key in self.deleted])
        self.say(nodes[-1], [encode("INCRBY", key, 2 * number) for number, key in enumerate(self.counted)])
        time.sleep(0.4)  # until the short ones are over: that is their contract

    @staticmethod
    def say(node, requests):
        for reply in replies(node, requests):
            assert not isinstance(reply, ReplyError), reply

    def check(self, cluster):
        for index, node in enumerate(cluster.nodes):
            self.check_values(node, {**self.plain, **self.replaced, **self.living, **self.counted})
            self.check_siblings(node)
            gone = [*self.deleted, *self.short]
            assert replies(node, [encode("GET", key) for key in gone]) == [None] * len(gone), f"node {index}"
            times = replies(node, [encode("PEXPIRETIME", key) for key in self.living])
            assert times == [self.expires_at_ms] * len(self.living), times[:5]
            assert replies(node, [encode("PTTL", "plain:1")]) == [-1]

    @staticmethod
    def check_values(node, expected):
        found = dict(zip(expected, replies(node, [encode("GET", key) for key in expected])))
        wrong = [key for key in expected if found[key] != expected[key]]
        assert not wrong, f"node {node.index}: {len(wrong)} of {len(expected)}: {wrong[0]} is {found[wrong[0]]}"

    def check_siblings(self, node):
        for key, reply in zip(self.siblings, replies(node, [encode("GRAMME.GET", key) for key in self.siblings])):
            assert set(reply[1:]) == self.siblings[key] and len(reply) == 3, (key, reply)
        for key, reply in zip(self.replaced, replies(node, [encode("GRAMME.GET", key) for key in self.replaced])):
            assert reply[1:] == [self.replaced[key]], (key, reply)


def restore_into(size, replicas=3):
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            data = Data(old)
            paths = back_up(old, folder)
            data.check(old)
        with Cluster(size, settings={**SETTINGS, "replicas": replicas}) as new:
            wait_healthy(new.nodes[0])
            told = restore(new, paths, size - 1)
            assert told["damaged"] == 0 and told["failed"] == 0 and told["verified"] == told["verified_of"] == 100, told
            assert told["left_out"] >= len(data.short), told
            data.check(new)
            again = restore(new, paths)
            assert again["restored"] == told["restored"] and again["values"] == told["values"], (told, again)
            data.check(new)
            wait_healthy(new.nodes[0])
            check_writable(new, data)
            print(told)


def test_collections_of_three_into_two():
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            data = Collections(old.nodes)
            time.sleep(0.2)  # until the short ones are over
            data.check(old)
            paths = back_up(old, folder)
        with Cluster(2, settings={**SETTINGS, "replicas": 2}) as new:
            wait_healthy(new.nodes[0])
            for _ in range(2):
                told = restore(new, paths)
                assert told["damaged"] == 0 and told["failed"] == 0, told
                assert told["verified"] == told["verified_of"] == len(data.keys), told
                data.check(new)
            with new.nodes[1].connect() as connection:
                assert connection.command("RPUSH", "list:2", "last") == 7
                assert connection.command("LRANGE", "list:2", -1, -1) == [b"last"]
                assert connection.command("DEL", "hash:2") == 1 and connection.command("HGETALL", "hash:2") == []


def test_fractions_and_bitmaps_are_restored():
    writes = [["INCRBYFLOAT", "float", 0.25], ["SET", "float", "1e1"], ["INCRBYFLOAT", "float", 0.5],
              ["SETRANGE", "bitmap", 0, "ones"], ["SETBIT", "bitmap", 7, 0]]
    with Folder() as folder, Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster:
        node = cluster.nodes[0]
        wait_healthy(node)
        replies(node, [encode(*words) for words in writes])
        paths = back_up(cluster, folder)
        with Cluster(1, settings={**SETTINGS, "replicas": 1}) as new:
            wait_healthy(new.nodes[0])
            for _ in range(2):  # the first restore merges the keys, and the second rewrites the deleted ones
                assert restore(new, paths)["restored"] == 2
                assert new.nodes[0].ask("MGET", "float", "bitmap") == [b"10.5", b"nnes"]
                new.nodes[0].ask("DEL", "float", "bitmap")


def test_collections_are_there_after_all_nodes_were_killed():
    with Cluster(3, settings=SETTINGS, on_disk=True) as cluster:
        wait_healthy(cluster.nodes[0])
        data = Collections(cluster.nodes)
        time.sleep(0.2)
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready()
        wait_healthy(cluster.nodes[0])
        data.check(cluster)


def check_writable(cluster, data):
    """What was restored is like any other data: it is replaced and deleted, for good, also if it is restored twice."""
    key = next(iter(data.siblings))
    with cluster.nodes[0].connect() as connection:
        context = connection.command("GRAMME.GET", key)[0]
        connection.command("GRAMME.PUT", key, "resolved", "CONTEXT", context)
        assert connection.command("GRAMME.GET", key)[1:] == [b"resolved"]
        assert connection.command("SET", "plain:0", "again") == "OK"
        assert connection.command("GRAMME.GET", "plain:0")[1:] == [b"again"]
        assert connection.command("DEL", "plain:1") == 1 and connection.command("GET", "plain:1") is None


def test_of_three_into_five():
    restore_into(5)


def test_of_three_into_one():
    restore_into(1, replicas=1)


def test_under_load_all_that_was_acknowledged_before_is_there():
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            load = Load(old, 500)
            wait_until(lambda: len(load.history) > 500, "it runs")
            began = time.monotonic()
            paths = back_up(old, folder)
            took_s = time.monotonic() - began
            history = load.stop()
            slowest = max(operation.end - operation.start for operation in history)
        before = [operation for operation in history if operation.end < began and operation.outcome == OK]
        touched = {operation.key for operation in history if operation.name == "DEL"}
        deleted = {operation.key for operation in before if operation.name == "DEL" and operation.reply == 1}
        kept = [operation.key for operation in before if operation.name == "SET" and operation.key not in touched]
        with Cluster(5, settings=SETTINGS) as new:
            wait_healthy(new.nodes[0])
            told = restore(new, paths)
            found = replies(new.nodes[0], [encode("GET", key) for key in kept])
            missing = [key for key, value in zip(kept, found) if value is None or value.decode() != key]
            assert not missing, f"{len(missing)} of {len(kept)}: {missing[:5]}"
            back = [value for value in replies(new.nodes[1], [encode("GET", key) for key in deleted]) if value]
            assert not back, f"{len(back)} of {len(deleted)} deleted keys are back"
        print(f"{len(kept)} keys and {len(deleted)} deletes acknowledged before, backup in {took_s:.2f} s, the slowest "
              f"operation meanwhile {slowest * 1000:.0f} ms; {told}")


def test_a_node_that_was_down_is_no_hole():
    """Two of three backups, and hints that a fourth node keeps: what was acknowledged lies in one of them."""
    with Folder() as folder:
        with Cluster(4, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            old.nodes[3].kill()
            values = {f"key{i}": b"v%d" % i for i in range(400)}
            Data.say(old.nodes[0], [encode("SET", key, value) for key, value in values.items()])
            done = gramme("backup", "--cluster", "--json", address(old), folder + "/all")
            told = json.loads(done.stdout)
            assert done.returncode == 1 and not told["complete"], done
            made = [backup for backup in told["backups"] if backup["made"]]
            assert len(made) == 3 and all(backup["why"] for backup in told["backups"] if not backup["made"]), told
        with Cluster(3, settings=SETTINGS) as new:
            wait_healthy(new.nodes[0])
            restore(new, [backup["path"] for backup in made])
            Data.check_values(new.nodes[2], values)


def test_a_backup_of_a_cache_waits_for_a_returning_node():
    def is_being_polled(node):
        clients = [dict(field.split("=", 1) for field in line.split())
                   for line in node.ask("CLIENT", "LIST").decode().splitlines()]
        return any(client["cmd"] == "info" and int(client["age"]) >= 1 for client in clients)

    with Folder() as folder, Cluster(3, settings={"maxmemory": "10mb", "maxmemory-policy": "allkeys-lru"}) as cluster:
        _, missing, returning = cluster.nodes
        missing.stop()
        returning.stop()
        returning.start()
        wait_until(lambda: has_counted_hints(returning), "the node has started")
        with subprocess.Popen([BINARY, "backup", "--cluster", "--json", address(cluster), folder + "/backup"],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as backup:
            wait_until(lambda: backup.poll() is not None or is_being_polled(returning), "the backup waits")
            assert backup.poll() is None
            missing.start()
            assert len(json.load(backup.stdout)["backups"]) >= 2


def findings(cluster, paths, *flags):
    """Restores; returns the exit code, and what is missing by kind."""
    done = gramme("restore", *paths, "--into", address(cluster), "--json", *flags)
    told = json.loads(done.stdout)
    assert told["complete"] == (not told["missing"]), done
    assert all(finding["message"] in done.stderr for finding in told["missing"]), done
    return done.returncode, {finding["kind"]: finding.get("items") for finding in told["missing"]}


def test_a_restore_names_the_nodes_and_partitions_that_it_lacks():
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as new:
        with Cluster(5, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            Data.say(old.nodes[0], [encode("SET", f"key{i}", "v") for i in range(200)])
            paths = back_up(old, folder)
            with old.nodes[0].connect() as connection:
                assert connection.command("GRAMME.KEYSPACE", "SET", "fast:", "write-quorum", 1) == "OK"
            with_one_writer = back_up(old, folder, "later")
        code, missing = findings(new, [paths[0], paths[0]])
        assert code == 1 and set(missing) == {"nodes", "partitions-without-copy", "partitions-short-of-copies"}, missing
        assert sorted(name.split()[0] for name in missing["nodes"]) == sorted(map(os.path.basename, paths[1:]))
        assert len(missing["partitions-without-copy"]) + len(missing["partitions-short-of-copies"]) == 64
        assert findings(new, paths[:1], "--accept-missing") == (0, missing)
        done = gramme("restore", paths[0], "--into", address(new))
        assert done.returncode == 1 and os.path.basename(paths[4]) in done.stderr and "4 of 5" in done.stderr, done
        code, missing = findings(new, paths[:3])
        assert code == 1 and len(missing["nodes"]) == 2 and "partitions-without-copy" not in missing, missing
        assert findings(new, paths[:4]) == (0, {}), "every write is on two nodes"
        code, missing = findings(new, with_one_writer[:4])
        assert code == 1 and "partitions-short-of-copies" in missing, missing


def test_a_restore_adds_missing_users_and_keyspaces_and_names_those_that_differ():
    changes = [encode("ACL", "SETUSER", "alice", "on", ">secret", "~cart:*", "+get"),
               encode("GRAMME.KEYSPACE", "SET", "cart:", "conflict", "lww"),
               encode("CONFIG", "SET", "maxmemory", "1mb", "maxmemory-policy", "allkeys-lru")]
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as old, Cluster(1, settings={"replicas": 1}) as new:
        for change in changes:
            Data.say(old.nodes[0], [change])
        paths = back_up(old, folder)

        def settings(cluster):
            users, keyspaces = replies(cluster.nodes[0], [encode("ACL", "LIST"), encode("GRAMME.KEYSPACES")])
            return users, keyspaces[1:]

        assert findings(new, paths) == (0, {}) and settings(new) == settings(old)
        Data.say(new.nodes[0], [encode("ACL", "SETUSER", "alice", "+set"),
                                encode("GRAMME.KEYSPACE", "SET", "cart:", "conflict", "siblings")])
        assert findings(new, paths) == (1, {"users": ["alice"], "keyspaces": ["cart:"]})
        assert findings(new, paths, "--settings") == (0, {}) and settings(new) == settings(old)


def test_flushed_keys_that_a_backup_still_holds_are_not_restored():
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as old, Cluster(1, settings={"replicas": 1}) as new:
        Data.say(old.nodes[0], [encode("SET", f"key{i}", "v") for i in range(5000)])
        with old.nodes[0].connect() as connection:
            assert connection.command("FLUSHALL") == "OK" and connection.command("SET", "key0", "later") == "OK"
            connection.command("GRAMME.BACKUP", folder + "/one")
        assert restore(new, [folder + "/one"])["restored"] == 1
        assert replies(new.nodes[0], [encode("MGET", "key0", "key1")]) == [[b"later", None]]


def test_backups_of_older_releases_are_judged_by_their_members():
    """A stopped node's folder is a backup but for its manifest. The archive of 0.1.0 holds only those."""
    with Folder() as folder:
        for release in ("0.1.0", "0.2.0"):
            with tarfile.open(os.path.join(ROOT, "tests", "cluster", "old_data", release + ".tar.xz")) as archive:
                archive.extractall(os.path.join(folder, release))
        with open(folder + "/0.1.0/about.json", encoding="ascii") as file:
            about = json.load(file)
        oldest = [f"{folder}/0.1.0/node-{index}" for index in range(4)]
        for path, node in zip(oldest, about["nodes"]):
            with open(path + "/gramme.backup", "w", encoding="ascii") as file:
                file.write(f"gramme-backup 1\ncluster-id {about['cluster_id']}\nnode-id {node}\nmembers 4\n")
        for paths in (oldest, sorted(entry.path for entry in os.scandir(folder + "/0.2.0/backups"))):
            with Cluster(1, settings={"replicas": 1}) as new:
                code, missing = findings(new, paths[:2])
                assert code == 1 and len(missing["nodes"]) == 2 and missing["partitions-short-of-copies"], missing
                assert findings(new, paths[:3]) == (0, {})


def test_what_a_backup_refuses():
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            connection.command("SET", "a", "b")
            for path in ("relative", "/", "/a/../b", "/a\nb", folder + "/./x", "/" + "x" * 2000):
                error = refused(connection, "GRAMME.BACKUP", path)
                assert error.startswith("ERR the backup folder"), (path, error)
            assert "already exists" in refused(connection, "GRAMME.BACKUP", folder)
            assert "ERR backup failed" in refused(connection, "GRAMME.BACKUP", "/proc/nowhere/backup")
            text = connection.command("GRAMME.BACKUP", folder + "/new/one").decode()
            assert text.startswith("gramme-backup 5\n") and f"cluster-id {cluster.cluster_id}\n" in text, text
            assert f"node-id {node.id}\n" in text and cluster.secret not in text
            with open(folder + "/new/one/gramme.backup", encoding="ascii") as file:
                assert file.read() == text
            assert not [name for name in os.listdir(folder + "/new") if "partial" in name]
            assert "already exists" in refused(connection, "GRAMME.BACKUP", folder + "/new/one")
            assert connection.command("GET", "a") == b"b"
        done = gramme("backup", address(cluster), "relative")
        assert done.returncode == 2, done
        done = gramme("backup", address(cluster), folder + "/new/one")
        assert done.returncode == 1 and "already exists" in done.stderr, done
    with Cluster(1, settings={"replicas": 1, "storage": "memory"}) as cluster, cluster.nodes[0].connect() as connection:
        assert "in memory" in refused(connection, "GRAMME.BACKUP", "/tmp/gramme-nowhere")


def refused(connection, *words):
    connection.send(encode(*words))
    reply = connection.read_reply(errors_raise=False)
    assert isinstance(reply, ReplyError), reply
    return str(reply)


def test_one_that_is_cut_is_not_taken_for_a_backup():
    """The node is killed at some moment of it: what has the name is whole, and what is not has another."""
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        cut = 0
        for number in range(6):
            Data.say(node, [encode("SET", f"key{i}", os.urandom(1000)) for i in range(2000)])
            path = f"{folder}/b{number}"
            connection = node.connect()
            connection.send(encode("GRAMME.BACKUP", path))
            time.sleep(number * 0.01)
            node.kill()
            connection.close()
            if os.path.exists(path):
                assert os.path.exists(path + "/gramme.backup") and os.path.exists(path + "/db/CURRENT")
            cut += any(name.startswith(f"b{number}.partial-") for name in os.listdir(folder))
            node.start()
            cluster.wait_ready()
        print(f"{cut} were cut short, {len([name for name in os.listdir(folder) if 'partial' not in name])} were made")


def test_a_stop_waits_for_a_backup_that_is_being_made():
    other_disk = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None  # no hard links: it is copied
    folder = tempfile.mkdtemp(prefix="gramme-backup-", dir=other_disk)
    try:
        with Cluster(1, settings={"replicas": 1}, on_disk=True) as cluster:
            node = cluster.nodes[0]
            Data.say(node, [encode("SET", f"key{i}", os.urandom(100000)) for i in range(400)])
            with node.connect() as connection:
                connection.send(encode("GRAMME.BACKUP", folder + "/b"))
                wait_until(lambda: "event=backup-begun" in node.log_text(), "it began")
                node.signal(signal.SIGTERM)
                assert connection.read_reply().startswith(b"gramme-backup 5")
            assert node.process.wait(WAIT_SECONDS) == 0, node.log_text()[-1000:]
            assert sorted(os.listdir(folder)) == ["b"] and "clean=yes" in node.log_text()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def test_what_a_restore_refuses():
    with Folder() as folder, Cluster(1, settings={"replicas": 1}) as old, Cluster(1, settings={"replicas": 1}) as new:
        with old.nodes[0].connect() as connection:
            connection.command("SET", "a", "b")
            context = connection.command("GRAMME.GET", "a")[0]
        (path,) = back_up(old, folder)
        done = gramme("restore", path, "--into", address(old))
        assert done.returncode == 0 and "1 already existed" in done.stdout, done
        assert gramme("restore", folder, "--into", address(new)).returncode == 1
        assert gramme("restore", path).returncode == 2
        shutil.copytree(path, path + "-cut")
        os.remove(path + "-cut/gramme.backup")
        done = gramme("restore", path + "-cut", "--into", address(new))
        assert done.returncode == 1 and "is not a backup" in done.stderr, done
        with new.nodes[0].connect() as connection:
            (other,) = back_up(new, folder, "other")
            done = gramme("restore", path, other, "--into", address(new))
            assert done.returncode == 1 and "from a different cluster" in done.stderr, done
            for garbage in (b"", b"x", os.urandom(100)):
                assert refused(connection, "GRAMME.RESTORE", "k", garbage).startswith("ERR the payload is not a valid")
            assert connection.command("FLUSHALL") == "OK"
            done = gramme("restore", path, "--into", address(new))
            assert done.returncode == 0 and connection.command("GET", "a") == b"b", done
        with Cluster(1, settings={"replicas": 1}) as third, third.nodes[0].connect() as connection:
            assert gramme("restore", path, "--into", address(third)).returncode == 0
            assert connection.command("GET", "a") == b"b"
            assert "invalid context" in refused(connection, "GRAMME.PUT", "a", "c", "CONTEXT", context)
        assert gramme("restore", path, "--into", "127.0.0.1:1").returncode == 4


def test_a_damaged_record_is_made_up_for_by_the_other_backups():
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            Data.say(old.nodes[0], [encode("SET", f"key{i}", f"value {i}") for i in range(50)])
            wait_until(lambda: all(copy["values"] for copies in old.nodes[0].explain([f"key{i}" for i in range(50)])
                                   for copy in copies), "every replica has every key")
            paths = back_up(old, folder)
        tool = folder + "/edit_store"
        subprocess.run(["cc", "-O1", "-o", tool, os.path.join(ROOT, "tests", "cluster", "support", "edit_store.c"), "-lrocksdb"],
                       check=True)
        subprocess.run([tool, paths[0] + "/db", "flip", "key7", "flip", "key8"], check=True, capture_output=True)
        with Cluster(1, settings={"replicas": 1}) as new:
            told = restore(new, paths)
            assert told["damaged"] == 2 and told["restored"] == 50, told
            Data.check_values(new.nodes[0], {f"key{i}": b"value %d" % i for i in range(50)})
            subprocess.run([tool, paths[1] + "/db", "flip", "key7", "flip", "key8"], check=True, capture_output=True)
            subprocess.run([tool, paths[2] + "/db", "flip", "key7"], check=True, capture_output=True)
            assert findings(new, paths) == (1, {"keys-without-copy": ["key7"], "keys-short-of-copies": ["key8"]})


def tables(path):
    folder = os.path.join(path, "db")
    return sorted((os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(".sst")),
                  key=os.path.getsize)


def test_damaged_backups_are_made_up_for_by_an_intact_one():
    """One has a block that cannot be read, one not even a table that can be opened."""
    with Folder() as folder:
        values = {f"key{i}": b"value %d " % i * 10 for i in range(10000)}
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            Data.say(old.nodes[0], [encode("SET", key, value) for key, value in values.items()])
            wait_healthy(old.nodes[0])
            paths = back_up(old, folder)
        with open(tables_of_keys(paths[0])[-1], "r+b") as file:
            file.seek(os.path.getsize(file.name) // 2)
            file.write(b"damaged!")
        os.truncate(tables_of_keys(paths[1])[-1], 1000)
        with Cluster(1, settings={"replicas": 1}) as new:
            done = gramme("restore", *paths, "--into", address(new), "--json")
            told = json.loads(done.stdout)
            assert done.returncode == 1 and not told["complete"] and told["restored"] == len(values), done
            assert paths[0] in done.stderr and paths[1] in done.stderr and paths[2] not in done.stderr, done.stderr
            Data.check_values(new.nodes[0], values)
        with Cluster(1, settings={"replicas": 1}) as new:
            done = gramme("restore", paths[0], "--into", address(new), "--json")
            told = json.loads(done.stdout)
            assert done.returncode == 1 and len(values) - 200 < told["restored"] < len(values), done
            done = gramme("restore", paths[1], "--into", address(new), "--json")
            assert done.returncode == 1 and "cannot be read" in done.stderr and not done.stdout, done
            (manifest,) = glob.glob(paths[2] + "/db/MANIFEST-*")
            os.truncate(manifest, os.path.getsize(manifest) - 1)
            assert "damaged-folder" in findings(new, paths[2:])[1]


def test_large_values_and_many_siblings_come_along():
    """More than goes into one argument: its values are sent one by one."""
    with Folder() as folder:
        with Cluster(1, settings={"replicas": 1}) as old:
            large = [bytes([i]) * (7 << 20) for i in range(3)]
            with old.nodes[0].connect(60) as connection:
                for value in large:
                    connection.command("GRAMME.PUT", "large", value)
                connection.command("SET", "largest", b"x" * (16 << 20))
                connection.command("SET", "empty", "")
                connection.command("SET", b"\0binary\xff", b"\0\xff")
            paths = back_up(old, folder)
        with Cluster(3, settings=SETTINGS) as new, new.nodes[1].connect(60) as connection:
            wait_healthy(new.nodes[0])
            told = restore(new, paths)
            assert told["values"] == 6, told
            assert sorted(connection.command("GRAMME.GET", "large")[1:]) == large
            assert connection.command("GET", "largest") == b"x" * (16 << 20)
            assert connection.command("GET", "empty") == b"" and connection.command("GET", b"\0binary\xff") == b"\0\xff"


def test_a_node_killed_in_mid_restore_and_one_cut_short_run_again():
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            values = {f"key{i}": b"v%d" % i * 20 for i in range(20000)}
            Data.say(old.nodes[0], [encode("SET", key, value) for key, value in values.items()])
            paths = back_up(old, folder)
        with Cluster(5, settings=SETTINGS) as new:
            wait_healthy(new.nodes[0])
            words = [BINARY, "restore", *paths, "--into", address(new), "--json"]

            def commands():
                return int(new.nodes[0].info("stats")["total_commands_processed"])

            with subprocess.Popen(words, stdout=subprocess.DEVNULL) as cut:
                wait_until(lambda: commands() > 1000, "the first restore has begun")
                cut.kill()
            before = commands()
            running = subprocess.Popen(words, stdout=subprocess.PIPE, text=True)
            wait_until(lambda: commands() > before + 1000, "the restore is at it")
            new.nodes[0].kill()  # the one that it speaks to
            output, _ = running.communicate(timeout=120)
            told = json.loads(output)
            assert running.returncode == 0 and told["restored"] == len(values), told
            Data.check_values(new.nodes[1], values)
            print(told)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
