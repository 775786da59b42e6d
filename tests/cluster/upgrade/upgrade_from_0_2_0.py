"""Upgrades from the real release 0.2.0, whose program GRAMME_0_2_0 names. `make upgrading` builds it."""

import contextlib
import itertools
import os
import random
import subprocess
import sys
import threading
import time

from backup.test_backup import DAY_MS, Folder, address, back_up
from backup.test_stored_collections import ALONE, add, ask, is_marked, numbers_of, replicas_agree
from harness import BINARY, Cluster, ReplyError, encode, eventually, replies, run_tests
from support.members import grow
from upgrade.old_collections import LIVE_KEYS, Histories, contents, element, fill, is_busy, patiently
from upgrade.test_old_data import await_purge, has_counted_hints, say, total
from workloads.rolling import wait_healthy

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


def test_a_node_that_upgrades_alone_is_refused_and_can_go_back():
    with old_cluster(3, SETTINGS) as cluster:
        nodes = cluster.nodes
        run(nodes[0], fill("zset", "paged", range(300)))
        wanted = contents(nodes[0], "paged")
        for node in nodes:
            wait_healthy(node)
            assert node.stop() == 0
            node.binary = BINARY
            node.start()
            eventually(lambda log=node.log_text: "upgrade all nodes to 0.5.0 first" in log(), 30, "the cause is logged")
            restart(node, OLD)
            assert contents(node, "paged") == wanted


# ---- an upgrade under load ----

class Writer(threading.Thread):
    """Changes one collection through random nodes, and remembers what must and what may be in it."""

    def __init__(self, nodes, kind, key, initial):
        super().__init__(daemon=True)
        self.nodes, self.kind, self.key = nodes, kind, key
        self.present, self.doubtful = [*initial], set()
        self.sum_min = self.sum_max = self.acknowledged = self.lost_pops = 0
        self.problems, self.stops = [], threading.Event()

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


def prepare_writers(cluster):
    nodes, writers = cluster.nodes, []
    for kind, size in (*((kind, 400) for kind in KINDS), ("hash", 5), ("zset", 5), ("stream", 5)):
        key = f"{kind} {size}"
        if kind == "stream":
            add(nodes[0], key, range(1, size + 1))
        else:
            run(nodes[0], fill(kind, key, range(1, size + 1)))
        run(nodes[0], [("PEXPIRE", key, DAY_MS)])
        writers.append(Writer(nodes, kind, key, range(1, size + 1)))
    return writers


def test_an_upgrade_under_load_loses_nothing():
    with old_cluster(4, SETTINGS) as cluster:
        nodes = cluster.nodes
        write_histories(nodes[0])
        run(nodes[0], fill("list", "long", range(8000)))
        writers = prepare_writers(cluster)
        converter = cluster.replicas_and_others("long")[0][0]
        with writing(writers):
            advance(writers)
            nodes[0].kill()
            advance(writers)
            assert total(nodes[1:], "gramme_hints_held") > 0
            for node in nodes[1:]:
                assert node.stop() == 0
            for node in nodes[1:]:
                node.binary = BINARY
                node.start()
            eventually(lambda: all(map(has_counted_hints, nodes[1:])), 30, "the nodes have started")
            advance(writers[len(KINDS):])  # the small collections, whose counters cannot be converted yet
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
