#!/usr/bin/python3
"""Upgrades from the real release 0.2.0, whose program GRAMME_0_2_0 names. `make upgrading` builds it and runs this."""

import contextlib
import itertools
import os
import random
import subprocess
import sys
import threading
import time

from harness import BINARY, Cluster, ReplyError, encode, eventually, replies, run_tests
from members import grow
from old_collections import (LIVE_KEYS, Histories, contents, element, fill, is_busy, patiently, reference_node,
                             unordered)
from rolling import wait_healthy
from test_backup import DAY_MS, Folder, address, back_up
from test_old_data import await_purge, has_counted_hints, say, total
from test_stored_streams import ALONE, add, ask, is_marked, numbers_of, replicas_agree

OLD = os.environ["GRAMME_0_2_0"]
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16, "deadline-ms": 5000}
KINDS = ("hash", "set", "zset", "list")


def old_cluster(count, settings, room=0):
    cluster = Cluster(count, start=False, settings=settings, room=room)
    for node in cluster.nodes:
        node.binary = OLD
    cluster.start()
    return cluster


def restart(node, program):
    if node.is_running():
        assert node.stop() == 0
    node.binary = program
    node.start()
    node.cluster.wait_ready(30, [node])


def run(node, commands):
    say(node, (encode(*words) for words in commands))


# ---- one node ----

