"""Shards that have no partitions serve clients like any other."""

import contextlib
import sys

from harness import Cluster, run_tests_on, wait_until
from pubsub.test_tracking import Client
from support.subscriber import Subscriber
from workloads.rolling import wait_healthy

SHARDS = (17, 2, 19)
SETTINGS = {"storage": "memory", "partitions": 16, "deadline-ms": 10000, "notify-keyspace-events": "E$"}


@contextlib.contextmanager
def client_of_each_shard(node, connect):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(connect()) for _ in range(SHARDS[node.index])]


def test_every_shard_becomes_ready(cluster):
    for node in cluster.nodes:
        with client_of_each_shard(node, node.connect) as clients:
            wait_until(lambda: all(b"gramme_ready:1" in client.command("INFO", "cluster") for client in clients),
                       "every shard is ready")
    wait_healthy(cluster.nodes[0])


def test_every_shard_has_transactions_events_and_tracking(cluster):
    node, other, _ = cluster.nodes
    keys = [f"key{number}" for number in range(SHARDS[0])]
    with Subscriber(other.port) as subscriber, other.connect() as writer, \
            client_of_each_shard(node, lambda: Client(node, "BCAST", "PREFIX", "cached")) as clients:
        for client, key in zip(clients, keys):
            assert client.command("MSET", key, 1, "shared", 1) == "OK"
        subscriber.await_keys("set", keys)
        writer.command("SET", "cached", 1)
        for client in clients:
            client.expect("cached")


if __name__ == "__main__":
    NODE_SETTINGS = {index: {"shards": count} for index, count in enumerate(SHARDS)}
    sys.exit(run_tests_on(Cluster(settings=SETTINGS, node_settings=NODE_SETTINGS), globals()))
