#!/usr/bin/python3
"""What older versions stored opens whole: tests/cluster/old_data/VERSION.tar.xz is the data of four nodes that one wrote.

GRAMME=PROGRAM test_old_data.py --write VERSION makes such an archive with another program, of what Data says below, or
Collections for protocol-6, the last that knew no large ones, and protocol-7, whose lists have no runs."""

import io
import json
import os
import sys
import tarfile
import time

from harness import ROOT, Cluster, ReplyError, encode, eventually, replies, run_tests

FOLDER = os.path.join(ROOT, "tests", "cluster", "old_data")
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16,
            "deadline-ms": 20000}  # a busy machine takes its time over a thousand pages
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
        """The replies. A busy node may have to read the order of what is large anew, and says so."""
        found = []

        def is_ready():
            found[:] = replies(node, [encode(*words) for words in asked], 60)
            return not any(isinstance(reply, ReplyError) and str(reply).startswith("BUSY") for reply in found)
        eventually(is_ready, 60, "the orders are read")
        return found

    @classmethod
    def check(cls, node, count=COUNT):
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


def data_of(name):
    return Collections if name.startswith("protocol-") else Data


def say(node, requests):
    errors = [reply for reply in replies(node, list(requests)) if isinstance(reply, Exception)]
    assert not errors, errors[:3]


def is_met(node):
    figures = node.info("cluster")
    return figures["gramme_partitions_met"] == figures["gramme_partitions_owned"]


def write(version):
    data = data_of(version)
    with Cluster(4, settings=SETTINGS) as cluster:
        nodes = cluster.nodes
        say(nodes[0], data.first())
        eventually(lambda: all(map(is_met, nodes)), 60, "all are equal")
        for node in nodes:  # logs go into tables with a start
            node.stop()
            node.start()
        cluster.wait_ready()
        nodes[3].kill()
        time.sleep(1)
        say(nodes[0], data.second())
        time.sleep(3)  # of what expires
        nodes[2].kill()
        for node in nodes[:2]:
            node.stop()
        about = {"cluster_id": cluster.cluster_id, "secret": cluster.secret, "nodes": [node.id for node in nodes]}
        os.makedirs(FOLDER, exist_ok=True)
        with tarfile.open(os.path.join(FOLDER, f"{version}.tar.xz"), "w:xz", preset=9) as archive:
            text = json.dumps(about).encode()
            entry = tarfile.TarInfo("about.json")
            entry.size = len(text)
            archive.addfile(entry, io.BytesIO(text))
            for node in nodes:
                archive.add(node.folder, os.path.basename(node.folder),
                            filter=lambda entry: None if "/LOG" in entry.name or "/OPTIONS" in entry.name else entry)


def opens_whole(name):
    data = data_of(name)
    with Cluster(4, start=False, settings=SETTINGS) as cluster:
        with tarfile.open(os.path.join(FOLDER, name)) as archive:
            about = json.load(archive.extractfile("about.json"))
            archive.extractall(cluster.folder)
        cluster.cluster_id, cluster.secret = about["cluster_id"], about["secret"]
        for node, identity in zip(cluster.nodes, about["nodes"]):
            node.id = identity
        for node in cluster.nodes:
            cluster.write_config(node, {})
        cluster.start()
        for node in cluster.nodes:
            data.check(node)
            problems = [line for line in node.log_text().splitlines() if "level=error" in line]
            assert not problems, problems
        eventually(lambda: all(map(is_met, cluster.nodes)), 60, "all are equal")
        eventually(lambda: all(node.info("health")["gramme_health_hints_held"] == "0" for node in cluster.nodes), 60,
                   "hints are home")
        cluster.nodes[0].kill()
        time.sleep(1)
        data.check(cluster.nodes[3])  # the one that was down has it all
        if data is Collections:
            Collections.grow(cluster.nodes[3])


def test_what_older_versions_stored_opens_whole():
    names = sorted(os.listdir(FOLDER))
    assert names
    for name in names:
        opens_whole(name)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
        sys.exit(0)
    sys.exit(run_tests(globals()))