def test_0_2_0_opens_a_folder_until_a_collection_is_converted():
    with Folder() as folder, old_cluster(1, ALONE) as cluster:
        node = cluster.nodes[0]
        add(node, "log", range(1, 501), 100)
        for program in (BINARY, OLD, BINARY):
            restart(node, program)
            assert numbers_of(node, "log") == list(range(1, 501))
        add(node, "log", [501])
        path, = back_up(cluster, folder)
        done = subprocess.run([OLD, "restore", path, "--into", address(cluster)], capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == 1 and "format" in done.stderr, done
        for count, end in enumerate((node.kill, node.stop), 1):
            end()
            node.binary = OLD
            node.start()
            assert node.process.wait(30) == 1 and node.log_text().count("needs Gramme 0.3.0 or later") == count
            restart(node, BINARY)
            assert numbers_of(node, "log") == list(range(1, 502))


def write_histories(node):
    say(node, Histories.first())
    say(node, Histories.second())
    say(node, Histories.third())


def test_a_single_node_with_several_shards_and_an_unswept_range_tombstone():
    with old_cluster(1, {**SETTINGS, **ALONE, "shards": 3}) as cluster:
        node = cluster.nodes[0]
        write_histories(node)
        run(node, fill("set", "wiped", range(4000)))
        run(node, [("DEL", "wiped"), ("SADD", "wiped", element(7), "new")])
        assert node.info()["gramme_large_floors"] == "1"
        node.kill()
        restart(node, BINARY)
        Histories.check(node)
        assert contents(node, "wiped") == ("set", -1, [element(7), b"new"])
        await_purge(cluster, LIVE_KEYS + 1)


def test_a_flush_and_a_new_member_during_the_conversion():
    with old_cluster(3, {**SETTINGS, "shards": 2}, room=1) as cluster:
        nodes = list(cluster.nodes)
        write_histories(nodes[0])
        run(nodes[0], [("SELECT", 2), *fill("set", "flushed", range(6000))])
        for node in nodes:
            assert node.stop() == 0
            node.binary = BINARY
        cluster.start()
        eventually(lambda: any(map(is_marked, nodes)), 60, "the conversion has begun")
        run(nodes[1], [("SELECT", 2), ("FLUSHDB",)])
        assert patiently(nodes[2], ("SELECT", 2), ("SADD", "flushed", "new"))[1] == 1
        newcomer, = grow(cluster, nodes, 1)
        Histories.check(newcomer)
        assert contents(newcomer, "flushed", 2) == ("set", -1, [b"new"])
        await_purge(cluster, LIVE_KEYS + 1)


# ---- a mixed cluster ----

def commands_on(kind, key, n):
    """Each item is sent on one connection. `n` differs for each use, and is below 100."""
    new, small = f"new {n}", f"small {n}"
    script = ("EVAL", "return redis.call(unpack(ARGV))", 1, key)
    two_keys = ("EVAL", "redis.call('INCR', KEYS[1]) return redis.call(unpack(ARGV))", 2, small, key)
    length, write, others = {
        "hash": (("HLEN", key), ("HSETNX", key, "in script " + new, 1), [
            ("HSET", key, new, 1, n, "changed"), ("HINCRBY", key, "sum", 2), ("HINCRBYFLOAT", key, "float", 0.5),
            ("HDEL", key, 100 + n), ("HGET", key, n), ("HMGET", key, n, new, "none"), ("HSTRLEN", key, 230),
            ("HEXISTS", key, 100 + n), ("HRANDFIELD", key, 0), ("HGETALL", key), ("HKEYS", key)]),
        "set": (("SCARD", key), ("SADD", key, "in script " + new), [
            ("SADD", key, new, element(249)), ("SREM", key, element(n)), ("SISMEMBER", key, new), ("SMEMBERS", key),
            ("SADD", "few " + new, new, "other"), ("SINTER", key, "few " + new), ("SUNION", key, "few " + new),
            ("SMOVE", key, "few " + new, element(100 + n)), ("SINTERSTORE", "common " + new, key, "few " + new)]),
        "zset": (("ZCARD", key), ("ZADD", key, 2000 + n, "in script " + new), [
            ("ZADD", key, 1000 + n, new), ("ZINCRBY", key, 0.5, new), ("ZRANK", key, new), ("ZSCORE", key, new),
            ("ZRANGE", key, 0, 3, "WITHSCORES"), ("ZCOUNT", key, 100, 5000), ("ZPOPMIN", key), ("BZPOPMIN", key, 5),
            ("ZREMRANGEBYRANK", key, 5, 6), ("ZRANGEBYSCORE", key, 1000, "+inf"), ("ZREM", key, element(200 + n))]),
        "list": (("LLEN", key), ("RPUSH", key, "in script " + new), [
            ("RPUSH", key, new), ("LPUSH", key, new), ("LINDEX", key, 0), ("LPOP", key), ("BLPOP", key, 5),
            ("LRANGE", key, -3, -1), ("LSET", key, 2, new), ("LTRIM", key, 1, -1), ("LMOVE", key, key, "LEFT", "RIGHT"),
            ("BLMOVE", key, "moved " + new, "LEFT", "LEFT", 5), ("LRANGE", "moved " + new, 0, -1), ("GET", key)]),
    }[kind]
    yield from ([words] for words in [*others, length, (*script, *write), (*two_keys, *length), length, ("TYPE", key),
                                      ("PEXPIREAT", key, 4102444800000 + n), ("PEXPIRETIME", key), ("PERSIST", key)])
    yield [("COPY", key, "copy " + new), (length[0], "copy " + new)]
    yield [("RENAME", "copy " + new, "renamed " + new), (length[0], "renamed " + new), ("DEL", "renamed " + new)]
    yield from ([words] for words in [("DUMP", key), ("MEMORY", "USAGE", key), ("OBJECT", "ENCODING", key)])
    yield [("MULTI",), write, ("INCR", small), length, ("EXEC",)]
    yield [("MULTI",), length, ("GET", small), ("EXEC",)]


def outcome(node, commands):
    found = replies(node, [encode(*words) for words in commands])
    reply = next((reply for reply in found if isinstance(reply, ReplyError)), found[-1])
    if isinstance(reply, ReplyError):
        return str(reply)
    return type(reply) if commands[-1][0] in ("DUMP", "MEMORY") else unordered(commands[-1][0], reply)


def key_with_releases(cluster, prefix, pattern):
    """A key whose replicas run these programs, in their order of preference."""
    return next(key for key in (f"{prefix} {number}" for number in range(1000))
                if [node.binary for node in cluster.replicas_and_others(key)[0]][:len(pattern)] == pattern)


def test_a_mixed_cluster_serves_paged_collections_through_every_node():
    with old_cluster(4, {**SETTINGS, "partitions": 64}) as cluster, reference_node() as reference:
        nodes, oracle = cluster.nodes, reference.nodes[0]
        for node in nodes[:2]:
            node.binary = BINARY
        keys = [(kind, key_with_releases(cluster, f"{kind} {index}", pattern))
                for kind in KINDS for index, pattern in enumerate(([OLD], [BINARY, OLD], [BINARY, BINARY]))]
        for (kind, key), node in itertools.product(keys, (nodes[0], oracle)):
            run(node, fill(kind, key, range(300)))
        for node in nodes[:2]:
            restart(node, BINARY)
            wait_healthy(node)
        wrong, refused = [], 0
        for n, ((kind, key), node) in enumerate(itertools.product(keys, nodes)):
            for commands in commands_on(kind, key, n):
                found = outcome(node, commands)
                if str(found).startswith(("BUSY", "NOREPLICAS")) and shares_partition(cluster, key, commands):
                    refused += 1
                    continue
                if found != (wanted := outcome(oracle, commands)):
                    wrong.append(f"{commands}"[:90] + f" at node {node.index}: {found!r:.100}, not {wanted!r:.40}")
        assert not wrong, "\n".join([f"{len(wrong)} wrong replies", *wrong[:40]])
        print(f"{refused} transactions were refused because their keys share a partition")
        assert is_busy(replies(nodes[0], [encode("WATCH", keys[0][1])])[0])
        for node, (_, key) in zip(nodes, keys[-4:]):
            for target in (node, oracle):
                run(target, [("SET", key, "string")] if node.index % 2 else [("DEL", key), ("RPUSH", key, "again")])
        check_wakes_blocked_client(nodes, keys[-2][1])
        run(oracle, [("DEL", keys[-2][1])])
        assert not any(map(is_marked, nodes))
        for program, changed in ((OLD, nodes[:2]), (BINARY, nodes)):
            for node in changed:
                restart(node, program)
                wait_healthy(node)
            for _, key in keys:
                assert contents(nodes[1], key) == contents(oracle, key), (program, key)


def test_a_transaction_that_an_old_node_cannot_lock_is_refused_and_not_in_doubt():
    with old_cluster(3, {**SETTINGS, "deadline-ms": 300}) as cluster:
        first = cluster.replicas_and_others("{tag}paged")[0][0]
        run(first, fill("zset", "{tag}paged", range(300)))
        restart(first, BINARY)
        wait_healthy(first)
        script = "redis.call('INCR', KEYS[1]) return redis.call('ZCARD', KEYS[2])"
        small = next(name for name in (f"small {number}" for number in range(1000))
                     if shares_partition(cluster, "{tag}paged", [[name]]))
        for _ in range(5):
            reply, = replies(first, [encode("EVAL", script, 2, small, "{tag}paged")])
            assert str(reply).startswith(("BUSY", "NOREPLICAS")), reply
        assert replies(first, [encode("GET", small)]) == [None]


def shares_partition(cluster, key, commands):
    """A transaction fails if its paged key is locked at an old node, and another of that partition at a new one."""
    prefixes = ("small ", "few ", "common ", "copy ")
    others = {word for words in commands for word in words if str(word).startswith(prefixes)}
    explained = replies(cluster.nodes[0], [encode("GRAMME.EXPLAIN", name) for name in (key, *others)])
    partition, *rest = [reply[reply.index(b"partition") + 1] for reply in explained]
    return partition in rest


def check_wakes_blocked_client(nodes, key):
    run(nodes[0], [("DEL", key)])
    for waiter, pusher in zip(nodes, nodes[::-1]):
        with waiter.connect() as connection:
            connection.send(encode("BLPOP", key, 20))
            eventually(lambda waiter=waiter: waiter.info()["blocked_clients"] == "1", 20, "the client is blocked")
            run(pusher, [("RPUSH", key, "item")])
            assert connection.read_reply() == [key.encode(), b"item"]


# ---- a rolling upgrade ----

class Writer(threading.Thread):
    """Changes one collection through random nodes, and remembers what must and what may be in it."""

    def __init__(self, nodes, kind, key, initial):
        super().__init__(daemon=True)
        self.nodes, self.kind, self.key = nodes, kind, key
        self.present, self.doubtful = [*initial], set()
        self.sum_min = self.sum_max = self.acknowledged = self.lost_pops = 0
        self.problems, self.stops, self.rests = [], threading.Event(), False

    def send(self, *words):
        """Returns the reply, or an exception. Only BUSY and the like promise that nothing was written."""
        try:
            reply = ask(random.choice(self.nodes), *words)
        except ConnectionRefusedError:
            return ReplyError("BUSY")
        except (OSError, ReplyError) as error:
            code = str(error).split(" ", 1)[0]
            if isinstance(error, ReplyError) and code not in ("BUSY", "NOREPLICAS", "NOQUORUM", "INDOUBT", "LOADING"):
                self.problems.append((words[:2], error))
            return ReplyError("BUSY") if code in ("BUSY", "NOREPLICAS", "NOQUORUM", "LOADING") else error
        self.acknowledged += 1
        return reply

    def add(self, number):
        words = ("XADD", self.key, f"{number}-1", "field", "value") if self.kind == "stream" else \
            next(fill(self.kind, self.key, [number]))
        reply = self.send(*words)
        if not isinstance(reply, Exception):
            self.present.append(number)
        elif not is_busy(reply):
            self.doubtful.add(number)

    def remove_oldest(self):
        number = self.present[0]
        reply = self.send(*{"hash": ("HDEL", self.key, number), "set": ("SREM", self.key, element(number)),
                            "zset": ("ZREM", self.key, element(number)), "stream": ("XDEL", self.key, f"{number}-1"),
                            "list": ("LPOP", self.key)}[self.kind])
        if is_busy(reply):
            return
        if isinstance(reply, Exception):
            self.doubtful.add(self.present.pop(0))
            self.lost_pops += 1
        elif self.kind != "list":
            self.present.pop(0)
        elif (popped := int(reply[:6])) in self.present[:1 + self.lost_pops]:
            self.present.remove(popped)
        elif popped in self.doubtful:
            self.doubtful.remove(popped)
        else:
            self.problems.append(("LPOP", popped, number))

    def increment(self):
        words = ("HINCRBY", self.key, "sum", 1) if self.kind == "hash" else ("ZINCRBY", self.key, 1, "sum")
        reply = self.send(*words)
        self.sum_min += 0 if isinstance(reply, Exception) else 1
        self.sum_max += 0 if is_busy(reply) else 1

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stops.wait(0.1), itertools.count(100000)):
            if self.rests:
                continue
            self.add(number)
            if len(self.present) > 3:
                self.remove_oldest()
            if self.kind in ("hash", "zset"):
                self.increment()

    def check(self, node):
        kind, expires, elements = contents(node, self.key)
        assert not self.problems and kind == self.kind and expires > time.time() * 1000, (self.problems, kind, expires)
        if kind in ("hash", "zset"):
            values = dict(elements if kind == "hash" else zip(elements[::2], elements[1::2]))
            assert self.sum_min <= int(values.pop(b"sum")) <= self.sum_max, (self.key, self.sum_min, self.sum_max)
            elements = list(values)
        numbers = [int(name[0].split(b"-")[0] if kind == "stream" else name[:6]) for name in elements]
        certain = [number for number in numbers if number not in self.doubtful]
        assert (certain if kind == "list" else sorted(certain)) == self.present, \
            (self.key, set(certain) ^ set(self.present))


