"""Which hosts see a replica in ROLE. Each loopback address stands for a host."""

import socket
import sys

from harness import WAIT_SECONDS, Cluster, encode, read_reply, run_tests, wait_until

SETTINGS = {"storage": "memory", "shards": 2, "partitions": 16}
MASTERS, WITH_REPLICAS = [b"master"] * 3, [b"master", b"slave", b"slave"]
HOSTS_MAX = 4096


def ask_from(host, node, *words):
    with socket.create_connection((node.host, node.port), WAIT_SECONDS, (host, 0)) as connection:
        connection.sendall(encode(*words))
        return read_reply(connection.makefile("rb"))


def roles(cluster, host):
    return sorted(ask_from(host, node, "ROLE")[0] for node in cluster.nodes)


def discover(cluster, host, node, subcommand="REPLICAS"):
    """A query waits only 100 ms for the other nodes, and a new cluster has yet to agree on its entry node."""
    wait_until(lambda: ask_from(host, node, "SENTINEL", subcommand, "shop") and roles(cluster, host) == WITH_REPLICAS,
               f"{host} sees replicas")


def test_only_hosts_that_have_asked_see_replicas():
    with Cluster(3, settings=SETTINGS) as cluster:
        for number, subcommand in enumerate(["GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SLAVES"]):
            host = f"127.0.1.{number + 1}"
            assert roles(cluster, host) == MASTERS
            discover(cluster, host, cluster.nodes[number % 3], subcommand)
            for node in cluster.nodes:
                assert b"role:master" in ask_from(host, node, "INFO", "replication")
                assert b"master" in ask_from(host, node, "HELLO")
        assert roles(cluster, "127.0.0.1") == MASTERS


def test_configured_names_apply_to_all_hosts():
    with Cluster(3, settings={**SETTINGS, "sentinel-names": "shop"}) as cluster:
        wait_until(lambda: roles(cluster, "127.0.1.1") == WITH_REPLICAS, "the nodes agree on an entry node")


def test_the_host_that_has_not_asked_for_longest_is_forgotten():
    with Cluster(3, settings=SETTINGS) as cluster:
        busy, idle = "127.0.1.1", "127.0.1.2"
        for host in busy, idle, busy:
            discover(cluster, host, cluster.nodes[0])
        for number in range(HOSTS_MAX - 1):
            ask_from(f"127.1.{number // 200}.{number % 200 + 1}", cluster.nodes[0], "SENTINEL", "MASTER", "shop")
        wait_until(lambda: roles(cluster, idle) == MASTERS, "all nodes have the last report")
        assert roles(cluster, busy) == WITH_REPLICAS


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
