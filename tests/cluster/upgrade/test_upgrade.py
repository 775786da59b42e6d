"""A cluster is upgraded to the next version of the protocol node by node, and back, under a load: builds of both run side
by side, and links between them speak what both know."""

import os
import subprocess
import sys

from harness import BINARY, Cluster, run_tests, wait_until
from support.dynamodb_client import Client, definitions, key_schema
from support.members import address, gramme_cluster, refusal
from upgrade.test_old_data import has_counted_hints
from workloads.rolling import RetryingLoad, check_history, wait_healthy

NEXT = os.path.join(os.path.dirname(BINARY), "gramme-next")
SETTINGS = {"exchange-period-ms": 1000}


def spoken(node):
    """What this node says of the protocol of its links to each node, and of its own."""
    members = [dict(field.split("=", 1) for field in value.split(",")) for name, value in node.info("members").items()
               if name.startswith("member")]
    by_id = {member["id"]: int(member["protocol"]) for member in members}
    return [by_id[other.id] for other in node.cluster.nodes]


def protocol_of(binary):
    return 15 if binary == NEXT else 14


def check_links(cluster):
    for node in cluster.nodes:
        own = protocol_of(node.binary)
        expected = [own if other is node else min(own, protocol_of(other.binary)) for other in cluster.nodes]
        assert spoken(node) == expected, f"node {node.index}: {spoken(node)}, not {expected}"


def change_each(cluster, nodes, binary):
    for node in nodes:
        assert node.stop() == 0, node.log_text()[-1000:]
        node.binary = binary
        node.start()
        cluster.wait_ready(nodes=[node])
        told = wait_healthy(node)
        assert f"protocol={protocol_of(binary)}" in node.log_text()
        check_links(cluster)
        print(f"node {node.index} is {os.path.basename(binary)}: {told}", flush=True)


def test_up_and_down_under_a_load():
    with Cluster(5, settings=SETTINGS) as cluster:
        wait_healthy(cluster.nodes[0])
        check_links(cluster)
        load = RetryingLoad(cluster, 60)
        load.advance(60)
        change_each(cluster, cluster.nodes, NEXT)
        change_each(cluster, cluster.nodes[::-1], BINARY)
        check_history(cluster, load.stop())
        for node in cluster.nodes:
            assert "event=refused" not in node.log_text(), node.log_text()[-2000:]


def test_a_mixed_cluster_loses_a_node_and_mends():
    """Halfway is a state in which a cluster may stay: hints and exchange work between versions."""
    with Cluster(5, settings=SETTINGS) as cluster:
        wait_healthy(cluster.nodes[0])
        change_each(cluster, cluster.nodes[:2], NEXT)
        load = RetryingLoad(cluster, 60)
        load.advance(60)
        for victim in (cluster.nodes[1], cluster.nodes[4]):
            load.nodes = [node.index for node in cluster.nodes if node is not victim]
            load.drain()
            victim.kill()
            load.advance(60)
            victim.start()
            cluster.wait_ready(nodes=[victim])
            wait_healthy(victim)
        check_history(cluster, load.stop())


def cluster_version(node):
    return int(node.info()["gramme_cluster_version"])


def test_a_finished_upgrade_outlives_restarts_and_excludes_the_older_protocol():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, last = cluster.nodes
        wait_healthy(first)
        change_each(cluster, [first, second], NEXT)
        assert "older release" in refusal("finish-upgrade", address(first))[1]
        change_each(cluster, [last], NEXT)
        assert cluster_version(first) == 14
        assert gramme_cluster("finish-upgrade", "--json", address(second)) == '{"cluster-version":15}\n'
        for node in cluster.nodes:
            node.kill()
        first.start()
        wait_until(lambda: has_counted_hints(first), "the node has started")
        assert cluster_version(first) == 15
        cluster.write_config(last, {}, [first])
        for event in ("data-unusable", "join-refused"):
            ended = subprocess.run([BINARY, "server", "--config", last.config], stdout=subprocess.PIPE, text=True,
                                   stderr=subprocess.STDOUT, timeout=60, check=False)
            assert ended.returncode != 0 and event in ended.stdout and "cluster version" in ended.stdout, ended
            last.replace_disk()


def test_a_restarted_node_has_all_features_while_a_member_is_down():
    with Cluster(3, settings={**SETTINGS, "dynamodb-tables-grow": "yes"}, dynamodb=True) as cluster:
        first, _, last = cluster.nodes
        Client(first).create("orders", ["id"], {"id": "N"})
        wait_healthy(first)
        last.kill()
        assert first.stop() == 0
        first.start()
        wait_until(lambda: has_counted_hints(first), "the node has started")
        assert first.ask("SET", "has-quorum", 1) == "OK"
        assert cluster_version(first) == 14
        client = Client(first)
        client.CreateTable(TableName="logged", KeySchema=key_schema("id"), AttributeDefinitions=definitions(id="N"),
                           BillingMode="PAY_PER_REQUEST",
                           StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        arn = client.DescribeTable(TableName="logged")["Table"]["LatestStreamArn"]
        assert len(client.DescribeStream(StreamArn=arn)["StreamDescription"]["Shards"]) == 1
        client.UpdateContinuousBackups(TableName="logged",
                                       PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        client.CreateBackup(TableName="orders", BackupName="daily")


def test_a_new_single_node_can_finish_an_upgrade():
    with Cluster(1, settings={"replicas": 1}) as cluster:
        assert gramme_cluster("finish-upgrade", "--json", address(cluster.nodes[0])) == '{"cluster-version":14}\n'


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
