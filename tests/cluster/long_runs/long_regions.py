"""Acceptance runs with two regions: a long separation, and the loss of the region that a cluster began with."""

import collections
import itertools
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from faults.test_failure_detection import all_say
from harness import ReplyError, encode, eventually, replies
from support.members import address, commit, gramme_cluster, told, wait_for_newcomers, wait_settled
from support.regions import RegionCluster

DEFAULTS = {"partitions": 1024}
CARTS, COUNTERS, BOARDS, STREAMS, PLAYERS, SESSIONS = 5000, 200, 4, 4, 20_000, 20_000


def run(node, commands):
    found = replies(node, [encode(*words) for words in commands], 120)
    errors = [reply for reply in found if isinstance(reply, ReplyError)]
    assert not errors, f"{len(errors)} errors, such as {errors[0]}"
    return found


def wait_until_shipped(cluster):
    def has_no_lag():
        time.sleep(0.2)
        return all(link["lag-ms"] == 0 for link in told(cluster.nodes[0])["region-links"])

    eventually(has_no_lag, 600, "no region lags")


class Shoppers:
    """The clients of one region, and what the cluster has acknowledged to them."""

    def __init__(self, region, nodes):
        self.region, self.nodes = region, nodes
        self.rng = random.Random(region)
        self.added, self.removed, self.events = set(), set(), set()
        self.sums = collections.Counter()
        self.ended_sessions = set()
        self.commands = 0

    def visit(self, number):
        """Returns the commands of one visit. Both regions remove the same old items and sessions."""
        draw = self.rng.randrange
        name = f"{self.region}-{number}"
        item, old_item = (f"cart:{draw(CARTS)}", name), (f"cart:{draw(CARTS)}", f"old-{draw(5)}")
        counter, board, player = f"views:{draw(COUNTERS)}", f"board:{draw(BOARDS)}", f"player-{draw(PLAYERS)}"
        stream, session = f"events:{draw(STREAMS)}", f"session:{draw(SESSIONS)}"
        self.added.add(item)
        self.sums.update([(counter, ""), (board, player)])
        self.events.add((stream, name))
        commands = [("HSET", *item, 1), ("INCR", counter), ("ZINCRBY", board, 1, player),
                    ("XADD", stream, "*", "by", name)]
        if number % 8 == 0:
            self.removed |= {item, old_item}
            self.ended_sessions.add(session)
            commands += [("HDEL", *item), ("HDEL", *old_item), ("DEL", session)]
        return commands

    def shop(self, seconds):
        """Sends 100 visits a second. Any error ends the run."""
        began = time.monotonic()
        for batch in range(10 * seconds):
            commands = [words for _ in range(10) for words in self.visit(len(self.added))]
            self.commands += len(run(self.rng.choice(self.nodes), commands))
            time.sleep(max(0, began + (batch + 1) / 10 - time.monotonic()))


def check_shop(node, old_items, east, west):
    def read(prefix, count, command, *arguments):
        keys = [f"{prefix}:{number}" for number in range(count)]
        return zip(keys, run(node, [(command, key, *arguments) for key in keys]))

    items = {(key, field.decode()) for key, fields in read("cart", CARTS, "HKEYS") for field in fields}
    assert items == (old_items | east.added | west.added) - east.removed - west.removed, "the carts differ"
    sums = collections.Counter({(key, ""): int(value or 0) for key, value in read("views", COUNTERS, "GET")})
    for key, scores in read("board", BOARDS, "ZRANGE", 0, -1, "WITHSCORES"):
        sums.update({(key, player.decode()): int(score) for player, score in zip(scores[::2], scores[1::2])})
    assert sums == east.sums + west.sums, "the counters or leaderboards differ"
    events = [(key, fields[1].decode()) for key, entries in read("events", STREAMS, "XRANGE", "-", "+")
              for _, fields in entries]
    assert sorted(events) == sorted(east.events | west.events), "the streams differ"
    ended = {key for key, value in read("session", SESSIONS, "GET") if value is None}
    assert ended == east.ended_sessions | west.ended_sessions, "the sessions differ"


