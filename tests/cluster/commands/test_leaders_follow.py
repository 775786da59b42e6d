"""The leaders move to the node that the clients use, and back, while those clients work."""

import contextlib
import itertools
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from dynamodb.test_dynamodb_data import call, create, index, item, scan, strings
from harness import Cluster, Node, Resp, encode, run_tests, wait_until


class Clients:
    """Each client repeats its step at one of `self.nodes`, which may change at any time."""

    def __init__(self, cluster: Cluster) -> None:
        self.all = cluster.nodes
        self.nodes = cluster.nodes[:1]
        self.is_over = False
        self.errors: list[Exception] = []
        self.longest_s = 0.0
        self.threads: list[threading.Thread] = []

    def start(self, step: Callable[[Node, Resp, int], Any], pause_s: float = 0) -> None:
        self.threads.append(threading.Thread(target=self.run, args=(step, pause_s), daemon=True))
        self.threads[-1].start()

    def run(self, step: Callable[[Node, Resp, int], Any], pause_s: float) -> None:
        try:
            with contextlib.ExitStack() as stack:
                connections = {node: stack.enter_context(node.connect()) for node in self.all}
                for number in itertools.takewhile(lambda _: not self.is_over, itertools.count()):
                    nodes = self.nodes
                    node, began = nodes[number % len(nodes)], time.monotonic()
                    step(node, connections[node], number)
                    self.longest_s = max(self.longest_s, time.monotonic() - began)
                    time.sleep(pause_s)
        except Exception as error:
            self.errors.append(error)

    def stop(self) -> None:
        self.is_over = True
        for thread in self.threads:
            thread.join()
        assert not self.errors, self.errors


def read_many(_: Node, connection: Resp, number: int) -> None:
    connection.send(b"".join(encode("GET", f"key:{number % 10}:{key}") for key in range(50)))
    for _reply in range(50):
        connection.read_reply()


def move_the_leaders(shards: int, **options: Any) -> float:
    """Returns the longest wait of a client, in seconds."""
    with Cluster(3, settings={"shards": shards}, **options) as cluster:
        first, second, _ = cluster.nodes
        create(first, "orders", AttributeDefinitions=strings("id", "state"),
               GlobalSecondaryIndexes=[index("by-state", "state")])
        with second.connect() as worker, second.connect() as tracker, second.connect() as invalidations:
            tracker.command("CLIENT", "TRACKING", "ON", "REDIRECT", invalidations.command("CLIENT", "ID"))
            invalidations.command("SUBSCRIBE", "__redis__:invalidate")

            def count(_: Node, connection: Resp, number: int) -> None:
                tracker.command("GET", "count")
                assert connection.command("INCR", "count") == number + 1
                assert invalidations.read_reply()[2] == [b"count"]

            def push(_: Node, connection: Resp, number: int) -> None:
                worker.send(encode("BLMOVE", "jobs", "done", "LEFT", "RIGHT", 0))
                connection.command("RPUSH", "jobs", number)
                assert worker.read_reply() == b"%d" % number

            def order(node: Node, _: Resp, number: int) -> None:
                call(node, "PutItem", TableName="orders", Item=item(number, state="new"))

            def leaders() -> list[int]:
                return [int(node.info()["gramme_partitions_led"]) for node in cluster.nodes]

            clients = Clients(cluster)
            clients.start(read_many, 0.002)
            for step in count, push, order:
                clients.start(step, 0.01)
            wait_until(lambda: clients.errors or first.info()["gramme_preferred_leader"] == "1", "the node claims")
            wait_until(lambda: clients.errors or leaders()[1:] == [0, 0], "the clients' node leads all partitions")
            total = leaders()[0]
            clients.nodes = cluster.nodes
            wait_until(lambda: clients.errors or max(leaders()) < total * 2 // 5, "the leaders have spread")
            clients.stop()
        wait_until(lambda: scan(first, "orders", IndexName="by-state") == scan(first, "orders"), "the index is whole")
        assert "leaders-gathered" in first.log_text() and "leaders-spread" in first.log_text()
        return clients.longest_s


def test_clients_go_on_while_the_leaders_move() -> None:
    # The scenarios in tests/scenarios/leaders check the waits, which a busy machine would distort here.
    move_the_leaders(shards=2)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
