"""Upgrades from the real release 0.6.0, whose program GRAMME_0_6_0 names. `make upgrading` builds it."""

import contextlib
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from harness import BINARY, Cluster, Node, ReplyError, run_tests, wait_until
from support.dynamodb_client import Client
from support.members import address, told
from upgrade.test_older_peer import ADVICE, logged_peers, output_of, reported_members
from workloads.dynamodb_faults import Worker, check_afterwards, create_bank
from workloads.rolling import wait_healthy

OLD = os.environ["GRAMME_0_6_0"]
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16, "shards": 2, "deadline-ms": 1000}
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
        while not self.stopping.wait(0.01):
            number += 1
            with contextlib.suppress(OSError, ReplyError), self.nodes[number % len(self.nodes)].connect() as connection:
                connection.command("SET", f"{self.order}:{number}", number)
                connection.command("EVAL", ORDER, 2, self.cart, self.total, number)
                self.acknowledged.append(number)

    def check(self, node):
        cart = set(map(int, node.ask("SMEMBERS", self.cart)))
        orders = node.ask_all([("GET", f"{self.order}:{number}") for number in self.acknowledged])
        assert orders == [b"%d" % number for number in self.acknowledged]
        assert cart >= set(self.acknowledged) and int(node.ask("GET", self.total)) == sum(cart)
        assert 8000 < node.ask("TTL", self.cart) <= 9000


def await_growth(*lists):
    goals = [len(items) + 10 for items in lists]
    wait_until(lambda: all(len(items) >= goal for items, goal in zip(lists, goals)), "more writes are acknowledged")


@contextlib.contextmanager
def old_cluster(**options):
    with mock.patch.object(harness, "BINARY", OLD), Cluster(3, settings=SETTINGS, **options) as cluster:
        yield cluster


@contextlib.contextmanager
def under_writes(cluster):
    """Yields a function that waits for more acknowledged writes. Afterwards, every node must have all of them."""
    first = cluster.nodes[0]
    assert first.ask("GRAMME.KEYSPACE", "SET", "lin:", "consistency", "linearizable") == "OK"
    create_bank(Client(first))
    stopping = threading.Event()
    worker = Worker(cluster, 1, stopping)
    shoppers = [Shopper(cluster.nodes, prefix, stopping) for prefix in ("", "lin:")]
    clients = worker.clients

    def await_writes(*without_quorum):
        """A request to a table waits long at a node without a quorum, so the worker avoids such a node."""
        worker.clients = [client for client, node in zip(clients, cluster.nodes) if node not in without_quorum]
        await_growth(worker.paid, *(shopper.acknowledged for shopper in shoppers))

    with ThreadPoolExecutor(1 + len(shoppers)) as pool:
        running = [pool.submit(each.run) for each in (worker, *shoppers)]
        try:
            yield await_writes
        finally:
            stopping.set()
    for each in running:
        each.result()
    wait_healthy(first)
    check_afterwards(Client(first), [worker])
    for node in cluster.nodes:
        for shopper in shoppers:
            shopper.check(node)
        assert int(node.info()["gramme_cluster_version"]) == told(node)["protocol"] == 14
        assert not reported_members(node)
    print(f"{len(worker.paid)} transfers and {sum(len(each.acknowledged) for each in shoppers)} orders are there")


def upgrade(node):
    assert node.stop() == 0
    node.binary = BINARY
    node.start()


def test_all_nodes_stop_and_start_with_the_new_release():
    with old_cluster(dynamodb=True) as cluster:
        with under_writes(cluster) as await_writes:
            await_writes()
            cluster.nodes[0].kill()
            for node in cluster.nodes[1:]:
                assert node.stop() == 0
            for node in cluster.nodes:
                node.binary = BINARY
            cluster.start()
            await_writes()
        assert not any(logged_peers(node) for node in cluster.nodes)


def await_advice(new_nodes, old_nodes):
    clients = {address(node) for node in old_nodes}
    for node in new_nodes:
        wait_until(lambda node=node: len(logged_peers(node)) >= len(old_nodes), "the node has logged the advice")
        wait_until(lambda node=node: reported_members(node) == clients, "the node reports the old members")
    for node in (new_nodes[0], old_nodes[0]):
        text = output_of("status", node)
        assert ADVICE in text, text


def test_nodes_that_are_upgraded_one_by_one_give_the_advice_and_lose_nothing():
    """The node with the lower id dials, so the first upgraded node dials one old node and is dialled by the other."""
    with old_cluster(dynamodb=True) as cluster, under_writes(cluster) as await_writes:
        lowest, middle, highest = sorted(cluster.nodes, key=lambda node: node.id)
        await_writes()
        upgrade(middle)
        await_advice([middle], [lowest, highest])
        await_writes(middle)
        upgrade(lowest)
        await_advice([lowest, middle], [highest])
        await_writes(highest)
        upgrade(highest)
        cluster.wait_ready()
        await_writes()


def test_a_joining_node_waits_until_the_cluster_is_upgraded():
    with old_cluster(room=1) as cluster:
        members = list(cluster.nodes)
        newcomer = cluster.add_node(members[:1])
        newcomer.binary = BINARY
        newcomer.start()
        wait_until(lambda: logged_peers(newcomer) == [address(members[0])], "the node has logged the advice")
        assert not told(members[0])["waiting"]
        for node in members:
            upgrade(node)
        cluster.wait_ready(nodes=members)
        wait_until(lambda: told(members[0])["waiting"], "the node waits to join")


def refusal_of_old_program(node):
    ended = subprocess.run([OLD, "server", "--config", node.config], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                           text=True, timeout=60, check=False)
    assert ended.returncode != 0, ended
    return ended.stdout


def test_the_old_program_refuses_an_upgraded_folder_and_cannot_join():
    with old_cluster(room=1) as cluster:
        first = cluster.nodes[0]
        assert first.ask("SET", "kept", "value") == "OK"
        for node in cluster.nodes:
            upgrade(node)
        cluster.wait_ready()
        for end in (Node.kill, Node.stop):
            for node in cluster.nodes:
                end(node)
                assert "data format 5" in refusal_of_old_program(node)
            cluster.start()
            assert first.ask("GET", "kept") == b"value"
        assert "release is older" in refusal_of_old_program(cluster.add_node([first]))


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
