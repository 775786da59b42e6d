"""Databases 0 to 15 on real nodes: FLUSHDB empties its own, whatever stops, dies and comes back; a backup has them all."""

import sys

import redis

from backup.test_backup import Folder, back_up, restore
from harness import Cluster, run_tests, wait_until
from workloads.rolling import wait_healthy

SETTINGS = {"exchange-period-ms": 1000, "shards": 2}
KEYS = 200


def client_of(node, database):
    return redis.Redis(port=node.port, db=database, socket_timeout=60, decode_responses=True)


def fill(node, database, text):
    with client_of(node, database).pipeline(transaction=False) as batch:
        for number in range(KEYS):
            batch.set(f"k:{number}", f"{text} {number}")
        assert all(batch.execute())


def check(nodes, database, text):
    """Every node shows what was filled in; nothing when there is no text."""
    wanted = [f"{text} {number}" if text is not None else None for number in range(KEYS)]
    for node in nodes:
        found = client_of(node, database).mget([f"k:{number}" for number in range(KEYS)])
        assert found == wanted, f"node {node.index}, database {database}: {found[:5]}, not {wanted[:5]}"


def test_one_database_is_emptied_for_good():
    with Cluster(3, settings=SETTINGS) as cluster:
        nodes = cluster.nodes
        for database in (0, 1, 15):
            fill(nodes[database % 3], database, f"in {database}")
        nodes[2].stop()
        cluster.wait_connected()
        client_of(nodes[0], 1).flushdb()  # the stopped node keeps its copies, and learns of the flush later
        for node in nodes[:2]:  # at once: what its disk has of the flush is the floor
            node.kill()
        for node in nodes:
            node.start()
        cluster.wait_ready()
        check(nodes, 0, "in 0")
        check(nodes, 1, None)
        check(nodes, 15, "in 15")
        wait_until(lambda: all(int(node.info()["gramme_flush_swept"]) for node in nodes), "the space is swept")
        fill(nodes[0], 1, "again")
        client_of(nodes[1], 0).flushdb()
        check(nodes, 0, None)
        check(nodes, 1, "again")
        client_of(nodes[1], 0).flushall()
        for database in (0, 1, 15):
            check(nodes, database, None)


def test_keys_are_counted_in_their_database():
    with Cluster(1, settings={"replicas": 1, "shards": 2}) as cluster:
        node = cluster.nodes[0]
        fill(node, 0, "zero")
        fill(node, 1, "one")
        one = client_of(node, 1)
        one.delete("k:0")
        one.expire("k:1", 1000)
        assert one.dbsize() == KEYS - 1 and client_of(node, 0).dbsize() == KEYS and client_of(node, 2).dbsize() == 0
        for _ in range(2):
            wait_until(lambda: one.info("keyspace").get("db0", {}).get("keys") == KEYS, "all is counted")
            told = one.info("keyspace")
            assert set(told) == {"db0", "db1"} and told["db0"]["expires"] == 0, told
            assert told["db1"]["keys"] == KEYS - 1 and told["db1"]["expires"] == 1, told
            assert 900000 < told["db1"]["avg_ttl"] <= 1000000, told
            node.stop()  # the trees outlive a clean stop, and the counts with them
            node.start()
            cluster.wait_ready()


def test_a_backup_has_all_databases():
    with Folder() as folder:
        with Cluster(3, settings=SETTINGS) as old:
            wait_healthy(old.nodes[0])
            fill(old.nodes[0], 0, "zero")
            fill(old.nodes[1], 3, "three")
            paths = back_up(old, folder)
        with Cluster(3, settings=SETTINGS) as new:
            wait_healthy(new.nodes[0])
            told = restore(new, paths)
            assert told["restored"] == 2 * KEYS and told["failed"] == 0, told
            assert told["verified"] == told["verified_of"] > 0, told
            check(new.nodes, 0, "zero")
            check(new.nodes, 3, "three")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
