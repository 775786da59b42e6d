"""What older releases stored is read or converted: each archive in old_data/ has the folders of four nodes.

GRAMME=PROGRAM test_old_data.py --write NAME makes such an archive with another program; data_of() says what it holds.
protocol-6 was the last build without pages, and the lists of protocol-7 have no runs. The archives of 0.2.0 also have a
backup of each node. test_migration.py has more tests of their pages and counters."""

import contextlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
import time

from harness import BINARY, PORTS_A_BLOCK, ROOT, Cluster, ReplyError, encode, replies, run_tests, wait_until
from upgrade.old_collections import LIVE_KEYS, Histories, ask, reference_node

FOLDER = os.path.join(ROOT, "tests", "cluster", "old_data")
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16,
            "deadline-ms": 20000}  # a busy machine takes its time over a thousand pages
CACHE_ARCHIVE = "0.3.0-cache.tar.xz"  # of test_old_cache.py
CLOCKS_ARCHIVE = "0.4.0-clocks.tar.xz"  # of test_bad_machines.py
TABLES_ARCHIVE = "0.4.0.tar.xz"  # of test_data_of_0_4_0.py
YEAR_2100_MS = 4102444800000
SMALL = 100
GONE = 25


class Data:
    """Keys of every kind. The first part lies in tables, the second in logs and, since a node was down, in hints."""
    strings = {f"string:{number}": b"value %d" % number * (number % 7 + 1) for number in range(SMALL)}
    large = {"large": b"0123456789abcdef" * 20000, "empty": b"", "binary\r\n\0": bytes(range(256))}
    replaced = {f"string:{number}": b"later %d" % number for number in range(0, SMALL, 3)}
    hinted = {f"hinted:{number}": b"while one was down %d" % number for number in range(SMALL)}
    lasting = {f"lasting:{number}": b"until 2100" for number in range(GONE)}
    counters = {f"counter:{number}": number * 11 for number in range(GONE)}
    siblings = {f"siblings:{number}": {b"one %d" % number, b"two %d" % number} for number in range(GONE)}
    deleted = [f"deleted:{number}" for number in range(GONE)]
    expired = [f"expired:{number}" for number in range(GONE)]

    @classmethod
    def first(cls):
        yield from (encode("SET", key, value) for key, value in {**cls.strings, **cls.large}.items())
        yield from (encode("SET", key, "x") for key in cls.deleted)
        yield from (encode("INCRBY", key, number * 10) for number, key in enumerate(cls.counters))
        yield from (encode("GRAMME.PUT", key, b"one %d" % number) for number, key in enumerate(cls.siblings))

    @classmethod
    def second(cls):
        yield from (encode("SET", key, value) for key, value in {**cls.replaced, **cls.hinted}.items())
        yield from (encode("SET", key, value, "PXAT", YEAR_2100_MS) for key, value in cls.lasting.items())
        yield from (encode("SET", key, "x", "PXAT", int(time.time() * 1000) + 2000) for key in cls.expired)
        yield from (encode("DEL", key) for key in cls.deleted)
        yield from (encode("INCRBY", key, number) for number, key in enumerate(cls.counters))
        yield from (encode("GRAMME.PUT", key, b"two %d" % number) for number, key in enumerate(cls.siblings))

    @classmethod
    def check(cls, node):
        values = {**cls.strings, **cls.large, **cls.replaced, **cls.hinted, **cls.lasting}
        values |= {key: b"%d" % number for key, number in cls.counters.items()}
        values |= dict.fromkeys(cls.deleted + cls.expired)
        found = replies(node, [encode("GET", key) for key in values])
        wrong = [(key, value, reply) for (key, value), reply in zip(values.items(), found) if reply != value]
        assert not wrong, (len(wrong), wrong[:3])
        found = replies(node, [encode("GRAMME.GET", key) for key in cls.siblings])
        assert [set(reply[1:]) for reply in found] == list(cls.siblings.values()), found[0]
        found = replies(node, [encode("PEXPIRETIME", key) for key in cls.lasting])
        assert set(found) == {YEAR_2100_MS}, set(found)


