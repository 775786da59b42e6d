"""GRAMME.EXPLAIN and `gramme key explain` on linearizable keys."""

import subprocess
import sys
from typing import Any

from harness import BINARY, Cluster, Node, run_tests, wait_until
from support.regions import RegionCluster

ORDINARY_FIELDS = ["key", "slot", "partition", "mark", "read-quorum", "write-quorum", "n", "replicas"]


def fields(node: Node, key: str) -> dict[str, Any]:
    reply = node.ask("GRAMME.EXPLAIN", key)
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


def shown(node: Node, key: str) -> str:
    return subprocess.run([BINARY, "key", "explain", key, f"{node.host}:{node.port}"], check=True, text=True,
                          capture_output=True).stdout


def test_the_leader_is_shown_and_never_elected() -> None:
    with Cluster(3, settings={"keyspace": "pay: consistency linearizable"}) as cluster:
        nodes = {f"{node.host}:{node.port}".encode(): node for node in cluster.nodes}
        assert list(fields(cluster.nodes[0], "cart")) == ORDINARY_FIELDS
        assert "leader     none" in shown(cluster.nodes[0], "pay:1")
        assert [fields(node, "pay:1")["term"] for node in cluster.nodes] == [0, 0, 0]

        cluster.nodes[0].ask("HSET", "pay:1", "state", "sent")
        wait_until(lambda: fields(cluster.nodes[0], "pay:1")["intents"] == 0, "the intent is retired")
        first = fields(cluster.nodes[0], "pay:1")
        assert first["consistency"] == b"linearizable"
        assert int(nodes[first["leader"]].info()["gramme_partitions_led"]) == 1
        text = shown(cluster.nodes[1], "pay:1")
        assert f"leader     {first['leader'].decode()}, term {first['term']}\n" in text and "R 2" not in text, text

        nodes.pop(first["leader"]).kill()
        survivor = next(iter(nodes.values()))
        survivor.wait_reachable(2)
        assert fields(survivor, "pay:1")["leader"] == b""
        assert survivor.ask("HGET", "pay:1", "state") == b"sent"
        second = fields(survivor, "pay:1")
        assert second["leader"] in nodes and second["term"] > first["term"], second


def test_another_region_names_the_home() -> None:
    settings = {"keyspace": "pay: consistency linearizable home-region east"}
    with RegionCluster({"east": 1, "west": 1}, replicas=1, settings=settings) as cluster:
        east, west = cluster.nodes
        west.ask("SET", "pay:1", "sent")
        assert fields(east, "pay:1")["leader"] == f"{east.host}:{east.port}".encode()
        assert "leader" not in fields(west, "pay:1")
        assert "leader     in the home region, east" in shown(west, "pay:1")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
