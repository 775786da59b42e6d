"""Rolling upgrades while clients write through both APIs. `old` is a release's program, with that `protocol`."""

import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from harness import BINARY, Cluster, ReplyError, wait_until
from support.dynamodb_client import Client
from support.regions import RegionCluster
from workloads.dynamodb_faults import Worker, check_afterwards, create_bank
from workloads.rolling import wait_healthy

SETTINGS = {"exchange-period-ms": 1000, "partitions": 16, "shards": 2}
LOCK_BOTH = "redis.call('SET', KEYS[1], 1, 'EX', 900) return redis.call('SET', KEYS[2], 1, 'EX', 900)"
ORDER = """redis.call('SADD', KEYS[1], ARGV[1]) redis.call('EXPIRE', KEYS[1], 9000)
redis.call('INCRBY', KEYS[2], ARGV[1])"""


class Shopper:
    """Writes strings, a cart with a TTL and its total, through each node in turn."""

    def __init__(self, nodes, prefix, stopping):
        self.nodes = nodes
        self.order, self.cart, self.total = (prefix + name for name in ("order", "cart", "total"))
        self.acknowledged = []
        self.stopping = stopping

    def run(self):
        number = 0
        while not self.stopping.wait(0.03):
            number += 1
            try:
                with self.nodes[number % len(self.nodes)].connect() as connection:
                    connection.command("SET", f"{self.order}:{number}", number)
                    connection.command("EVAL", ORDER, 2, self.cart, self.total, number)
                self.acknowledged.append(number)
            except (OSError, ReplyError):
                pass

    def is_complete_at(self, node):
        cart = set(map(int, node.ask("SMEMBERS", self.cart)))
        orders = node.ask_all([("GET", f"{self.order}:{number}") for number in self.acknowledged])
        return (orders == [b"%d" % number for number in self.acknowledged] and cart >= set(self.acknowledged)
                and int(node.ask("GET", self.total)) == sum(cart) and 8000 < node.ask("TTL", self.cart) <= 9000)


def check_keys(nodes, step, kind):
    """Each node is the client's node for keys of each leader."""
    for prefix in (f"{kind}{number}:" for number in range(6)):
        for place, node in enumerate(nodes):
            keys = [f"{prefix}{step}:{node.index}:{name}" for name in "abc"]
            assert node.ask("SET", keys[0], 1, "NX", "EX", 900) == "OK"
            assert node.ask("EVAL", LOCK_BOTH, 2, *keys[1:]) == "OK"
            assert all(800 < nodes[0].ask("TTL", key) <= 900 for key in keys)
            assert node.ask("INCR", f"{prefix}id") == step * len(nodes) + place + 1


def upgrade_under_load(cluster, protocol, steps, local_nodes, *home):
    """Eventual keys are read back at once only through `local_nodes`, which share a region."""
    first = cluster.nodes[0]
    assert first.ask("GRAMME.KEYSPACE", "SET", "lin:", "consistency", "linearizable", *home) == "OK"
    create_bank(Client(first))
    stopping = threading.Event()
    workers = [Worker(cluster, seed, stopping) for seed in range(3)]
    shoppers = [Shopper(cluster.nodes, prefix, stopping) for prefix in ("", "lin:")]
    with ThreadPoolExecutor(len(workers + shoppers)) as pool:
        running = [pool.submit(each.run) for each in workers + shoppers]
        try:
            for step, (node, binary) in enumerate(steps):
                assert node.stop() == 0
                node.binary = binary
                node.start()
                cluster.wait_ready(30, [node])
                wait_healthy(node)
                check_keys(cluster.nodes, step, "lin:")
                check_keys(local_nodes, step, "")
                for done in (workers[0].paid, *(shopper.acknowledged for shopper in shoppers)):
                    await_growth(done)
        finally:
            stopping.set()
    for each in running:
        each.result()
    check_afterwards(Client(first), workers)
    wait_healthy(first)
    for node in cluster.nodes:
        wait_until(lambda node=node: shoppers[0].is_complete_at(node), "every region has all orders")
        assert shoppers[1].is_complete_at(node)
        log = node.log_text()
        assert f"protocol={protocol}" in log and "protocol=13" in log, log
        assert "level=error" not in log and "corrupt frame" not in log and "negotiated protocol" not in log, log
    print(f"{sum(len(worker.paid) for worker in workers)} transfers and "
          f"{sum(len(shopper.acknowledged) for shopper in shoppers)} orders were acknowledged")


def await_growth(items):
    goal = len(items) + 10
    wait_until(lambda: len(items) >= goal, "more writes are acknowledged")


def upgrade_one_region_with_a_rollback(old, protocol):
    with mock.patch.object(harness, "BINARY", old), Cluster(4, settings=SETTINGS, dynamodb=True) as cluster:
        steps = [(node, program) for program in (BINARY, old, BINARY) for node in cluster.nodes]
        upgrade_under_load(cluster, protocol, steps, cluster.nodes)


def upgrade_two_regions(old, protocol):
    with mock.patch.object(harness, "BINARY", old), \
            RegionCluster(round_trip_ms=10, settings=SETTINGS, dynamodb=True) as cluster:
        steps = [(cluster.nodes[index], BINARY) for index in (0, 3, 1, 2, 4, 5)]
        upgrade_under_load(cluster, protocol, steps, cluster.regions["east"], "home-region", "east")
