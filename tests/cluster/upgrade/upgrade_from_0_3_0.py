"""Rolling upgrades from the real release 0.3.0, whose program GRAMME_0_3_0 names. `make upgrading` builds it."""

import os
import sys
import threading
from unittest import mock

import harness
from harness import BINARY, Cluster, ReplyError, run_tests, wait_until
from support.regions import RegionCluster
from workloads.rolling import wait_healthy

OLD = os.environ["GRAMME_0_3_0"]
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16, "deadline-ms": 5000, "shards": 2}
ORDER = """redis.call('SADD', KEYS[1], ARGV[1]) redis.call('EXPIRE', KEYS[1], 9000)
redis.call('INCRBY', KEYS[2], ARGV[1])"""


class Shopper(threading.Thread):
    """Writes strings, a cart with a TTL and its total, through each node in turn."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes = nodes
        self.acknowledged = []
        self.stopped = threading.Event()
        self.pause = threading.Lock()

    def run(self):
        number = 0
        while not self.stopped.wait(0.01):
            number += 1
            try:
                with self.pause, self.nodes[number % len(self.nodes)].connect() as connection:
                    connection.command("SET", f"order:{number}", number)
                    connection.command("EVAL", ORDER, 2, "cart", "total", number)
                self.acknowledged.append(number)
            except (OSError, ReplyError):
                pass

    def advance(self):
        goal = len(self.acknowledged) + 60
        wait_until(lambda: len(self.acknowledged) >= goal, "more orders are acknowledged")


def check_commands(node, key):
    """The messages of these commands differ between the two protocols."""
    large = b"x" * 2_000_000
    with node.connect() as connection:
        for words, expected in ((("SET", key, large), "OK"), (("GET", key), large), (("DEL", key), 1),
                                (("WATCH", key, key + " absent"), "OK"), (("MULTI",), "OK"),
                                (("RPUSH", key, "a"), "QUEUED"), (("EXEC",), [1]), (("EXPIRE", key, 9000), 1),
                                (("PERSIST", key), 1), (("DEL", key), 1), (("ZADD", key, "NX", 1, "a"), 1)):
            assert connection.command(*words) == expected, (node.index, words[:2])


def upgrade(cluster, order):
    wait_healthy(cluster.nodes[0])
    assert all("protocol=10" in node.log_text() for node in cluster.nodes)
    shopper = Shopper(cluster.nodes)
    shopper.start()
    for node in (cluster.nodes[index] for index in order):
        shopper.advance()
        assert node.stop() == 0
        node.binary = BINARY
        node.start()
        cluster.wait_ready(30, [node])
        shopper.advance()
        with shopper.pause:  # wait-healthy needs a moment without writes to the cart (docs/operations/upgrade.md)
            wait_healthy(node)
        for other in cluster.nodes:
            check_commands(other, f"key {node.index} {other.index}")
    shopper.advance()
    shopper.stopped.set()
    shopper.join()
    wait_healthy(cluster.nodes[0])
    orders = shopper.acknowledged
    for node in cluster.nodes:
        cart = set(map(int, node.ask("SMEMBERS", "cart")))
        assert cart >= set(orders) and int(node.ask("GET", "total")) == sum(cart)
        assert 8000 < node.ask("TTL", "cart") <= 9000
        assert list(map(int, node.ask_all([("GET", f"order:{number}") for number in orders]))) == orders
        assert "protocol=12" in node.log_text() and "event=refused" not in node.log_text()
    print(f"{len(orders)} of {orders[-1]} orders were acknowledged")


def test_one_region():
    with mock.patch.object(harness, "BINARY", OLD), Cluster(4, settings=SETTINGS) as cluster:
        upgrade(cluster, range(4))


def test_two_regions():
    with mock.patch.object(harness, "BINARY", OLD), RegionCluster(round_trip_ms=20, settings=SETTINGS) as cluster:
        upgrade(cluster, (0, 3, 1, 2, 4, 5))


def test_access_keys_wait_for_the_last_member():
    def is_accepted(*words):
        try:
            return bool(cluster.nodes[0].ask(*words))
        except ReplyError as error:
            assert "every member to be upgraded" in str(error), error
            return False

    def upgrade_node(node):
        assert not node.is_running() or node.stop() == 0
        node.binary = BINARY
        cluster.write_config(node, {"dynamodb-secret": "5" * 32})
        starts = node.log_text().count('for="peers"')
        node.start()
        wait_until(lambda: node.log_text().count('for="peers"') > starts, "the node listens")
        node.wait_reachable(sum(other.is_running() for other in cluster.nodes))

    with mock.patch.object(harness, "BINARY", OLD), Cluster(3, settings=SETTINGS) as cluster:
        upgrade_node(cluster.nodes[0])
        assert is_accepted("ACL", "SETUSER", "shop", "on", "+dynamodb|getitem")
        assert not is_accepted("GRAMME.ACCESSKEY", "CREATE", "shop")
        assert not is_accepted("ACL", "SETUSER", "shop", "accesskey:" + "A" * 20)
        # After a restart, the node has never heard which release the stopped member runs.
        assert cluster.nodes[2].stop() == 0
        upgrade_node(cluster.nodes[1])
        upgrade_node(cluster.nodes[0])
        assert not is_accepted("GRAMME.ACCESSKEY", "CREATE", "shop")
        upgrade_node(cluster.nodes[2])
        wait_until(lambda: is_accepted("GRAMME.ACCESSKEY", "CREATE", "shop"), "access keys can be created")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
