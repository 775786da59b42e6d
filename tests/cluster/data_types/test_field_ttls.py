"""The TTLs of hash fields, on three nodes with two shards each."""

import sys
import time

from backup.test_backup import Folder
from backup.test_collected_backups import PATIENT, collect, restore, run
from harness import ReplyError, run_tests_on, wait_until
from support.links import LinkedCluster
from workloads.rolling import wait_healthy

FAR_MS = 4_000_000_000_000


def fields(*names):
    return ["FIELDS", len(names), *names]


def say(node, *words):
    return run(node, [words])[0]


def expire(node, key, *names):
    """Unlike a TTL of 0, this leaves the fields stored."""
    assert say(node, "HPEXPIRE", key, 1, *fields(*names)) == [1] * len(names)
    wait_until(lambda: say(node, "HEXISTS", key, names[-1]) == 0, "the fields have expired")


def contents(node, key, database=0):
    names = sorted(run(node, [["SELECT", database], ["HKEYS", key]])[1])
    _, values, times = run(node, [["SELECT", database], ["HMGET", key, *names], ["HPEXPIRETIME", key, *fields(*names)]])
    return {name.decode(): (value and value.decode(), at_ms) for name, value, at_ms in zip(names, values, times)}


def fill(node, key, count, value="v"):
    """A third of the fields have expired, a third expire later, and a third never do. Returns the contents."""
    names = [f"f{index}" for index in range(count)]
    run(node, [["HSET", key, *[word for name in names for word in (name, value)]], ["HINCRBY", key, "sum", 5],
               ["HPEXPIREAT", key, FAR_MS, *fields("sum", *names[1::3])]])
    expire(node, key, *names[::3])
    return {"sum": ("5", FAR_MS), **dict.fromkeys(names[1::3], (value, FAR_MS)),
            **dict.fromkeys(names[2::3], (value, -1))}


def test_replies(cluster):
    script = [
        ("HSETEX h PXAT 4000000000001 FIELDS 2 a 1 b 2", 1), ("hsetex h fnx fields 2 a 9 c 9", 0),
        ("HSETEX h FXX FIELDS 2 a 9 c 9", 0), ("HSET h c 3", 1),
        ("HEXPIRETIME h FIELDS 3 a c x", [4000000001, -1, -2]), ("HEXPIRE h 9000 XX FIELDS 2 c x", [0, -2]),
        ("HEXPIRE h 9000 GT FIELDS 2 a c", [0, 0]), ("HEXPIRE h 9000 NX FIELDS 3 a c c", [0, 1, 0]),
        ("HEXPIREAT h 4000000000 LT FIELDS 2 a c", [1, 0]), ("HPERSIST h FIELDS 3 c c x", [1, -1, -2]),
        ("HINCRBY h a 1", 2), ("HINCRBYFLOAT h a 1e19", b"10000000000000000002"), ("HSETEX h KEEPTTL FIELDS 1 a 7", 1),
        ("HSET h b 5", 0), ("HPEXPIRETIME h FIELDS 2 a b", [FAR_MS, -1]), ("TTL h", -1),
        ("OBJECT ENCODING h", b"listpackex"), ("HGETEX h PERSIST FIELDS 2 a x", [b"7", None]),
        ("HTTL h FIELDS 1 a", [-1]), ("HGETDEL h FIELDS 2 a a", [b"7", None]), ("HEXPIRE h 0 FIELDS 1 b", [2]),
        ("HSCAN h 0 NOVALUES", [b"0", [b"c"]]), ("HGETEX h EXAT 1 FIELDS 1 c", [b"3"]), ("EXISTS h", 0),
        ("HSETEX h XX FIELDS 1 a 1", 0), ("HSETEX h NX FXX FIELDS 1 a 1", 0), ("HSETEX h nx FIELDS 1 a 1", 1),
        ("HSETEX h NX FIELDS 1 b 1", 0), ("HSETEX h XX FNX EX 9000 FIELDS 1 b 1", 1), ("HDEL h a b", 2),
        ("HSETEX h NX XX FIELDS 1 a 1", "ERR syntax error"),
        ("HEXPIRE h -1 FIELDS 1 a", "ERR invalid expire time, must be >= 0"),
        ("HPEXPIREAT h 70368744177664 FIELDS 1 a", "ERR invalid expire time in 'hpexpireat' command"),
        ("HSETEX h FIELDS 2 a 1", "ERR wrong number of arguments"), ("HGETEX h x 1 a", "ERR unknown argument: x"),
    ]
    with cluster.nodes[0].connect() as client:
        for prefix in [], ["EVAL", "return redis.pcall(unpack(ARGV))", 1, "h"]:
            for line, expected in script:
                try:
                    reply = client.command(*prefix, *line.split())
                except ReplyError as error:
                    reply = str(error)
                assert reply == expected, (line, reply)