@contextlib.contextmanager
def writing(writers):
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        for writer in writers:
            writer.stops.set()
        for writer in writers:
            writer.join()


def advance(writers):
    counts = [writer.acknowledged for writer in writers]
    eventually(lambda: all(writer.acknowledged > count + 10 for writer, count in zip(writers, counts)), 90,
               "every collection takes writes")


def await_repair(node, writers):
    """Release 0.2.0 compares a partition that is written all the time only once a minute."""
    for writer in writers:
        writer.rests = True
    wait_healthy(node)
    for writer in writers:
        writer.rests = False


def prepare_writers(cluster):
    """The last node is a replica of every key, so that it can serve them all while it runs the old release."""
    nodes, writers = cluster.nodes, []
    for kind, size in (*((kind, 400) for kind in KINDS), ("hash", 5), ("zset", 5), ("stream", 5)):
        key = next(key for key in (f"{kind} {size} {number}" for number in range(100))
                   if nodes[-1] in cluster.replicas_and_others(key)[0])
        if kind == "stream":
            add(nodes[0], key, range(1, size + 1))
        else:
            run(nodes[0], fill(kind, key, range(1, size + 1)))
        run(nodes[0], [("PEXPIRE", key, DAY_MS)])
        writers.append(Writer(nodes, kind, key, range(1, size + 1)))
    return writers


