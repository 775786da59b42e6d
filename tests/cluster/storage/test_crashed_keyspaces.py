"""After a crash a node distrusts only the keys that it acknowledged without an fsync."""

import sys

from harness import Cluster, encode, replies, run_tests, wait_until


def restart_two_after_killing_all(cluster):
    for node in cluster.nodes:
        wait_until(lambda node=node: node.info("health")["gramme_health_partitions_met"] == "64", "in sync")
    # A write that all nodes sync also makes it durable that they are in sync.
    set_keyspace(cluster, "SET", "other:", "read-quorum", 3)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes[:2]:
        node.start()
    wait_until(lambda: read(cluster, "absent") is None, "a sync keyspace answers with one owner down")


def read(cluster, key):
    try:
        return replies(cluster.nodes[0], [encode("GET", key)])[0]
    except (OSError, AssertionError) as error:
        return error


def set_keyspace(cluster, *words):
    request = encode("GRAMME.KEYSPACE", *words)
    wait_until(lambda: replies(cluster.nodes[0], [request]) == ["OK"], "the keyspace is changed")


def test_only_keyspaces_that_were_not_synced_wait_for_the_other_owners():
    with Cluster(3, settings={"shards": 2}) as cluster:
        set_keyspace(cluster, "SET", "cache:", "durability", "none")
        set_keyspace(cluster, "SET", "removed:", "durability", "none")
        set_keyspace(cluster, "SET", "changed:", "durability", "interval")
        set_keyspace(cluster, "DEL", "removed:")
        set_keyspace(cluster, "SET", "changed:", "durability", "sync")
        restart_two_after_killing_all(cluster)
        for key in ("removed:absent", "changed:absent"):
            wait_until(lambda key=key: read(cluster, key) is None, f"{key} is answered")
        assert str(read(cluster, "cache:absent")).startswith("NOQUORUM")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