def test_reads_and_copies_leave_out_expired_fields(cluster):
    node = cluster.nodes[1]
    for count in 6, 7000:
        key = f"hash{count}"
        live = fill(cluster.nodes[0], key, count)
        assert contents(node, key) == live
        reads = [["HLEN", key], ["HSTRLEN", key, "f0"], ["HTTL", key, *fields("f0")], ["HDEL", key, "f0"]]
        assert run(node, [["MULTI"], ["GET", "other"], *reads, ["EXEC"]])[-1] == [None, len(live), 0, [-2], 0]
        assert say(node, "GRAMME.HGET", key, "f0") is None
        assert {name.decode() for name in say(node, "HRANDFIELD", key, -300)} <= live.keys()
        cursor, scanned = 0, []
        while cursor != b"0":
            cursor, names = say(node, "HSCAN", key, cursor, "COUNT", 500, "NOVALUES")
            scanned += [name.decode() for name in names]
        assert sorted(scanned) == sorted(live)
        run(node, [["RESTORE", "restored", 0, say(node, "DUMP", key), "REPLACE"], ["COPY", key, "copy", "REPLACE"],
                   ["RENAME", "copy", key], ["MOVE", key, 2]])
        assert contents(node, "restored") == contents(node, key, 2) == live


def test_a_hash_ends_with_its_last_field(cluster):
    node = cluster.nodes[0]
    writes = {"HINCRBY ended a 1": 1, "HSETNX ended a 1": 1, "SADD ended a": 1, "INCR ended": 1, "SETNX ended 1": 1,
              "HSETEX ended NX FIELDS 1 a 1": 1}
    for line, reply in writes.items():
        run(node, [["DEL", "ended"], ["HSET", "ended", "a", 40, "b", 2], ["EXPIRE", "ended", 9000]])
        expire(node, "ended", "a", "b")
        assert not any(say(each, "KEYS", "ended") for each in cluster.nodes)
        reads = [["EXISTS", "ended"], ["TYPE", "ended"], ["TTL", "ended"], ["DEL", "ended"]]
        assert run(node, [*reads, line.split(), ["TTL", "ended"]]) == [0, "none", -2, 0, reply, -1], line
    run(node, [["SELECT", 5], ["HSETEX", "goes", "PX", 1, "FIELDS", 1, "a", 1]])
    wait_until(lambda: not any(run(each, [["SELECT", 5], ["DBSIZE"]])[1] for each in cluster.nodes),
               "DBSIZE leaves out the hash")


def test_a_backup_keeps_the_ttls(cluster):
    node = cluster.nodes[0]
    say(node, "FLUSHALL")
    wanted = {"small": fill(node, "small", 6), "large": fill(node, "large", 900, "x" * 1000)}
    with Folder() as folder, LinkedCluster(1, settings={**PATIENT, "replicas": 1}) as new:
        wait_healthy(node)
        collect(cluster, folder)
        say(node, "DEL", *wanted)
        for target in cluster, new:
            restore(target, folder)
            assert {key: contents(target.nodes[0], key) for key in wanted} == wanted


def test_ttls_merge_after_a_network_partition(cluster):
    left, right = cluster.nodes[0], cluster.nodes[2]
    say(left, "GRAMME.KEYSPACE", "SET", "split", "read-quorum", 1, "write-quorum", 1)
    names = ["deleted", "set", "incremented", "extended"]
    say(left, "HSET", "split", *[word for name in names for word in (name, 1)])
    wait_until(lambda: [copy.get("elements") for copy in left.explain(["split"])[0] if copy["role"] == b"owner"] ==
               [len(names)] * 3, "all replicas have the hash")
    wait_healthy(left)
    cluster.links.cut([0, 1], [2])
    wait_until(lambda: [node.info("cluster")["gramme_members_reachable"] for node in cluster.nodes] == list("221"),
               "both sides know of the network partition")
    run(right, [["HDEL", "split", "deleted"], ["HSET", "split", "set", 2], ["HINCRBY", "split", "incremented", 2]])
    expire(right, "split", "extended")
    time.sleep(0.01)
    assert say(left, "HPEXPIREAT", "split", FAR_MS, *fields(*names)) == [1] * 4
    cluster.links.heal()
    merged = {"set": ("2", -1), "incremented": ("3", FAR_MS), "extended": ("1", FAR_MS)}
    wait_healthy(left)
    wait_until(lambda: all(contents(node, "split") == merged for node in cluster.nodes), "the sides have merged")


if __name__ == "__main__":
    SHARED = LinkedCluster(3, settings={**PATIENT, "shards": 2})
    wait_healthy(SHARED.nodes[0])
    sys.exit(run_tests_on(SHARED, globals()))
