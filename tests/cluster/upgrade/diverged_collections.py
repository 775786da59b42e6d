"""Collections of release 0.2.0 whose replicas differ, because two halves of a cluster have each taken their own writes.

GRAMME=PROGRAM_OF_0_2_0 LATER=PROGRAM_OF_0_6_0 diverged_collections.py writes these archives of old_data/:

0.2.0-diverged    Four nodes of 0.2.0, which were killed before the halves could meet.
0.2.0-to-0.6.0    Three of them have then run 0.6.0 and taken writes beside the old counters, and all were backed up.
                  They were killed in the middle of 0.6.0's conversion: a paged list is half done, and only a redo
                  record has the conversion of some counters.
0.2.0-in-commit   Three nodes of 0.2.0-histories have run 0.6.0, and were killed while they committed TRANSACTION.

The halves change different elements or add to the same ones, so one node that runs all commands has the same result."""

import functools
import os
import signal
import time

from harness import Cluster, encode, wait_until
from storage.test_failing_disk import FailingDisk
from upgrade.old_collections import YEAR_2100_MS, ask, contents, element, fill, reference_node
from upgrade.test_old_data import SETTINGS, archive_folders, back_up, has_counted_hints, is_met, say, stopped_cluster
from upgrade.wal_reader import Wal

DIVERGED, HALF_CONVERTED = "0.2.0-diverged.tar.xz", "0.2.0-to-0.6.0.tar.xz"
IN_COMMIT = "0.2.0-in-commit.tar.xz"
TRANSACTION = [("HINCRBY", "only counters", "hits", 100), ("ZINCRBY", "ranking", 100, "a")]
COPIES = range(2)  # of each key, so that they have different replicas
SUMS = [f"sums {number}" for number in range(40)]
LONG = 1500


def common_commands():
    for copy in COPIES:
        for kind in ("hash", "set", "zset"):
            yield from fill(kind, f"{kind} {copy}", range(230))
        yield from fill("hash", f"split by one half {copy}", range(150))
        yield "HINCRBY", f"hash {copy}", "sum", 100
        yield from [("ZADD", f"ranking {copy}", 1, "a", 2, "b"), ("ZINCRBY", f"ranking {copy}", 0.5, "a")]
    for key in SUMS:
        yield from [("HSET", key, "plain", "value", "based", 10), ("HINCRBY", key, "based", 5)]
        yield from [("HINCRBY", key, "sum", 100), ("HINCRBY", key, "removed", 1), ("HINCRBY", key, "replaced", 1)]
    yield "PEXPIREAT", SUMS[0], YEAR_2100_MS
    yield from fill("list", "long", range(LONG))
    yield from fill("set", "wiped", range(500))
    yield from [("SELECT", 2), *fill("set", "flushed", range(300)), ("HINCRBY", "flushed sums", "sum", 1)]


def commands_before_the_split():
    """The nodes are killed before they have swept what these commands remove."""
    yield from [("SELECT", 2), ("FLUSHDB",), ("SADD", "flushed", "new"), ("SELECT", 0)]
    yield from [("DEL", "wiped"), ("SADD", "wiped", element(7), "new")]


def commands_of_half(half):
    added = range(1000 + 100 * half, 1020 + 100 * half)
    for copy in COPIES:
        for kind in ("hash", "set", "zset"):
            yield from fill(kind, f"{kind} {copy}", added)
        yield from [("HDEL", f"hash {copy}", half), ("HSET", f"hash {copy}", 10 + half, "changed")]
        yield from [("SREM", f"set {copy}", element(half)), ("ZREM", f"zset {copy}", element(half))]
        yield from [("HINCRBY", f"hash {copy}", "sum", 10 + half), ("ZINCRBY", f"ranking {copy}", 1 + half, "b")]
        yield from fill("hash", f"split by one half {copy}", range(500, 600) if half == 0 else [700])
        yield "HDEL", f"split by one half {copy}", half
    for key in SUMS:
        yield from [("HINCRBY", key, "sum", 10 + half), ("HSET", key, f"half {half}", "value")]
    yield from [("HDEL", key, "removed") for key in SUMS[::2] if half == 0]


def later_commands():
    for key in SUMS[::3]:
        yield from [("HINCRBY", key, "sum", 1000), ("HSET", key, "replaced", 7, "later", "value")]
        yield "HDEL", key, "plain"
    yield from [("ZINCRBY", "ranking 0", 8, "a"), ("ZREM", "ranking 1", "b"), ("PEXPIREAT", SUMS[3], YEAR_2100_MS)]


