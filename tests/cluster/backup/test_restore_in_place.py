"""Restores into the running cluster that the backup came from."""

import re
import subprocess
import sys
import tarfile
import time

from backup.test_backup import DAY_MS, Folder, address, refused
from backup.test_collected_backups import ALONE, PATIENT, collect, kinds, restore, run
from harness import BINARY, ROOT, Cluster, run_tests, wait_until
from operations.test_emergency_procedures import insist
from workloads.rolling import wait_healthy

READS = {"string": lambda key: ["GET", key], "hash": lambda key: ["HGETALL", key], "set": lambda key: ["SMEMBERS", key],
         "zset": lambda key: ["ZRANGE", key, 0, -1, "WITHSCORES"], "list": lambda key: ["LRANGE", key, 0, -1],
         "stream": lambda key: ["XRANGE", key, "-", "+"]}


def collections(prefix, count, padding):
    names = [f"{index}{padding}" for index in range(count)]
    hashed, scored, stream = prefix + "hash", prefix + "zset", prefix + "stream"
    return [["HSET", hashed, *[word for name in names for word in (name, "v")]], ["HINCRBY", hashed, "sum", 5],
            ["SADD", prefix + "set", *names], ["SREM", prefix + "set", names[0]], ["RPUSH", prefix + "list", *names],
            ["ZADD", scored, *[word for pair in enumerate(names) for word in pair]], ["ZINCRBY", scored, 0.5, names[1]],
            *[["XADD", stream, f"{index + 1}-1", "field", name] for index, name in enumerate(names)],
            ["XGROUP", "CREATE", stream, "workers", 0], ["XDEL", stream, f"{count}-1"],
            ["XREADGROUP", "GROUP", "workers", "ada", "COUNT", 3, "STREAMS", stream, ">"],
            ["XACK", stream, "workers", "2-1"]]


def describe(node, database):
    """Everything that clients can see of each key."""
    found = {}
    with node.connect(120) as client:
        client.command("SELECT", database)
        for key in insist(node, ("SELECT", database), ("KEYS", "*"))[1]:
            kind = client.command("TYPE", key)
            value = client.command(*READS[kind](key))
            value = dict(zip(value[::2], value[1::2])) if kind == "hash" else set(value) if kind == "set" else value
            found[key] = [kind, value, client.command("PEXPIRETIME", key)]
            if kind == "string":
                found[key].append(set(client.command("GRAMME.GET", key)[1:]))
            elif kind == "stream":
                groups = client.command("XINFO", "GROUPS", key)
                found[key] += [client.command("XINFO", "STREAM", key), groups,
                               [client.command("XPENDING", key, group[1]) for group in groups]]
    return found


def expect(node, databases):
    for database, expected in databases.items():
        found = describe(node, database)
        wrong = [key for key in found.keys() | expected.keys() if found.get(key) != expected.get(key)]
        assert not wrong, (database, wrong, str(found.get(wrong[0]))[-600:], str(expected.get(wrong[0]))[-600:])


def test_every_type_comes_back_after_a_flush_a_delete_and_an_overwrite():
    later_ms = int(time.time() * 1000) + DAY_MS
    with Folder() as folder, Cluster(1, settings={**ALONE, "shards": 2}) as cluster:
        node = cluster.nodes[0]
        run(node, [*collections("small:", 6, ""), ["PEXPIREAT", "small:hash", later_ms],
                   ["XADD", "emptied", "7-7", "a", "b"], ["XTRIM", "emptied", "MAXLEN", 0], ["SET", b"\0\xff", ""],
                   ["SET", "ttl", "v", "PXAT", later_ms], ["INCRBY", "counter", 40], ["PFADD", "log", 1, 2],
                   *[["GRAMME.PUT", "siblings", value] for value in "bca"], ["SET", "gone", 1], ["DEL", "gone"],
                   *[["GRAMME.PUT", "large siblings", value * (9 << 20)] for value in (b"b", b"a")],
                   ["SELECT", 3], ["SET", "counter", "of 3"], *collections("large:", 600, "x" * 1000),
                   ["PEXPIREAT", "large:list", later_ms]])
        before = {database: describe(node, database) for database in (0, 3)}
        count = len(before[0]) + len(before[3])
        collect(cluster, folder)
        for mistake in [["FLUSHALL"]], [["DEL", *before[0]], ["SELECT", 3], ["DEL", *before[3]]]:
            run(node, mistake)
            assert restore(cluster, folder)["restored"] == count
            expect(node, before)
        assert restore(cluster, folder)["kept"] == count
        changes = [["INCR", "counter"], ["RPUSH", "small:list", "x"], ["SET", "siblings", "x"], ["PERSIST", "ttl"],
                   ["SELECT", 3], ["SET", "large:set", "x"], ["HINCRBY", "large:hash", "sum", 1],
                   ["LPOP", "large:list"]]
        assert run(node, changes)[:7] == [41, 7, "OK", 1, "OK", "OK", 6]
        assert restore(cluster, folder, "--replace")["restored"] == count
        expect(node, before)
        run(node, [["FLUSHALL"]])
        expect(node, {0: {}, 3: {}})
        restore(cluster, folder, "--prefix", "count", "--database", 3)
        restore(cluster, folder, "--prefix", "small:")
        expect(node, {0: {key: value for key, value in before[0].items() if key.startswith(b"small:")},
                      3: {b"counter": before[3][b"counter"]}})
        assert kinds(restore(cluster, folder, "--prefix", "smal:", code=1)["missing"]) == {"no-keys"}


