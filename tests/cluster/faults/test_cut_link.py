"""Two nodes whose link is cut reach each other through the third."""

import json
import sys

from harness import run_tests, wait_until
from monitoring.test_health_reports import gramme
from support.links import LinkedCluster
from support.members import address

KEYS = 40
LARGE = b"x" * (3 << 20)


def relayed_counts(cluster):
    return [int(node.info("cluster")["gramme_members_relayed"]) for node in cluster.nodes]


def increment_everywhere(cluster, rounds_before):
    """Every node increments every key once. No command is repeated, so an error fails the test."""
    for index, node in enumerate(cluster.nodes):
        with node.connect() as connection:
            for key in range(KEYS):
                assert connection.command("INCR", f"n{key}") == 3 * rounds_before + index + 1


def test_a_cut_link_is_relayed_reported_and_used_again():
    shards = {index: {"shards": index + 1} for index in range(3)}
    with LinkedCluster(3, {"partitions": 16, "storage": "memory"}, node_settings=shards) as cluster:
        relay, first, second = cluster.nodes
        increment_everywhere(cluster, 0)
        cluster.links.cut([first.index], [second.index], one_way=True)
        wait_until(lambda: relayed_counts(cluster) == [0, 1, 1], "both ends use the relay")
        increment_everywhere(cluster, 1)
        with first.connect() as writer, second.connect() as reader:
            for key in range(4):
                assert writer.command("SET", f"large{key}", LARGE) == "OK"
                assert reader.command("GET", f"large{key}") == LARGE
            members = json.loads(writer.command("GRAMME.MEMBERS"))["members"]
        assert {member["id"]: member["relayed-by"] for member in members if member["reachable"]} == {
            relay.id: "", first.id: "", second.id: address(relay)}
        assert f"cannot reach {address(second)} except through {address(relay)}" in gramme(relay, "check")[1]
        assert " relayed " in gramme(first, "status")[1]
        assert "event=link-relayed" in first.log_text()

        cluster.links.heal()
        rounds = 2

        def is_direct():
            nonlocal rounds
            increment_everywhere(cluster, rounds)
            rounds += 1
            return relayed_counts(cluster) == [0, 0, 0]
        wait_until(is_direct, "the direct link is in use again")
        assert "event=link-direct" in first.log_text()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
