"""Bursts of expensive requests on real nodes. The simulator checks the latencies, in virtual time."""

import resource
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, run_tests, wait_until
from support.dynamodb_client import ApiError, Client, item

SETTINGS = {"replicas": 1, "storage": "memory", "shards": 1, "partitions": 16}
STACK_BYTES = 2 << 20


def test_scans_that_queue_and_read_in_slices_return_every_item():
    with Cluster(1, dynamodb=True, settings=SETTINGS) as cluster:
        node = cluster.nodes[0]
        Client(node).create("orders", ["id"], {"id": "N"}, 2)
        Client(node).put_all("orders", [item(id=number) for number in range(1500)])
        with ThreadPoolExecutor(12) as threads:
            for items in threads.map(lambda _: Client(node).items("Scan", TableName="orders"), range(24)):
                assert sorted(int(each["id"]["N"]) for each in items) == list(range(1500))


def test_a_request_without_a_stack_is_throttled():
    def put(client):
        try:
            return str(client.PutItem(TableName="orders", Item=item(id=1)))
        except ApiError as error:
            return str(error)

    with Cluster(1, dynamodb=True, settings={**SETTINGS, "storage": "rocksdb"}) as cluster:
        node = cluster.nodes[0]
        clients = [Client(node) for _ in range(16)]
        clients[0].create("orders", ["id"], {"id": "N"}, 1)
        assert {put(client) for client in clients} == {"{}"}
        with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
            mapped_bytes = int(file.read().split()[0]) * resource.getpagesize()
        limits = resource.prlimit(node.process.pid, resource.RLIMIT_AS)
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (mapped_bytes + STACK_BYTES - 1, limits[1]))
        with ThreadPoolExecutor(len(clients)) as threads:
            wait_until(lambda: "ThrottlingException" in "".join(threads.map(put, clients)), "the stacks run out")
            resource.prlimit(node.process.pid, resource.RLIMIT_AS, limits)
            assert set(threads.map(put, clients)) == {"{}"}


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
