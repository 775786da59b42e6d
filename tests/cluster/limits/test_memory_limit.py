"""No load takes a node more than a quarter past its memory-limit, with the largest values that this limit takes."""

import contextlib
import os
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, encode, many_files, run_tests, wait_until
from limits.test_memory_bounds import MIB, expect_refusal, peak_mib_of

LIMIT_MIB = 192
SETTINGS = {"memory-limit": f"{LIMIT_MIB}mb", "shards": 2, "deadline-ms": 60000}
VALUE = os.urandom(9 * MIB)


@contextlib.contextmanager
def bounded_cluster(count, **settings):
    with Cluster(count, settings={**SETTINGS, **settings}) as cluster:
        yield cluster
        peaks = [peak_mib_of(node) for node in cluster.nodes]
        print(f"     peaks {peaks} MiB")
        assert max(peaks) <= 1.25 * LIMIT_MIB, peaks


def test_every_node_writes_the_largest_value():
    with bounded_cluster(3) as cluster, ThreadPoolExecutor(6) as pool:
        assert set(pool.map(lambda number: cluster.nodes[number % 3].ask("SET", number, VALUE), range(6))) == {"OK"}


def test_a_replica_catches_up_with_large_values():
    with bounded_cluster(3, shards=4) as cluster:
        first, _, absent = cluster.nodes
        cluster.kill(absent)
        for number in range(8):
            assert first.ask("SET", number, VALUE) == "OK"
        absent.start()
        wait_until(lambda: absent.is_ready(in_sync=True), "the replica has caught up")


def test_many_clients_send_a_part_of_a_command():
    request = encode("SET", "key", VALUE[:120000])
    with many_files(), bounded_cluster(1, replicas=1) as cluster, contextlib.ExitStack() as stack:
        node = cluster.nodes[0]
        clients = [stack.enter_context(socket.create_connection((node.host, node.port))) for _ in range(2500)]
        for client in clients:
            client.send(request[:-1], socket.MSG_DONTWAIT)
        wait_until(lambda: int(node.info()["connected_clients"]) > len(clients), "all clients are connected")
        assert node.ask("SET", "small", "value") == "OK"


def test_a_node_reads_a_large_value_from_a_node_with_less_memory():
    limits = {0: {"memory-limit": "1gb"}, 1: {"memory-limit": "128mb"}}
    with Cluster(2, settings={"replicas": 1}, node_settings=limits) as cluster:
        large = cluster.nodes[0]
        for key in "abcd":
            assert large.ask("SET", key, VALUE[:5 * MIB]) == "OK"
            assert large.ask("STRLEN", key) == 5 * MIB


def test_a_command_that_could_never_fit_is_refused():
    writes = [["SET", number, VALUE[:4 * MIB]] for number in range(3)]
    with bounded_cluster(1, replicas=1) as cluster, cluster.nodes[0].connect() as client:
        expect_refusal(client, "memory-limit", ["MSET", *[word for write in writes for word in write[1:]]])
        expect_refusal(client, "memory-limit", ["MULTI"], *writes)
        expect_refusal(client, "EXECABORT", ["EXEC"])
        assert client.command("EXISTS", 0, 1, 2) == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