KEYS = [(f"{name} {copy}", 0) for name in ("hash", "set", "zset", "split by one half", "ranking") for copy in COPIES]
KEYS += [(key, 0) for key in (*SUMS, "long", "wiped")] + [("flushed", 2)]
FLUSHED = ("flushed sums", 2)


def run(node, commands):
    say(node, (encode(*words) for words in commands))


@functools.cache
def expected(has_later_commands):
    with reference_node() as reference:
        node = reference.nodes[0]
        for commands in (common_commands(), commands_before_the_split(), commands_of_half(0), commands_of_half(1),
                         later_commands() if has_later_commands else []):
            run(node, commands)
        return {key: contents(node, *key) for key in (*KEYS, FLUSHED)}


def wrong_keys(node, archive):
    return [key for key, wanted in expected(archive != DIVERGED).items() if contents(node, *key) != wanted]


# ---- writing the archives ----

def start(nodes, program=None):
    for node in nodes:
        node.binary = program or node.binary
        node.start()
    for node in nodes:
        wait_until(lambda: has_counted_hints(node), "the node has started")
        node.wait_reachable(len(nodes))


def kill(nodes):
    for node in nodes:
        node.kill()


def write_diverged():
    with Cluster(4, settings={**SETTINGS, "read-quorum": 1}) as cluster:
        nodes = cluster.nodes
        run(nodes[0], common_commands())
        wait_until(lambda: all(map(is_met, nodes)), "the replicas are equal")
        for node in nodes:  # this moves the WAL into tables, which are smaller
            node.stop()
            node.start()
            cluster.wait_ready()
        wait_until(lambda: all(map(is_met, nodes)), "the replicas are equal")
        run(nodes[0], commands_before_the_split())
        kill(nodes)
        for number, half in enumerate((nodes[:2], nodes[2:])):
            start(half)
            run(half[0], commands_of_half(number))
            kill(half)
        archive_folders(cluster, DIVERGED)


def interrupt_conversion(nodes):
    """The nodes' disks are slow, so a redo record that has just appeared is not merged anywhere yet."""
    deadline, seen = time.monotonic() + 60, set()
    while time.monotonic() < deadline:
        wals = [Wal(node) for node in nodes]
        new = {piece.id for wal in wals for piece in wal.redo_pieces} - seen
        if new and len(seen) >= 3 and any(b"long" in wal.keys for wal in wals):
            for node in nodes:
                node.signal(signal.SIGSTOP)
            kill(nodes)
            return
        seen |= new
    raise AssertionError("the moment has passed; run this again")


def write_half_converted(program):
    with stopped_cluster(DIVERGED, SETTINGS) as cluster:
        *present, absent = nodes = cluster.nodes
        backups = os.path.join(cluster.folder, "backups")
        start(present, program)
        run(present[0], later_commands())
        for node in present:
            node.stop()
        start([absent], program)
        back_up([absent], backups)
        absent.stop()
        disks = [FailingDisk(cluster, node) for node in nodes]
        start(present)
        back_up(present, backups)
        disks[0].does("slow")  # they share their control file
        absent.start()
        interrupt_conversion(nodes)
        archive_folders(cluster, HALF_CONVERTED, backups)
        disks[0].does("works")
        start(present)
        assert "being converted" in str(ask(present[0], ("LLEN", "long"))), "the list is done; run this again"


def write_in_commit(program):
    with stopped_cluster("0.2.0-histories.tar.xz", SETTINGS) as cluster:
        present = cluster.nodes[:3]
        disks = [FailingDisk(cluster, node) for node in present]
        start(present, program)
        assert ask(present[0], ("HGET", "only counters", "hits"), ("ZSCORE", "ranking", "a")) == [b"42", b"6"]
        disks[0].does("crawl")
        with present[0].connect() as connection:
            connection.send(b"".join(encode(*words) for words in [("MULTI",), *TRANSACTION, ("EXEC",)]))
            wait_until(lambda: any(Wal(node).redo_pieces for node in present), "a node has the redo record")
            kill(present)
        archive_folders(cluster, IN_COMMIT)


if __name__ == "__main__":
    write_diverged()
    write_half_converted(os.environ["LATER"])
    write_in_commit(os.environ["LATER"])
