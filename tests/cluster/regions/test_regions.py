"""Replication between regions: each write crosses once, whether it is shipped at once or after a separation."""

import contextlib
import os
import sys

from harness import ReplyError, encode, eventually, run_tests, wait_until
from support.members import told, wait_for_newcomers
from support.regions import RegionCluster, ask

SECONDS = 90
VALUE_BYTES = 20000
# Routine syncs would hide a write that left no mark.
PATIENT = {"deadline-ms": 10000, "exchange-period-ms": 20000}


def arrives(node, expected, *words):
    eventually(lambda: ask(node, *words) == expected, SECONDS, f"{words[:2]} at node {node.index}")


def write_values(nodes, prefix, count=100):
    values = {f"{prefix}:{number}": os.urandom(VALUE_BYTES) for number in range(count)}
    for number, (key, value) in enumerate(values.items()):
        ask(nodes[number % len(nodes)], "SET", key, value)
    return values


def assert_crosses_once(cluster, node, values, before):
    for key, value in values.items():
        arrives(node, value, "GET", key)
    times = (cluster.bytes_between_regions() - before) / (len(values) * VALUE_BYTES)
    assert 1 <= times < 2, f"each value crossed {times:.2f} times"


def total(nodes, field):
    return sum(int(node.info()[field]) for node in nodes)


def separate_and_wait(cluster):
    """Later writes then do not wait in a socket."""
    cluster.separate()
    eventually(lambda: all(total([node], "gramme_members_reachable") == len(nodes)
                           for nodes in cluster.regions.values() for node in nodes), SECONDS,
               "the regions have lost each other")


def change_members(node, *words):
    version = told(node)["version"]

    def has_begun():
        """A change can take effect after an error, so only the version tells."""
        with node.connect() as connection, contextlib.suppress(ReplyError):
            connection.command("GRAMME.MEMBERS", "CHANGE", *words)
        return told(node)["version"] > version

    eventually(has_begun, SECONDS, "the change begins")
    eventually(lambda: (status := told(node))["settled"] and status["version"] > version, SECONDS, "the change ends")


def joins(nodes):
    return [word for node in nodes for word in
            ("JOIN", node.id, node.zone, 1, f"{node.host}:{node.port}", f"{node.host}:{node.peer_port}")]


def test_writes_cross_once_and_merge_after_a_separation():
    with RegionCluster(settings={**PATIENT, "shards": 2, "keyspace all:": "write-scope all-regions"}) as cluster:
        east, west = cluster.regions.values()
        before = cluster.bytes_between_regions()
        assert_crosses_once(cluster, west[0], write_values(east, "early"), before)
        with west[1].connect(SECONDS) as worker:
            worker.send(encode("BLPOP", "jobs", 0))
            ask(east[0], "RPUSH", "jobs", "first")
            assert worker.read_reply() == [b"jobs", b"first"]
        ask(east[0], "RPUSH", "draft", *[b"x" * 1000] * 1000)
        assert ask(east[1], "RENAME", "draft", "all:final") == "OK"

        separate_and_wait(cluster)
        assert ask(west[0], "LLEN", "all:final") == 1000
        for side, nodes in cluster.regions.items():
            ask(nodes[0], "INCRBY", "visits", 21)
            ask(nodes[1], "SADD", "large", *[f"{side}:{number}" for number in range(3000)])
        ask(west[2], "DEL", "early:0")
        late = write_values(east, "late")
        before = cluster.bytes_between_regions()
        cluster.heal()
        assert_crosses_once(cluster, west[0], late, before)
        for node in east[2], west[2]:
            arrives(node, b"42", "GET", "visits")
            arrives(node, 6000, "SCARD", "large")
            arrives(node, None, "GET", "early:0")
        eventually(lambda: all(total([node], "gramme_tombstones_reaped") for node in cluster.nodes), SECONDS,
                   "every node has purged the tombstone")


def test_a_backlog_outlives_its_coordinator_and_a_restart_of_its_region():
    with RegionCluster(settings={**PATIENT, "exchange-period-ms": 600000}) as cluster:
        east, west = cluster.regions.values()
        for killed, restarted in (east, east), (east[:1], []):
            separate_and_wait(cluster)
            values = write_values(east[:1], f"after-{len(killed)}", 20)
            for node in killed:
                node.kill()
            for node in restarted:
                node.start()
            cluster.heal()
            cluster.wait_ready(SECONDS, restarted)
            arrives(west[0], list(values.values()), "MGET", *values)


def test_a_write_that_was_evicted_during_a_separation_removes_the_older_value():
    settings = {**PATIENT, "exchange-period-ms": 600000,
                "keyspace cache:": "maxmemory 2mb maxmemory-policy allkeys-lru"}
    with RegionCluster({"east": 1, "west": 1}, replicas=1, settings=settings) as cluster:
        east, west = cluster.nodes
        keys = [f"cache:{number}" for number in range(300)]
        ask(east, "MSET", *[word for key in keys for word in (key, "old")])
        arrives(west, [b"old"] * len(keys), "MGET", *keys)
        separate_and_wait(cluster)
        for key in keys:
            ask(east, "SET", key, "n" * VALUE_BYTES)
        wait_until(lambda: ask(east, "EXISTS", *keys) < len(keys) / 2, "most keys are evicted")
        ask(east, "DEL", *[key for key in keys if ask(east, "EXISTS", key)])  # so that west has no need to evict
        with east.connect(SECONDS) as connection:
            connection.command("SET", "last", 1)
            cluster.heal()
            assert connection.command("WAIT", 1, 0) == 1
        assert ask(west, "EXISTS", *keys) == 0


def test_a_cluster_moves_to_a_new_region():
    with RegionCluster({"east": 3}, declared=False, room=3, settings={"deadline-ms": 10000}) as cluster:
        east = cluster.regions["east"]
        values = write_values(east, "key")
        ask(east[0], "RPUSH", "large", *range(3000))
        change_members(east[0], "REGION", "east", 3)
        west = cluster.start_newcomers("west", 3, east)
        wait_for_newcomers(east, west)
        change_members(east[0], "REGION", "west", 3, *joins(west))
        eventually(lambda: all(told(node)["settled"] for node in west), SECONDS, "the new region knows that it serves")
        cluster.separate()
        assert ask(west[0], "MGET", *values) == list(values.values())
        assert ask(west[1], "LLEN", "large") == 3000
        assert_crosses_once(cluster, west[0], values, 0)

        last = write_values(east, "last", 20)
        cluster.heal()
        cluster.wait_ready(SECONDS)
        change_members(west[0], *[word for node in east for word in ("LEAVE", node.id)])
        assert [node.process.wait(SECONDS) for node in east] == [0, 0, 0]
        assert ask(west[2], "MGET", *last) == list(last.values())
        assert_crosses_once(cluster, west[0], values | last, 0)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
