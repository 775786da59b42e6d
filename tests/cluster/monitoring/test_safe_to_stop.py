"""The command and the route agree on which node may be stopped, and the metrics show what holds on to disk space."""

import json
import sys

from harness import Cluster, run_tests, wait_until
from monitoring.test_health_reports import address, failing_disk, gramme
from monitoring.test_http_port import ask


def await_verdict(node, culprit=None, ailment=""):
    def agrees():
        code, output = gramme(node, "safe-to-stop", "--timeout", "0", "--json")
        verdict = json.loads(output)
        route = ask(node, "/health/safe-to-stop")
        if culprit is None:
            return (code, route.status, verdict["safe"]) == (0, 200, True)
        return ((code, route.status, verdict["safe"]) == (1, 503, False) and ailment in route.body
                and verdict["reason"].startswith(f"{address(culprit)} {ailment}"))
    wait_until(agrees, f"the verdict of node {node.index} is '{ailment or 'safe'}'")


def await_metric(node, name, value):
    wait_until(lambda: f"\n{name} {value}\n" in ask(node, "/metrics").body, f"{name} is {value}")
    assert name in node.info("everything")


def test_a_sick_replica_keeps_the_others_running():
    with Cluster(3, start=False, settings={"partitions": 16}) as cluster:
        healthy, sick, _ = cluster.nodes
        set_disk = failing_disk(cluster, sick)
        cluster.start()
        await_verdict(healthy)
        assert int(sick.info()["gramme_disk_room_bytes"]) > 0

        set_disk("full")
        await_verdict(healthy, sick, "has a full disk")
        await_verdict(sick)
        await_metric(sick, "gramme_disk_room_bytes", 0)
        assert all(ask(node, f"/health/{probe}").status == 200
                   for node in cluster.nodes for probe in ("live", "ready", "serving"))

        sick.kill()
        await_verdict(healthy, sick, "is unreachable")
        await_metric(healthy, "gramme_purge_blocked_by_absence", 1)
        assert gramme(sick, "safe-to-stop", "--timeout", "0")[0] == 4
        set_disk("work")
        sick.start()
        assert gramme(healthy, "safe-to-stop", "--timeout", "55") == (0, "safe to stop\n")
        await_metric(healthy, "gramme_purge_blocked_by_absence", 0)

        set_disk("eio")
        healthy.ask("SET", "key", "value", idempotent=True)
        await_verdict(healthy, sick, "has a storage failure")
        await_verdict(sick)


def test_a_replica_that_is_catching_up_does_not_count():
    """The wiped node cannot finish while another replica is down. With quorums of 1, that one alone is no obstacle."""
    with Cluster(3, settings={"partitions": 16, "read-quorum": 1, "write-quorum": 1}) as cluster:
        healthy, wiped, absent = cluster.nodes
        healthy.ask("GRAMME.PUT", "key", "value", "W", "3")
        cluster.kill(absent)
        await_verdict(healthy)
        wiped.kill()
        wiped.replace_disk()
        wiped.start()
        wait_until(lambda: any(member["client"] == address(wiped) and "began-empty" in member["troubles"]
                               for member in json.loads(healthy.ask("GRAMME.MEMBERS"))["members"]), "it has reported")
        assert gramme(healthy, "safe-to-stop", "--timeout", "2")[0] == 1
        await_metric(healthy, "gramme_purge_blocked_by_catch_up", 1)
        absent.start()
        await_metric(healthy, "gramme_purge_blocked_by_catch_up", 0)


def test_an_open_snapshot_is_reported():
    with Cluster(1, settings={"partitions": 16}) as cluster:
        for verb, count in (b"\x01", 1), (b"\x04", 0):  # SNAPSHOT_OPEN and SNAPSHOT_CLOSE
            cluster.nodes[0].ask("GRAMME.SNAPSHOT", verb + bytes(11))
            await_metric(cluster.nodes[0], "gramme_storage_snapshots", count)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
