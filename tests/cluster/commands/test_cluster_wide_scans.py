"""Who knows one address is told of the whole store: SCAN, KEYS, DBSIZE, RANDOMKEY and PUBSUB at any node, each key once,
with nodes down and nodes that have just come back. Clients of Redis Cluster find the port where each node tells of its
own share by themselves."""

import logging
import os
import signal
import subprocess
import sys

import redis
from redis.cluster import ClusterNode, RedisCluster

from harness import BINARY, WAIT_SECONDS, Cluster, Resp, encode, free_ports, replies, run_tests, wait_until

OFFSET = 5000  # the default
SETTINGS = {"partitions": 64}


class OneAddress(Cluster):
    def __init__(self, nodes, **settings):
        super().__init__(nodes, settings={**SETTINGS, **settings}, room=8, start=False)
        self.start()


def fill(node, keys):
    assert all(reply == "OK" for reply in replies(node, [encode("SET", key, "v") for key in keys], timeout=60))


def wait_informed(cluster):
    """The owners of a new cluster have met, and know that they lack nothing."""
    wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0" for node in cluster.nodes),
               "all owners have met")


def client_of(node):
    return redis.Redis(port=node.port, socket_timeout=60)


def told(node, count):
    with client_of(node) as client:
        return [key.decode() for key in client.scan_iter(count=count)]


def tells_all(nodes, keys):
    """Each of them, at its first word."""
    for node in nodes:
        with client_of(node) as client:
            assert client.dbsize() == len(keys), (node.index, client.dbsize(), len(keys))
            assert sorted(client.keys("*")) == sorted(key.encode() for key in keys), node.index
            assert (client.randomkey() is None) == (not keys)
        for count in (10, 1000):
            assert sorted(told(node, count)) == sorted(keys), node.index


def clear(node, pattern):
    """As Django's delete_pattern and its like do it."""
    with client_of(node) as client:
        for key in client.scan_iter(match=pattern, count=100):
            client.delete(key)


def live_through(nodes, **settings):
    with OneAddress(nodes, **settings) as cluster:
        first, last = cluster.nodes[0], cluster.nodes[-1]
        tells_all(cluster.nodes, [])  # and nobody has to wait in a new and empty one
        keys = [f"key:{number}" for number in range(500)]
        sessions = [f"session:{number}" for number in range(100)]
        fill(first, keys + sessions)
        tells_all(cluster.nodes, keys + sessions)
        with client_of(first) as client:
            drawn = {client.randomkey() for _ in range(100)}
            assert len(drawn) > 50, len(drawn)

        wait_informed(cluster)
        last.kill()
        others = cluster.nodes[:-1]
        tells_all(others, keys + sessions)
        clear(first, "session:*")
        late = [f"late:{number}" for number in range(100)]
        fill(first, late)
        tells_all(others, keys + late)

        last.start()  # it has what was deleted, and lacks what was written since
        cluster.wait_ready()
        tells_all([last, *others], keys + late)
        clear(last, "late:*")
        tells_all(cluster.nodes, keys)
        with client_of(first) as client:
            client.flushall()
        tells_all(cluster.nodes, [])


def test_three_nodes():
    live_through(3)


def test_five_nodes_with_threads():
    live_through(5, shards=2)


def test_in_memory():
    """Who comes back has nothing at all."""
    live_through(4, storage="memory")


def test_a_node_dies_in_mid_scan():
    """What is there from the first call to the last is told, and once, whoever is asked for the next part."""
    with OneAddress(4) as cluster:
        keys = [f"key:{number}" for number in range(3000)]
        fill(cluster.nodes[0], keys)
        wait_informed(cluster)
        found, cursor, calls = [], 0, 0
        while calls == 0 or cursor != 0:
            if calls == 10:
                cluster.nodes[3].kill()
            if calls == 20:
                cluster.nodes[3].start()
            with client_of(cluster.nodes[calls % 3]) as client:
                cursor, part = client.scan(cursor, count=50)
            found += part
            calls += 1
        assert calls > 25, calls
        assert sorted(found) == sorted(key.encode() for key in keys), (len(found), len(set(found)))


def test_listeners_of_all_nodes_are_told():
    with OneAddress(3, shards=2) as cluster:
        listeners = [node.connect() for node in cluster.nodes for _ in range(2)]
        for listener in listeners:
            listener.command("SUBSCRIBE", "news")
        listeners[0].command("PSUBSCRIBE", "n*")
        for node in cluster.nodes:
            with client_of(node) as client:
                assert client.pubsub_numsub("news", "none") == [(b"news", 6), (b"none", 0)]
                assert client.pubsub_channels() == [b"news"] and client.pubsub_numpat() == 1
            with Resp(node.port + OFFSET) as connection:
                assert connection.command("PUBSUB", "NUMSUB", "news") == [b"news", 2]
        for listener in listeners:
            listener.close()


def test_cluster_clients_count_nothing_twice():
    """They are given the ordinary port, and go where each node tells of its own share."""
    with OneAddress(4, **{"redis-mode": "cluster"}) as cluster:
        keys = [f"key:{number}" for number in range(1000)]
        fill(cluster.nodes[0], keys)
        wait_informed(cluster)
        node = cluster.nodes[1]
        client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", node.port)])
        assert {each.port for each in client.get_primaries()} == {each.port + OFFSET for each in cluster.nodes}
        wait_until(lambda: client.dbsize(target_nodes=RedisCluster.PRIMARIES) == len(keys), "every owner has all")
        assert sorted(client.scan_iter(count=100)) == sorted(key.encode() for key in keys)
        assert all(client.get(key) == b"v" for key in keys[:100])
        client.close()
        for word in ("SLOTS", "SHARDS", "NODES"):
            with node.connect() as connection:
                text = str(connection.command("CLUSTER", word))
            assert str(node.port + OFFSET) in text and str(node.port) not in text, text
        shown = subprocess.run(["redis-cli", "--cluster", "check", f"127.0.0.1:{node.port}"], capture_output=True,
                               text=True, timeout=90, check=False)
        assert shown.returncode == 0 and "All 16384 slots covered" in shown.stdout, shown.stdout + shown.stderr


def test_dev_clears_by_pattern():
    """The first thing that people run, and the address that they put into their settings."""
    with Cluster(0, start=False) as cluster:
        port = free_ports(3)
        dev = subprocess.Popen([BINARY, "dev", "--data", os.path.join(cluster.folder, "dev"), "--base-port", str(port)],
                               stdout=subprocess.PIPE, text=True)
        try:
            for line in dev.stdout:
                if line.startswith("ready"):
                    break
            with redis.Redis(port=port) as client, redis.Redis(port=port + 1) as other:
                wait_until(lambda: answers(client), "the new cluster tells of its keys")
                for number in range(300):
                    client.set(f"session:{number}", "x")
                for key in client.scan_iter("session:*"):
                    client.delete(key)
                left = sum(other.exists(f"session:{number}") for number in range(300))
                assert left == 0, f"{left} of 300 are left, without an error"
        finally:
            dev.send_signal(signal.SIGINT)
            dev.wait(WAIT_SECONDS)
            dev.stdout.close()


def answers(client):
    try:
        return client.dbsize() == 0
    except redis.RedisError:
        return False


if __name__ == "__main__":
    logging.disable()  # redis-py tells of each connection that a dead node refuses
    sys.exit(run_tests(globals()))
