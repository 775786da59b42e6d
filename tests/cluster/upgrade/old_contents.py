"""What write_old_data.py stores with a release, and how the tests check it. The archives are frozen, so a change of
what is written here needs a condition on the release."""

import contextlib
import json
import os
import tarfile
import time

from harness import PATIENT, ROOT, Cluster, ReplyError, encode, replies, wait_until
from support.dynamodb_client import Client, canonical, index, item
from upgrade.test_old_data import FOLDER, SETTINGS, YEAR_2100_MS, Collections, Data, say, unpack_nodes

BACKUPS_FOLDER = os.path.join(ROOT, "tests", "cluster", "old_backups")
LINEARIZABLE_PREFIX = "lin:"
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
LIBRARY = "#!lua name=old\nredis.register_function('length', function(keys) return redis.call('LLEN', keys[1]) end)"
FIRST_RELEASE_WITH = {"collections": (0, 3), "collected backups": (0, 3), "linearizable keys": (0, 4), "tables": (0, 4),
                      "recovery": (0, 5), "commits in one step": (0, 5), "global tables": (0, 6), "archives": (0, 6),
                      "rewinds": (0, 5)}


def has(release, feature):
    return tuple(map(int, release.split(".")[:2])) >= FIRST_RELEASE_WITH[feature]


def prefixes(release):
    return ["", LINEARIZABLE_PREFIX] if has(release, "linearizable keys") else [""]


def expect(node, pairs):
    """Each pair is a command and its reply."""
    found = replies(node, [encode(*words) for words, _ in pairs])
    wrong = [(words, wanted, reply) for (words, wanted), reply in zip(pairs, found) if reply != wanted]
    assert not wrong, (f"node {node.index}", len(wrong), wrong[:3])


