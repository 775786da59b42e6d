"""A rolling upgrade from the real release 0.4.0, whose program GRAMME_0_4_0 names. `make upgrading` builds it."""

import os
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from backup.test_backup import Folder, address, gramme
from harness import BINARY, Cluster, ReplyError, run_tests, wait_until
from support.dynamodb_client import Client, canonical, item
from support.regions import RegionCluster
from workloads.dynamodb_faults import Worker, check_afterwards, create_bank
from workloads.rolling import wait_healthy

OLD = os.environ["GRAMME_0_4_0"]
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


def upgrade_under_load(cluster, steps, local_nodes, *home):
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
        assert "protocol=11" in log and "protocol=12" in log, log
        assert "level=error" not in log and "corrupt frame" not in log and "negotiated protocol" not in log, log
    print(f"{sum(len(worker.paid) for worker in workers)} transfers and "
          f"{sum(len(shopper.acknowledged) for shopper in shoppers)} orders were acknowledged")


def await_growth(items):
    goal = len(items) + 10
    wait_until(lambda: len(items) >= goal, "more writes are acknowledged")


def test_one_region_with_a_rollback():
    with mock.patch.object(harness, "BINARY", OLD), Cluster(4, settings=SETTINGS, dynamodb=True) as cluster:
        first, *others = cluster.nodes
        steps = [(first, BINARY), (first, OLD), *((node, BINARY) for node in others), (first, BINARY)]
        upgrade_under_load(cluster, steps, cluster.nodes)


def test_two_regions():
    with mock.patch.object(harness, "BINARY", OLD), \
            RegionCluster(round_trip_ms=10, settings=SETTINGS, dynamodb=True) as cluster:
        steps = [(cluster.nodes[index], BINARY) for index in (0, 3, 1, 2, 4, 5)]
        upgrade_under_load(cluster, steps, cluster.regions["east"], "home-region", "east")


def test_an_empty_node_asks_a_seed_of_the_other_release():
    for seed_binary, node_binary in ((OLD, BINARY), (BINARY, OLD)):
        with mock.patch.object(harness, "BINARY", OLD), Cluster(2, settings=SETTINGS) as cluster:
            seed, node = cluster.nodes
            seed.ask("SET", "kept", "value")
            assert seed.stop() == 0 and node.stop() == 0
            shutil.rmtree(node.folder)
            cluster.write_config(node, {}, [seed])
            seed.binary, node.binary = seed_binary, node_binary
            cluster.start()
            cluster.wait_in_sync()
            assert node.ask("GET", "kept") == b"value"


def test_old_iterators_work_while_the_table_grows():
    with mock.patch.object(harness, "BINARY", OLD), Cluster(1, settings=SETTINGS, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        items = [item(id=number) for number in range(30)]
        old = Client(node)
        old.create("logged", ["id"], {"id": "N"}, buckets=2,
                   StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
        old.put_all("logged", items[:10])
        arn = old.DescribeTable(TableName="logged")["Table"]["LatestStreamArn"]
        iterators = [old.GetShardIterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="LATEST")
                     for shard in old.DescribeStream(StreamArn=arn)["StreamDescription"]["Shards"]]
        assert node.stop() == 0
        node.binary = BINARY
        node.start()
        cluster.wait_ready(30, [node])
        new = Client(node)
        new.put_all("logged", items[10:20])
        new.grow("logged")
        pages = [new.GetRecords(**iterator) for iterator in iterators]
        assert canonical([record["dynamodb"]["NewImage"] for page in pages for record in page["Records"]]) == \
            canonical(items[10:20])
        assert not all("NextShardIterator" in page for page in pages), "the split has closed a shard"
        new.put_all("logged", items[20:])
        assert canonical(new.replay_stream("logged")) == canonical(items)


def test_a_rollback_after_recovery_and_an_export():
    with Folder() as folder, Cluster(1, settings=SETTINGS, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        items = [item(id=number) for number in range(30)]
        new = Client(node)
        new.create("orders", ["id"], {"id": "N"}, buckets=2)
        for is_enabled, written in ((True, items[:10]), (False, items[10:20])):
            new.UpdateContinuousBackups(TableName="orders",
                                        PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": is_enabled})
            new.put_all("orders", written)
        assert gramme("export", f"{folder}/s3", "--table", "orders", address(cluster)).returncode == 0
        assert new.ListBackups(BackupType="ALL")["BackupSummaries"] == []
        assert node.stop() == 0
        node.binary = OLD
        node.start()
        cluster.wait_ready(30, [node])
        old = Client(node)
        old.put_all("orders", items[20:])
        assert old.ListTables()["TableNames"] == ["orders"]
        assert canonical(old.items("Scan", TableName="orders")) == canonical(items)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