class Collections:
    """Each as large as it could be in one object; from protocol 7 on that is in pages."""
    COUNT = 800
    MORE = 1600
    AT_ONCE = 50

    @staticmethod
    def element(number):
        return b"%06d " % number + b"0123456789" * 100

    @classmethod
    def adding(cls, begin, end):
        for first in range(begin, end, cls.AT_ONCE):
            elements = [cls.element(number) for number in range(first, first + cls.AT_ONCE)]
            yield encode("HSET", "hash", *[word for element in elements for word in (element[:6], element)])
            yield encode("RPUSH", "list", *elements)
            yield encode("SADD", "set", *elements)
            yield encode("ZADD", "zset", *[word for element in elements for word in (int(element[:6]), element)])

    @classmethod
    def first(cls):
        yield from cls.adding(0, cls.COUNT // 2)

    @classmethod
    def second(cls):
        yield from cls.adding(cls.COUNT // 2, cls.COUNT)

    @staticmethod
    def tell(node, asked):
        return ask(node, *asked)

    @classmethod
    def check(cls, node, count=None):
        count = count or cls.COUNT
        elements = [cls.element(number) for number in range(count)]
        asked = [("HMGET", "hash", *[element[:6] for element in elements]), ("LRANGE", "list", 0, -1),
                 ("ZRANGE", "zset", 0, -1), ("SMISMEMBER", "set", *elements)]
        for words, told, wanted in zip(asked, cls.tell(node, asked), [elements, elements, elements, [1] * count]):
            right = sum(one == other for one, other in zip(told, wanted)) if isinstance(told, list) else told
            assert told == wanted, f"{words[0]} at node {node.index}, of {count}: {right!r}"
        asked = [("HLEN", "hash"), ("LLEN", "list"), ("ZCARD", "zset"), ("SCARD", "set")]
        assert cls.tell(node, asked) == [count] * 4

    @classmethod
    def grow(cls, node):
        say(node, cls.adding(cls.COUNT, cls.MORE))
        cls.check(node, cls.MORE)
        assert cls.tell(node, [("LPOP", "list", cls.COUNT + 1)]) == [list(map(cls.element, range(cls.COUNT + 1)))]
        assert cls.tell(node, [("LLEN", "list")]) == [cls.MORE - cls.COUNT - 1]


class PagedCollections(Collections):
    """Each is larger than 128 KiB, so its elements are stored in pages."""
    COUNT = 300
    MORE = 400


class DataWithPages:
    """Data, paged collections, and a stream, counters in a hash and a paged set that was deleted."""

    @staticmethod
    def first():
        yield from Data.first()
        yield from PagedCollections.first()
        yield from (encode("SADD", "deleted set", PagedCollections.element(number)) for number in range(200))
        yield encode("XADD", "stream", "1-1", "field", "first")
        yield encode("HINCRBY", "sums", "field", 40)

    @staticmethod
    def second():
        yield from Data.second()
        yield from PagedCollections.second()
        yield encode("DEL", "deleted set")
        yield encode("XADD", "stream", "2-1", "field", "second")
        yield encode("HINCRBY", "sums", "field", 2)

    @staticmethod
    def check(node):
        Data.check(node)
        PagedCollections.check(node)
        asked = [("SCARD", "deleted set"), ("XRANGE", "stream", "-", "+"), ("HGET", "sums", "field")]
        stream = [[b"1-1", [b"field", b"first"]], [b"2-1", [b"field", b"second"]]]
        assert PagedCollections.tell(node, asked) == [0, stream, b"42"]

    @staticmethod
    def grow(node):
        PagedCollections.grow(node)
        asked = [("XGROUP", "CREATE", "stream", "group", "$"), ("XADD", "stream", "3-1", "field", "third"),
                 ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">")]
        assert PagedCollections.tell(node, asked)[-1] == [[b"stream", [[b"3-1", [b"field", b"third"]]]]]


class CollectionTtls:
    """Collections with the single TTL of 0.3.0: pending, removed, due, and already recorded as expired."""
    KEYS = ("lasting", "persisted", "expired", "begun again")
    MEMBERS = [b"%06d" % number * 10 for number in range(300)]

    @classmethod
    def first(cls):
        for key in cls.KEYS:
            yield encode("SADD", key, *cls.MEMBERS)
            yield encode("PEXPIREAT", key, YEAR_2100_MS)
        yield encode("PEXPIRE", "begun again", 500)

    @staticmethod
    def second():
        return [encode("PERSIST", "persisted"), encode("PEXPIRE", "expired", 500), encode("SADD", "begun again", "a")]

    @classmethod
    def facts(cls, node):
        return [tuple(replies(node, [encode("SCARD", key), encode("PEXPIRETIME", key)])) for key in cls.KEYS]

    @classmethod
    def check(cls, node):
        assert cls.facts(node) == [(300, YEAR_2100_MS), (300, -1), (0, -2), (1, -1)], cls.facts(node)

    @classmethod
    def grow(cls, node):
        say(node, [encode("SADD", key, "new") for key in cls.KEYS])
        say(node, [encode("PEXPIREAT", key, YEAR_2100_MS - 1) for key in cls.KEYS])
        assert cls.facts(node) == [(count, YEAR_2100_MS - 1) for count in (301, 301, 1, 2)], cls.facts(node)


def data_of(name):
    if name.startswith("0.3.0-ttls"):
        return CollectionTtls
    if name.startswith("0.2.0-histories"):
        return Histories
    return Collections if name.startswith("protocol-") else Data if name.startswith("0.1.0") else DataWithPages


def gramme(*words):
    done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done
    return done.stdout


def total(nodes, figure):
    return sum(int(node.info()[figure]) for node in nodes)


def say(node, requests):
    errors = [reply for reply in replies(node, list(requests)) if isinstance(reply, Exception)]
    assert not errors, errors[:3]


def is_met(node):
    figures = node.info("cluster")
    return figures["gramme_partitions_met"] == figures["gramme_partitions_owned"]


def back_up(nodes, folder):
    for node in nodes:
        os.makedirs(folder, exist_ok=True)
        gramme("backup", f"{node.host}:{node.port}", os.path.join(folder, node.id))


def count_records(cluster):
    """The records of keys, pages and hints at all nodes, as a restore of their backups counts them."""
    with tempfile.TemporaryDirectory() as folder, reference_node() as target:
        back_up(cluster.nodes, folder)
        into = f"{target.nodes[0].host}:{target.nodes[0].port}"
        return json.loads(gramme("restore", *[entry.path for entry in os.scandir(folder)], "--into", into, "--json"))


def await_purge(cluster, live_keys):
    """Waits until the nodes store nothing but one record for each replica of each key."""
    replicas = cluster.settings.get("replicas", 3)
    reaped = None

    def is_purged():
        nonlocal reaped
        before, reaped = reaped, total(cluster.nodes, "gramme_tombstones_reaped")
        if reaped == before or total(cluster.nodes, "gramme_tombstones_under_way") > 0:
            reaped = before
            return False
        found = count_records(cluster)
        assert found["restored"] == live_keys, found
        return found["records"] <= replicas * found["keys"]
    wait_until(is_purged, "the pages are purged")


def write(version):
    data = data_of(version)
    with Cluster(4, settings=SETTINGS) as cluster:
        nodes = cluster.nodes
        say(nodes[0], data.first())
        wait_until(lambda: all(map(is_met, nodes)), "all are equal")
        for node in nodes:  # logs go into tables with a start
            node.stop()
            node.start()
        cluster.wait_ready()
        backups = os.path.join(cluster.folder, "backups")
        backed_up = nodes if data in (DataWithPages, Histories) else []
        back_up(backed_up[3:], backups)
        nodes[3].kill()
        time.sleep(1)
        say(nodes[0], data.second())
        time.sleep(3)  # of what expires
        say(nodes[0], Histories.third() if data is Histories else [])
        back_up(backed_up[:3], backups)
        nodes[2].kill()
        for node in nodes[:2]:
            node.stop()
        archive_folders(cluster, f"{version}.tar.xz", backups)


def archive_folders(cluster, name, *more_folders):
    nodes = cluster.nodes
    about = {"cluster_id": cluster.cluster_id, "secret": cluster.secret, "nodes": [node.id for node in nodes]}
    os.makedirs(FOLDER, exist_ok=True)
    with tarfile.open(os.path.join(FOLDER, name), "w:xz", preset=9) as archive:
        text = json.dumps(about).encode()
        entry = tarfile.TarInfo("about.json")
        entry.size = len(text)
        archive.addfile(entry, io.BytesIO(text))
        for folder in filter(os.path.exists, [*(node.folder for node in nodes), *more_folders]):
            archive.add(folder, os.path.basename(folder),
                        filter=lambda entry: None if "/LOG" in entry.name or "/OPTIONS" in entry.name else entry)


def unpack_nodes(archive, cluster):
    """Gives the nodes the archive's folders and ids. A node first dials the addresses that its folder remembers, which
    may now belong to another test, so those are routed to a port of this cluster where nothing listens."""
    about = json.load(archive.extractfile("about.json"))
    archive.extractall(cluster.folder)
    cluster.cluster_id, cluster.secret = about["cluster_id"], about["secret"]
    for node, identity in zip(cluster.nodes, about["nodes"]):
        node.id = identity
    remembered = {address.decode() for member in archive if member.isfile()
                  for address in re.findall(rb"127\.0\.0\.1:[23]\d{4}", archive.extractfile(member).read())}
    remembered -= {f"{node.peer_host}:{node.peer_port}" for node in cluster.nodes}
    closed = f"127.0.0.1:{cluster.nodes[0].peer_port + PORTS_A_BLOCK - 1}"
    for node in cluster.nodes:
        cluster.write_config(node, {f"peer-route {address}": closed for address in remembered})


@contextlib.contextmanager
def stopped_cluster(name, settings, dynamodb=False):
    with Cluster(4, start=False, settings=settings, dynamodb=dynamodb) as cluster:
        with tarfile.open(os.path.join(FOLDER, name)) as archive:
            unpack_nodes(archive, cluster)
        yield cluster


def migrate(cluster):
    return gramme("migrate", *(node.folder for node in cluster.nodes))


def opens_whole(name):
    data = data_of(name)
    with stopped_cluster(name, SETTINGS) as cluster:
        if name.startswith(("0.2.0", "protocol-7")):
            migrate(cluster)
        cluster.start()
        for node in cluster.nodes:
            data.check(node)
            problems = [line for line in node.log_text().splitlines() if "level=error" in line]
            assert not problems, problems
        wait_until(lambda: all(map(is_met, cluster.nodes)), "all are equal")
        wait_until(lambda: all(node.info("health")["gramme_health_hints_held"] == "0" for node in cluster.nodes),
                   "hints are home")
        if data is Histories:
            await_purge(cluster, LIVE_KEYS)
        cluster.kill(cluster.nodes[0])
        data.check(cluster.nodes[3])  # the one that was down has it all
        if data is not Data:
            data.grow(cluster.nodes[3])


def test_what_older_versions_stored_opens_whole():
    for name in ("0.1.0.tar.xz", "protocol-6.tar.xz", "protocol-7.tar.xz", "0.2.0.tar.xz", "0.2.0-histories.tar.xz",
                 "0.3.0-ttls.tar.xz"):
        opens_whole(name)


def has_counted_hints(node):
    try:
        figures = node.info()
    except (OSError, ReplyError):
        return False
    return "gramme_hints_held" in figures and figures["gramme_health_hints_uncounted"] == "0"


def test_hints_stored_by_0_2_0_are_delivered():
    with stopped_cluster("0.2.0.tar.xz", SETTINGS) as cluster:
        *holders, absent = cluster.nodes
        migrate(cluster)
        for node in holders:
            node.start()
        wait_until(lambda: all(map(has_counted_hints, holders)), "the hints are counted")
        held = total(holders, "gramme_hints_held")
        assert held > SMALL, held
        absent.start()
        wait_until(lambda: total(holders, "gramme_hints_held") == 0, "no hint is left")
        assert total(holders, "gramme_hints_delivered") >= held


def test_backups_made_by_0_2_0_are_converted():
    for name in ("0.2.0.tar.xz", "0.2.0-histories.tar.xz"):
        with tempfile.TemporaryDirectory() as folder, Cluster(3, settings=SETTINGS) as cluster:
            with tarfile.open(os.path.join(FOLDER, name)) as archive:
                archive.extractall(folder)
            backups = [entry.path for entry in os.scandir(os.path.join(folder, "backups"))]
            address = f"{cluster.nodes[0].host}:{cluster.nodes[0].port}"
            gramme("cluster", "wait-healthy", address)
            for paths in (backups, backups[::-1]):
                gramme("restore", *paths, "--into", address)
                data_of(name).check(cluster.nodes[1])
            data_of(name).grow(cluster.nodes[2])


def test_a_backup_with_pages_but_no_root_restores_their_elements():
    with tempfile.TemporaryDirectory() as folder, reference_node() as cluster:
        with tarfile.open(os.path.join(FOLDER, "0.2.0-histories.tar.xz")) as archive:
            archive.extractall(folder)
        tool = os.path.join(folder, "edit_store")
        source = os.path.join(ROOT, "tests", "cluster", "support", "edit_store.c")
        subprocess.run(["cc", "-o", tool, source, "-lrocksdb"], check=True)
        backups = [entry.path for entry in os.scandir(os.path.join(folder, "backups"))]
        for path in backups:
            subprocess.run([tool, path + "/db", "remove", "scores"], check=True, capture_output=True)
        node = cluster.nodes[0]
        report = json.loads(gramme("restore", *backups, "--into", f"{node.host}:{node.port}", "--json"))
        assert [set(note["items"]) for note in report["notes"] if note["kind"] == "orphaned-pages"] == [{"scores"}]
        assert replies(node, [encode("ZMSCORE", "scores", "sum 0", "sum 1")]) == [[b"3.5", None]]


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
        sys.exit(0)
    sys.exit(run_tests(globals()))
