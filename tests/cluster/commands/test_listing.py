"""SCAN, KEYS, DBSIZE and RANDOMKEY on real nodes: each key is told of once, whoever asks all nodes."""

import subprocess
import sys

import redis
from redis.cluster import ClusterNode, RedisCluster

from harness import Cluster, ReplyError, encode, replies, run_tests, wait_until

KEYS = 2000


def scan(node, *options):
    """All that a node tells from cursor 0 to cursor 0, and how many answers that took."""
    found, cursor, answers = [], b"0", 0
    with node.connect() as connection:
        while True:
            cursor, keys = connection.command("SCAN", cursor, *options)
            found += keys
            answers += 1
            if cursor == b"0":
                return found, answers


def count(nodes):
    total = 0
    for node in nodes:
        with node.connect() as connection:
            total += connection.command("DBSIZE")
    return total


def count_if_known(nodes):
    """None while one of them says that it may lack data."""
    try:
        return count(nodes)
    except ReplyError as error:
        assert "catching up" in str(error), error
        return None


def fill(node, keys):
    assert all(reply == "OK" for reply in replies(node, [encode("SET", key, "v") for key in keys], timeout=60))


def told_once(nodes, keys):
    """By SCAN in steps of any size, by KEYS, and counted."""
    for options in (("COUNT", 7), ("COUNT", 1000), ()):
        found = [key for node in nodes for key in scan(node, *options)[0]]
        assert len(found) == len(set(found)), "a key was told of twice"
        assert set(found) == {key.encode() for key in keys}, len(found)
    listed = []
    for node in nodes:
        with node.connect() as connection:
            listed += connection.command("KEYS", "*")
    assert sorted(listed) == sorted(key.encode() for key in keys)
    assert count(nodes) == len(keys)


TYPES = {"string": "SET", "hash": "HSET {} a", "set": "SADD", "zset": "ZADD {} 1", "list": "RPUSH", "stream": "XADD {} * a"}


def make_of_each_type(node, count):
    keys = {}
    with node.connect() as connection:
        for kind, command in TYPES.items():
            keys[kind] = sorted(b"%s:%d" % (kind.encode(), index) for index in range(count))
            for key in keys[kind]:
                words = (command if "{}" in command else command + " {}").split()
                connection.command(*[key if word == "{}" else word for word in words], "1")
    return keys


def test_types_are_told_apart():
    """To clients that know one address, and to those that ask each node for its part."""
    for answers_for in ("cluster", "node"):
        settings = {"partitions": 64, "answers-for": answers_for, "moved-port-offset": 4 if answers_for == "cluster" else 0}
        with Cluster(3, settings=settings, room=4) as cluster:
            keys = make_of_each_type(cluster.nodes[0], 20)
            asked = cluster.nodes if answers_for == "node" else cluster.nodes[1:2]
            wait_until(lambda: count_if_known(asked) == 20 * len(keys), "each node has the keys that it lists")
            for kind, expected in keys.items():
                for options in ((), ("COUNT", 1000)):
                    found = [key for node in asked for key in scan(node, "TYPE", kind.upper(), *options)[0]]
                    assert sorted(found) == expected, (kind, found)
            for node in asked:
                assert scan(node, "TYPE", "none")[0] == scan(node, "TYPE", "nonsense")[0] == []
            with cluster.nodes[0].connect() as connection:
                connection.command("SET", "list:7", "text now")
            wait_until(lambda: [key for node in asked for key in scan(node, "TYPE", "string", "MATCH", "list*")[0]] ==
                       [b"list:7"], "who shows a key shows what it is now")


def live_through(kind):
    with Cluster(4, settings={"answers-for": "node", "storage": kind, "partitions": 256}) as cluster:
        nodes = cluster.nodes
        keys = [f"key:{index}" for index in range(KEYS)]
        fill(nodes[0], keys)
        wait_until(lambda: count_if_known(nodes) == KEYS, "every owner has every key")
        told_once(nodes, keys)
        shown = [scan(node)[0] for node in nodes]
        assert all(len(part) > KEYS / 8 for part in shown), [len(part) for part in shown]
        assert scan(nodes[0], "MATCH", "key:1?", "COUNT", 500)[0] == \
            [key for key in scan(nodes[0])[0] if len(key) == 6 and key.startswith(b"key:1")]
        assert scan(nodes[0], "TYPE", "hash")[0] == []
        with nodes[0].connect() as connection:
            drawn = {connection.command("RANDOMKEY") for _ in range(200)}
        assert len(drawn) > 50 and drawn <= set(shown[0]), len(drawn)

        client = RedisCluster(startup_nodes=[ClusterNode(nodes[0].host, nodes[0].port)])
        assert client.dbsize(target_nodes=RedisCluster.PRIMARIES) == KEYS
        assert len(list(client.scan_iter(count=200))) == KEYS
        assert len(client.keys("*", target_nodes=RedisCluster.PRIMARIES)) == KEYS
        client.close()
        plain = redis.Redis(nodes[1].host, nodes[1].port)
        assert sorted(plain.scan_iter(count=100)) == sorted(shown[1])
        plain.close()

        gone, kept = keys[:1000], keys[1000:]
        for node, part in ((nodes[1], gone[:500]), (nodes[2], gone[500:])):
            assert sum(replies(node, [encode("DEL", key) for key in part], timeout=60)) == len(part)
        wait_until(lambda: count(nodes) == len(kept), "deletions are counted everywhere")
        told_once(nodes, kept)

        nodes[3].kill()
        wait_until(lambda: count_if_known(nodes[:3]) == len(kept), "others show what it showed")
        told_once(nodes[:3], kept)
        if kind == "rocksdb":
            nodes[3].start()
            cluster.wait_ready()
            wait_until(lambda: count_if_known(nodes) == len(kept), "it shows its part again")
            told_once(nodes, kept)
            for node in nodes:
                assert node.stop() == 0
            for node in nodes:
                node.start()
            cluster.wait_ready()
            wait_until(lambda: count_if_known(nodes) == len(kept), "counts outlive a stop")
            told_once(nodes, kept)
            with nodes[0].connect() as connection:
                assert connection.command("FLUSHALL") == "OK"
            told_once(nodes, [])


def test_on_a_disk():
    live_through("rocksdb")


def test_in_memory():
    live_through("memory")


def test_what_stays_is_told_whatever_comes_and_goes():
    """Keys that are there throughout a scan are in it, under a load of others."""
    with Cluster(3, settings={"answers-for": "node", "storage": "memory", "partitions": 256}) as cluster:
        stay = [f"stay:{index}" for index in range(2000)]
        fill(cluster.nodes[0], stay)
        wait_until(lambda: count_if_known(cluster.nodes) == len(stay), "every owner has every key")
        load = subprocess.Popen(["redis-benchmark", "-p", str(cluster.nodes[1].port), "-t", "set", "-r", "5000", "-n",
                                 "100000000", "-c", "4", "-q"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            wait_until(lambda: count(cluster.nodes) > len(stay), "the other keys arrive")
            for _ in range(5):
                found = [key for node in cluster.nodes for key in scan(node, "COUNT", 100)[0]]
                assert {key.encode() for key in stay} <= set(found)
        finally:
            load.kill()
            load.wait()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