def regions_separated():
    """Two regions change the same carts, counters, leaderboards and streams, apart for ACCEPTANCE_SECONDS."""
    seconds = int(os.environ.get("ACCEPTANCE_SECONDS", 600))
    with RegionCluster(settings=DEFAULTS) as cluster, ThreadPoolExecutor() as pool:
        sides = [Shoppers(*region) for region in cluster.regions.items()]
        old_items = {(f"cart:{cart}", f"old-{number}") for cart in range(CARTS) for number in range(5)}
        run(cluster.nodes[0], [("HSET", *item, 1) for item in old_items])
        run(cluster.nodes[0], [("SET", f"session:{number}", "open") for number in range(SESSIONS)])
        time.sleep(2)  # the lag is sampled
        wait_until_shipped(cluster)
        shopping = [pool.submit(side.shop, 5 + seconds) for side in sides]
        time.sleep(5)
        cluster.separate()
        for side in shopping:
            side.result()
        before, began = cluster.bytes_between_regions(), time.monotonic()
        cluster.heal()
        wait_until_shipped(cluster)
        print(f"{sum(side.commands for side in sides)} commands without an error; {seconds} s apart; converged in "
              f"{time.monotonic() - began:.1f} s with {(cluster.bytes_between_regions() - before) / 1e6:.1f} MB")
        for node in cluster.nodes:
            check_shop(node, old_items, *sides)


def write_and_wait(node, prefix, written, counted):
    """Writes until the node is gone, and collects its keys, and those for which WAIT has counted a remote copy."""
    try:
        with node.connect() as connection:
            for number in itertools.count():
                connection.command("SET", f"{prefix}:{number}", "counted")
                written.append(f"{prefix}:{number}")
                if connection.command("WAIT", 2, 200) >= 2:
                    counted.append(f"{prefix}:{number}")
    except (OSError, ReplyError):
        pass


def change_region(node, *words):
    gramme_cluster("region", *words, address(node))
    return wait_settled(node, commit(node), 1800)


def region_added_and_lost():
    """A second region joins a cluster of KEYS (1,000,000) values of VALUE_BYTES (200). Then the first is destroyed."""
    count, size = int(os.environ.get("KEYS", 1_000_000)), int(os.environ.get("VALUE_BYTES", 200))
    rng = random.Random(1)
    values = {f"key:{number}": rng.randbytes(size) for number in range(count)}
    with RegionCluster({"east": 3}, declared=False, room=3, settings=DEFAULTS) as cluster:
        east, written, counted = cluster.regions["east"], [], []
        run(east[0], [("SET", *pair) for pair in values.items()])
        change_region(east[0], "name", "east")
        west = cluster.start_newcomers("west", 3, east)
        wait_for_newcomers(east, west)
        writers = [threading.Thread(target=write_and_wait, args=(node, f"writer-{number}", written, counted),
                                    daemon=True)
                   for number, node in enumerate(east * 4)]
        for writer in writers:
            writer.start()
        took = change_region(east[0], "add", "west", "3")
        shipped = sum(int(node.info()["gramme_region_objects_synced"]) for node in cluster.nodes)
        keys = count + len(written)  # the writers' keys have to cross too
        times = cluster.bytes_between_regions() / sum(len(key) + size for key in values)
        print(f"the region was filled in {took} s; {shipped} objects crossed for {keys} keys, and {times:.2f} times "
              "the bytes of the keys and values", flush=True)
        assert shipped < 1.05 * keys and times < 1.5
        eventually(lambda: len(counted) > 2000, 120, "WAIT counts remote copies")
        cluster.separate()
        time.sleep(2)  # the writes of these seconds are lost, and WAIT must not count them
        for node in east:
            node.kill()
        for writer in writers:
            writer.join()
        eventually(lambda: all(all_say(west, node, "dead") for node in east), 60, "the survivors notice the loss")
        removal = ("region", "remove", "east", "--lost", address(west[0]))
        version = told(west[0])["version"]
        gramme_cluster(*removal, "--confirm", gramme_cluster(*removal).split("--confirm ")[-1].split()[0], seconds=600)
        wait_settled(west[0], version, 600)
        values.update(dict.fromkeys(counted, b"counted"))
        found = run(west[1], [("GET", key) for key in values])
        wrong = sum(value != wanted for value, wanted in zip(found, values.values()))
        print(f"{wrong} keys are wrong, of {count} old ones and {len(counted)} that WAIT had counted")
        assert wrong == 0
