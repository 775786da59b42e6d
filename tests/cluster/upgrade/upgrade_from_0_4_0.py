"""A rolling upgrade from the real release 0.4.0, whose program GRAMME_0_4_0 names. `make upgrading` builds it."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from harness import BINARY, Cluster, run_tests, wait_until
from support.dynamodb_client import Client
from workloads.dynamodb_faults import Worker, check_afterwards, create_bank
from workloads.rolling import wait_healthy

OLD = os.environ["GRAMME_0_4_0"]
SETTINGS = {"exchange-period-ms": 1000, "partitions": 16, "shards": 2}
LOCK_BOTH = "redis.call('SET', KEYS[1], 1, 'EX', 900) return redis.call('SET', KEYS[2], 1, 'EX', 900)"


def check_keys(cluster, step):
    """Each node is the client's node for keys of each leader."""
    for prefix in (f"{kind}{number}:" for kind in ("lin:", "") for number in range(12)):
        for node in cluster.nodes:
            keys = [f"{prefix}{step}:{node.index}:{name}" for name in "abc"]
            assert node.ask("SET", keys[0], 1, "NX", "EX", 900) == "OK"
            assert node.ask("EVAL", LOCK_BOTH, 2, *keys[1:]) == "OK"
            assert all(800 < cluster.nodes[0].ask("TTL", key) <= 900 for key in keys)
            assert node.ask("INCR", f"{prefix}id") == step * len(cluster.nodes) + node.index + 1


def test_keys_and_tables_are_served_throughout():
    with mock.patch.object(harness, "BINARY", OLD), Cluster(4, settings=SETTINGS, dynamodb=True) as cluster, \
            ThreadPoolExecutor(3) as pool:
        first, *others = cluster.nodes
        assert first.ask("GRAMME.KEYSPACE", "SET", "lin:", "consistency", "linearizable") == "OK"
        create_bank(Client(first))
        stopping = threading.Event()
        workers = [Worker(cluster, seed, stopping) for seed in range(3)]
        running = [pool.submit(worker.run) for worker in workers]
        try:
            steps = [(first, BINARY), (first, OLD), *((node, BINARY) for node in others), (first, BINARY)]
            for step, (node, binary) in enumerate(steps):
                assert node.stop() == 0
                node.binary = binary
                node.start()
                cluster.wait_ready(30, [node])
                wait_healthy(node)
                check_keys(cluster, step)
                goal = len(workers[0].paid) + 20
                wait_until(lambda: len(workers[0].paid) >= goal, "more transfers are paid")
        finally:
            stopping.set()
        check_afterwards(Client(first), [each.result() for each in running])
        for log in (node.log_text() for node in cluster.nodes):
            assert "protocol=11" in log and "protocol=12" in log and "level=error" not in log, log


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
