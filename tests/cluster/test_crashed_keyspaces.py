#!/usr/bin/python3
"""After a crash a node distrusts only the keys that it acknowledged without an fsync."""

import sys

from harness import Cluster, encode, eventually, replies, run_tests


def restart_two_after_killing_all(cluster):
    for node in cluster.nodes:
        eventually(lambda node=node: node.info("health")["gramme_health_partitions_met"] == "1024", 60, "in sync")
    # A write that all nodes sync also makes it durable that they are in sync.
    set_keyspace(cluster, "SET", "other:", "read-quorum", 3)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes[:2]:
        node.start()
    eventually(lambda: read(cluster, "absent") is None, 30, "a sync keyspace answers with one owner down")


def read(cluster, key):
    try:
        return replies(cluster.nodes[0], [encode("GET", key)])[0]
    except (OSError, AssertionError) as error:
        return error


def set_keyspace(cluster, *words):
    request = encode("GRAMME.KEYSPACE", *words)
    eventually(lambda: replies(cluster.nodes[0], [request]) == ["OK"], 30, "the keyspace is changed")


def test_only_keyspaces_that_were_not_synced_wait_for_the_other_owners():
    with Cluster(3, settings={"shards": 2}) as cluster:
        set_keyspace(cluster, "SET", "cache:", "durability", "none")
        set_keyspace(cluster, "SET", "removed:", "durability", "none")
        set_keyspace(cluster, "SET", "changed:", "durability", "interval")
        set_keyspace(cluster, "DEL", "removed:")
        set_keyspace(cluster, "SET", "changed:", "durability", "sync")
        restart_two_after_killing_all(cluster)
        for key in ("removed:absent", "changed:absent"):
            eventually(lambda key=key: read(cluster, key) is None, 30, f"{key} is answered")
        assert str(read(cluster, "cache:absent")).startswith("NOQUORUM")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