def test_a_rolling_upgrade_under_load_loses_nothing():
    with old_cluster(4, SETTINGS) as cluster:
        nodes = cluster.nodes
        write_histories(nodes[0])
        run(nodes[0], fill("list", "long", range(8000)))
        writers = prepare_writers(cluster)
        converter = cluster.replicas_and_others("long")[0][0]
        with writing(writers):
            for node, program in ((nodes[0], BINARY), (nodes[1], BINARY), (nodes[1], OLD), (nodes[1], BINARY),
                                  (nodes[2], BINARY)):
                restart(node, program)
                advance(writers)
                await_repair(node, writers)
            assert not any(map(is_marked, nodes))
            nodes[0].kill()
            advance(writers)
            assert total(nodes[1:], "gramme_hints_held") > 0
            assert nodes[3].stop() == 0
            nodes[3].binary = BINARY
            nodes[3].start()
            eventually(lambda: has_counted_hints(nodes[3]), 30, "the last node has started")
            eventually(lambda: is_busy(replies(nodes[3], [encode("LLEN", "long")])[0]), 30, "the key waits for node 0")
            restart(nodes[0], BINARY)
            kill_during_conversion(converter, "long")
            restart(converter, BINARY)
            advance(writers)
        wait_healthy(nodes[0])
        for writer in writers:
            writer.check(nodes[0])
            eventually(lambda key=writer.key: replicas_agree(nodes[0], key), 60, f"the replicas of {writer.key} agree")
        assert contents(nodes[1], "long") == ("list", -1, [element(number) for number in range(8000)])
        Histories.check(nodes[2])
        await_purge(cluster, LIVE_KEYS + len(writers) + 1)
        nodes[0].kill()
        for writer in writers:
            writer.check(nodes[3])
        print(f"{sum(writer.acknowledged for writer in writers)} writes acknowledged, "
              f"{sum(len(writer.doubtful) + writer.sum_max - writer.sum_min for writer in writers)} in doubt")


def kill_during_conversion(converter, key):
    """GRAMME.EXPLAIN counts the root's own elements until the part has some."""
    def converted():
        return converter.explain([key])[0][0].get("element-values", 0)
    deadline = time.monotonic() + 90
    while (count := converted()) < 1000:
        assert time.monotonic() < deadline, "the conversion has not begun"
        time.sleep(0.005)
    converter.kill()
    assert count < 8000, "the conversion was over before the node could be killed"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