def test_replace_brings_back_keys_whose_tombstones_were_purged():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        run(node, [*collections("", 6, ""), ["SET", "string", 1], ["INCRBY", "counter", 40]])
        before = describe(node, 0)
        collect(cluster, folder)
        run(node, [["DEL", *before]])
        wait_until(lambda: int(node.info()["gramme_tombstones_reaped"]) >= len(before), "all are purged")
        assert restore(cluster, folder, "--replace")["restored"] == len(before)
        expect(node, {0: before})


def test_a_backup_of_0_2_0_gives_the_same_keys_after_a_flush_as_in_a_new_cluster():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        with tarfile.open(ROOT + "/tests/cluster/old_data/0.2.0-histories.tar.xz") as archive:
            archive.extractall(folder)
        restore(cluster, folder + "/backups")
        merged = describe(cluster.nodes[0], 0)
        run(cluster.nodes[0], [["FLUSHALL"]])
        assert restore(cluster, folder + "/backups")["restored"] >= len(merged) > 0
        expect(cluster.nodes[0], {0: merged})


def test_writes_before_and_during_a_restore_are_kept():
    keys = [f"key{i}" for i in range(3000)]
    with Folder() as folder, Cluster(3, settings=PATIENT) as cluster:
        node = cluster.nodes[0]
        run(node, [["SET", key, "old"] for key in keys] + [["SADD", "set", "old"], ["SET", "was a string", "old"]])
        wait_healthy(node)
        collect(cluster, folder)
        run(node, [["FLUSHALL"]])
        run(node, [["SADD", "set", "new"], ["SADD", "was a string", "new"]])
        written = 0
        with subprocess.Popen([BINARY, "restore", folder, "--into", address(cluster)]) as running:
            wait_until(lambda: "cmdstat_gramme.restore" in node.info("commandstats"), "the restore has begun")
            while running.poll() is None and written < 2000:
                run(cluster.nodes[written % 3], [["SET", key, "new"] for key in keys[written:written + 100]])
                written += 100
        assert running.returncode == 1, "the set lacks its old member"
        wait_healthy(node)
        assert run(node, [["GET", key] for key in keys]) == [b"new"] * written + [b"old"] * (len(keys) - written)
        assert run(node, [["SMEMBERS", "set"], ["SMEMBERS", "was a string"]]) == [[b"new"], [b"new"]]


def test_an_interrupted_restore_leaves_no_half_of_a_key_and_the_next_cleans_up():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        run(node, [["RPUSH", "list", *["x" * 100] * 4999], ["RPUSH", "list", "x" * ((16 << 20) - 100)]])
        collect(cluster, folder)
        run(node, [["DEL", "list"]])
        with subprocess.Popen([BINARY, "restore", folder, "--into", address(cluster)]) as running:
            wait_until(lambda: run(node, [["KEYS", "list*"]])[0], "the restore has begun")
            running.kill()
        assert run(node, [["LLEN", "list"]])[0] in (0, 5000)
        restore(cluster, folder)
        assert run(node, [["KEYS", "*"], ["LLEN", "list"]]) == [[b"list"], 5000]


def test_users_and_keyspaces_come_back_only_on_request():
    def settings():
        users, keyspaces = run(node, [["ACL", "LIST"], ["GRAMME.KEYSPACES"]])
        return users, keyspaces[1:]

    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        run(node, [["ACL", "SETUSER", "ada", "on", ">secret", "~cart:*", "+get"],
                   ["GRAMME.KEYSPACE", "SET", "a cache:", "maxmemory", "9mb", "maxmemory-policy", "allkeys-lru"],
                   ["SET", "a cache:1", "v"]])
        before = settings()
        collect(cluster, folder)
        run(node, [["FLUSHALL"]])
        assert restore(cluster, folder)["notes"] == [] and run(node, [["GET", "a cache:1"]]) == [b"v"]
        run(node, [["ACL", "DELUSER", "ada"], ["GRAMME.KEYSPACE", "DEL", "a cache:"]])
        changed = settings()
        assert kinds(restore(cluster, folder)["notes"]) == {"users", "keyspaces", "budgets"} and settings() == changed
        assert restore(cluster, folder, "--settings")["notes"] == [] and settings() == before


def test_a_user_who_may_not_poll_skips_only_the_wait_for_earlier_writes():
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        run(old.nodes[0], [["SET", "string", "v"], ["HSET", "hash", "f", "v"]])
        collect(old, folder)
        node = new.nodes[0]
        restore(new, folder)
        run(node, [["DEL", "string", "hash"], ["ACL", "SETUSER", "default", "-gramme.snapshot"]])
        assert "unchecked-writes" in kinds(restore(new, folder)["notes"])
        assert run(node, [["GET", "string"], ["HGET", "hash", "f"]]) == [b"v", b"v"]


def test_the_log_names_the_client_of_each_flush():
    with Cluster(2, settings={"replicas": 2}) as cluster, cluster.nodes[0].connect_to_stay() as client:
        node = cluster.nodes[0]
        run(node, [["ACL", "SETUSER", "ada", "on", "nopass", "~*", "+@all"]])
        cluster.kill(cluster.nodes[1])
        for command in ["AUTH", "ada", "x"], ["CLIENT", "SETNAME", 'job"7'], ["SELECT", 12], ["MULTI"], ["FLUSHDB"]:
            client.command(*command)
        client.send(b"EXEC\r\n")
        client.read_reply(errors_raise=False)
        refused(client, "FLUSHALL")
        who = f'user="ada" client="127.0.0.1:{client.socket.getsockname()[1]}" name="job\\"7"'
        assert re.findall("event=flush-requested (.*)", node.log_text()) == [
            "command=FLUSHDB database=12 " + who, "command=FLUSHALL database=all " + who]
        assert "event=flush-failed database=all" in node.log_text()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