def new_cluster(release, nodes, regions=(), **options):
    """A cluster that is not started yet. Its nodes are divided evenly among the regions, and replicate all keys."""
    settings = {**SETTINGS, **{f"region {name}": nodes // len(regions) for name in regions}}
    if release == "0.1.0":
        settings["http-port"] = None
    cluster = Cluster(nodes, start=False, settings=settings, timeouts=PATIENT, dynamodb=has(release, "tables"),
                      **options)
    for node in cluster.nodes if regions else ():
        node.zone = f"{regions[node.index * len(regions) // nodes]}/{node.zone}"
    for node in cluster.nodes:
        cluster.write_config(node, {})
    return cluster


@contextlib.contextmanager
def unpacked_cluster(name):
    """Yields the stopped cluster and the archive's facts. The clocks show a minute after the archive was made, because
    the streams of tables keep their records only for a day."""
    with tarfile.open(os.path.join(FOLDER, name)) as archive:
        about, facts = (json.load(archive.extractfile(each)) for each in ("about.json", "facts.json"))
        offset_ms = facts["time_ms"] + 60_000 - int(time.time() * 1000)
        count = len(about["nodes"])
        with new_cluster(facts["release"], count, facts["regions"], clock_offsets_ms=[offset_ms] * count) as cluster:
            unpack_nodes(archive, cluster)
            yield cluster, facts


def logged_errors(cluster):
    return [line for node in cluster.nodes for line in node.log_text().splitlines() if "level=error" in line]


class Trees(Collections):
    """Each is a tree of many nodes."""
    COUNT = 100
    MORE = 150


class SmallKeys:
    """A small key of each type."""

    @staticmethod
    def write(node, prefix):
        commands = [
            ("SET", "text", "value", "PXAT", YEAR_2100_MS), ("INCRBY", "number", 41), ("INCRBYFLOAT", "real", 1.5),
            ("SETBIT", "bits", 100, 1), ("PFADD", "visitors", "a", "b", "c"),
            ("GEOADD", "places", 13.4, 52.5, "berlin"),
            ("HSET", "session", "user", "ann", "token", "x", "gone", 1), ("HDEL", "session", "gone"),
            ("HINCRBY", "session", "hits", 7), ("HPEXPIREAT", "session", YEAR_2100_MS, "FIELDS", 1, "token"),
            ("SADD", "cart", "tea", "milk"), ("SREM", "cart", "milk"), ("PEXPIREAT", "cart", YEAR_2100_MS),
            ("ZADD", "scores", 1, "ann", 2, "bob"), ("ZINCRBY", "scores", 2.5, "ann"),
            ("RPUSH", "queue", "a", "b", "d"), ("LPOP", "queue"), ("LINSERT", "queue", "BEFORE", "d", "c"),
            *(("XADD", "jobs", f"{number}-1", "job", number) for number in range(1, 5)), ("XDEL", "jobs", "4-1")]
        jobs = prefix + "jobs"
        say(node, [encode(name, prefix + key, *words) for name, key, *words in commands])
        say(node, [encode("XGROUP", "CREATE", jobs, "workers", 0),
                   encode("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 2, "STREAMS", jobs, ">"),
                   encode("XACK", jobs, "workers", "1-1")])

    @staticmethod
    def check(node, prefix):
        pairs = [
            (("GET", "text"), b"value"), (("PEXPIRETIME", "text"), YEAR_2100_MS), (("GET", "number"), b"41"),
            (("GET", "real"), b"1.5"), (("BITPOS", "bits", 1), 100), (("PFCOUNT", "visitors"), 3),
            (("GEOSEARCH", "places", "FROMLONLAT", 13.4, 52.5, "BYRADIUS", 1, "m"), [b"berlin"]),
            (("HMGET", "session", "user", "token", "gone", "hits"), [b"ann", b"x", None, b"7"]),
            (("HPEXPIRETIME", "session", "FIELDS", 2, "user", "token"), [-1, YEAR_2100_MS]),
            (("SMEMBERS", "cart"), [b"tea"]), (("PEXPIRETIME", "cart"), YEAR_2100_MS),
            (("ZRANGE", "scores", 0, -1, "WITHSCORES"), [b"bob", b"2", b"ann", b"3.5"]),
            (("LRANGE", "queue", 0, -1), [b"b", b"c", b"d"]), (("XLEN", "jobs"), 3),
            (("XPENDING", "jobs", "workers"), [1, b"2-1", b"2-1", [[b"ann", b"1"]]])]
        expect(node, [((name, prefix + key, *words), reply) for (name, key, *words), reply in pairs])

    @staticmethod
    def grow(node, prefix):
        jobs = prefix + "jobs"
        expect(node, [(("INCR", prefix + "number"), 42), (("HINCRBY", prefix + "session", "hits", 1), 8),
                      (("LPOP", prefix + "queue"), b"b"), (("XADD", jobs, "4-*", "job", 5), b"4-2"),
                      (("XREADGROUP", "GROUP", "workers", "bob", "COUNT", 1, "STREAMS", jobs, ">"),
                       [[jobs.encode(), [[b"3-1", [b"job", b"3"]]]]])])


class SharedState:
    """A user, keyspaces, a function and another database."""

    @staticmethod
    def write(node, release):
        node.ask("ACL", "SETUSER", "reader", "on", ">secret", "~text", "+@read")
        node.ask("GRAMME.KEYSPACE", "SET", "strict:", "write-quorum", 1, "durability", "sync")
        if has(release, "linearizable keys"):
            node.ask("GRAMME.KEYSPACE", "SET", LINEARIZABLE_PREFIX, "consistency", "linearizable")
        node.ask("FUNCTION", "LOAD", LIBRARY)
        say(node, [encode("SELECT", 3), encode("SET", "text", "in database 3")])

    @staticmethod
    def check(node, release):
        expect(node, [(("FCALL", "length", 1, "queue"), 3), (("SELECT", 3), "OK"), (("GET", "text"), b"in database 3")])
        login, allowed, denied = replies(node, [encode("AUTH", "reader", "secret"), encode("GET", "text"),
                                                encode("GET", "number")])
        assert (login, allowed) == ("OK", b"value") and isinstance(denied, ReplyError), (login, allowed, denied)
        keyspaces = str(node.ask("GRAMME.KEYSPACES"))
        assert "strict:" in keyspaces and ("linearizable" in keyspaces) == has(release, "linearizable keys"), keyspaces


class Orders:
    """A table with both kinds of index, a stream and a TTL. Since 0.5.0 it has a split, a history and a backup."""
    FIRST = [item(customer=f"customer{number % 8}", number=number, total=number % 5, expires=YEAR_2100_MS // 1000,
                  lines=[{"gift": number % 2 == 0, "note": None}], tags={"a", "b"}) | {"code": {"B": "AAEC"}}
             for number in range(24)]
    ADDED = item(customer="customer0", number=100, total=9)
    ITEMS = canonical([*FIRST[1:], ADDED])

    @classmethod
    def write(cls, client, release):
        client.create("orders", ["customer", "number"], {"customer": "S", "number": "N", "total": "N"}, buckets=2,
                      GlobalSecondaryIndexes=[index("by_total", "total")], StreamSpecification=STREAM,
                      LocalSecondaryIndexes=[index("by_customer", "customer", "total")])
        client.UpdateTimeToLive(TableName="orders",
                                TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"})
        client.put_all("orders", cls.FIRST)
        if has(release, "recovery"):
            client.grow("orders")
            client.tag("orders", {"gramme:split-bytes": "100000000"})
            client.await_active("orders")
            client.UpdateContinuousBackups(TableName="orders",
                                           PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
            client.CreateBackup(TableName="orders", BackupName="first")
            wait_until(lambda: client.ListBackups()["BackupSummaries"][0]["BackupStatus"] == "AVAILABLE", "a backup")
        client.DeleteItem(TableName="orders", Key=item(customer="customer0", number=0))
        client.PutItem(TableName="orders", Item=cls.ADDED)

    @classmethod
    def check(cls, client):
        check_table(client, "orders", cls.ITEMS, "by_total", "by_customer")
        ttl = client.DescribeTimeToLive(TableName="orders")["TimeToLiveDescription"]
        assert ttl == {"TimeToLiveStatus": "ENABLED", "AttributeName": "expires"}, ttl

    @classmethod
    def check_past(cls, client, release):
        """A restore brings back none of this."""
        assert canonical(client.replay_stream("orders")) == cls.ITEMS
        if has(release, "recovery"):
            (backup,) = client.ListBackups()["BackupSummaries"]
            client.RestoreTableFromBackup(TargetTableName="from-backup", BackupArn=backup["BackupArn"])
            client.RestoreTableToPointInTime(SourceTableName="orders", TargetTableName="from-history",
                                             UseLatestRestorableTime=True)
            for table, items in ("from-backup", canonical(cls.FIRST)), ("from-history", cls.ITEMS):
                client.await_active(table)
                check_table(client, table, items)


def scan(client, table):
    return canonical(client.items("Scan", TableName=table, ConsistentRead=True))


def check_table(client, table, items, *indexes):
    found = scan(client, table)
    assert found == items, (table, set(found) ^ set(items))
    for name in indexes:
        wait_until(lambda: canonical(client.items("Scan", TableName=table, IndexName=name)) == items,
                   f"the index {name} equals its table")


class Contents:
    """All that a release can store. `write_first()` and `write_second()` leave room for a backup or a restart."""

    def __init__(self, release):
        self.release = release
        self.parts = (Data, Trees) if has(release, "collections") else (Data,)

    def write_first(self, node):
        if has(self.release, "collections"):
            SharedState.write(node, self.release)
        say(node, (request for part in self.parts for request in part.first()))
        if has(self.release, "tables"):
            Orders.write(Client(node), self.release)

    def write_second(self, node):
        say(node, (request for part in self.parts for request in part.second()))
        for prefix in prefixes(self.release) if has(self.release, "collections") else ():
            SmallKeys.write(node, prefix)
        wait_until(lambda: node.ask("GET", Data.expired[-1]) is None, "the short TTLs have passed")

    def check(self, node):
        for part in self.parts:
            part.check(node)
        if has(self.release, "collections"):
            SharedState.check(node, self.release)
            for prefix in prefixes(self.release):
                SmallKeys.check(node, prefix)
        if has(self.release, "tables"):
            Orders.check(Client(node))

    def grow(self, node):
        """Makes new writes on top of the old ones, after which check() fails."""
        expect(node, [(("INCR", "counter:1"), 12)])
        if has(self.release, "collections"):
            Trees.grow(node)
            for prefix in prefixes(self.release):
                SmallKeys.grow(node, prefix)
        if has(self.release, "tables"):
            added = item(customer="new", number=1, total=1)
            Client(node).PutItem(TableName="orders", Item=added)
            check_table(Client(node), "orders", sorted(Orders.ITEMS + canonical([added])), "by_total", "by_customer")


class MissedWrites:
    """Writes that a node misses because it is down, so that the others keep hints for it."""
    KEYS = [f"missed:{number}" for number in range(30)]
    MEMBERS = [b"%060d" % number for number in range(200)]

    @classmethod
    def prepare(cls, node):
        say(node, [encode("SET", f"{key}:{name}", "old") for key in cls.KEYS for name in ("replaced", "deleted")])
        say(node, [encode("SADD", f"{key}:set", *cls.MEMBERS) for key in cls.KEYS[:6]])

    @classmethod
    def write(cls, node):
        for key in cls.KEYS:
            say(node, [encode("SET", f"{key}:replaced", "new")])
            say(node, [encode("DEL", f"{key}:deleted")])
        for key in cls.KEYS[:6]:
            say(node, [encode("SREM", f"{key}:set", *cls.MEMBERS[:2]), encode("SADD", f"{key}:set", "new")])

    @classmethod
    def check(cls, node):
        expect(node, [(("MGET", f"{key}:replaced", f"{key}:deleted"), [b"new", None]) for key in cls.KEYS])
        present = [1, 0, 0] + [1] * (len(cls.MEMBERS) - 2)
        expect(node, [(("SMISMEMBER", f"{key}:set", "new", *cls.MEMBERS), present) for key in cls.KEYS[:6]])


class Carts:
    """What two regions write while each is cut off from the other. Since 0.6.0 they also write a global table."""
    FIRST = [item(id=f"cart{number}", by="nobody") for number in range(20)]
    MERGED = canonical([item(id="cart0", by="west"), item(id="cart1", by="west"), *FIRST[4:],
                        item(id="east", by="east"), item(id="west", by="west")])

    @classmethod
    def prepare(cls, node, release):
        say(node, [encode("SADD", "cart", "kept", "east removes", "west removes"), encode("INCRBY", "visits", 100),
                   encode("MSET", "east deletes", 1, "west deletes", 1)])
        if has(release, "tables"):
            client = Client(node, region="east")
            client.create("carts", ["id"], {"id": "S", "by": "S"}, buckets=2, StreamSpecification=STREAM,
                          GlobalSecondaryIndexes=[index("by_region", "by")])
            client.put_all("carts", cls.FIRST)
        if has(release, "global tables"):
            cls.add_replica(node)

    @staticmethod
    def add_replica(node):
        Client(node, region="east").UpdateTable(TableName="carts", ReplicaUpdates=[{"Create": {"RegionName": "west"}}])

    @staticmethod
    def is_active(node, region):
        replicas = Client(node, region=region).DescribeTable(TableName="carts")["Table"].get("Replicas", [])
        return [replica["ReplicaStatus"] for replica in replicas] == ["ACTIVE"]

    @staticmethod
    def write(node, release, region):
        """The west writes later, so it wins both conflicts."""
        for words in [("SADD", "cart", region), ("SREM", "cart", f"{region} removes"), ("INCR", "visits"),
                      ("DEL", f"{region} deletes"), ("MSET", f"{region}:a", 1, f"{region}:b", 2)]:
            node.ask(*words)
        if has(release, "global tables"):
            client = Client(node, region=region)
            deleted, written = (["cart1", "cart2"], ["cart0"]) if region == "east" else (["cart3"], ["cart0", "cart1"])
            for name in deleted:
                client.DeleteItem(TableName="carts", Key=item(id=name))
            for name in *written, region:
                client.PutItem(TableName="carts", Item=item(id=name, by=region))

    @staticmethod
    def has_merged_keys(node):
        members, *others = node.ask_all([("SMEMBERS", "cart"), ("GET", "visits"),
                                         ("EXISTS", "east deletes", "west deletes"),
                                         ("MGET", "east:a", "east:b", "west:a", "west:b")])
        return (sorted(members), others) == ([b"east", b"kept", b"west"], [b"102", 0, [b"1", b"2"] * 2])
