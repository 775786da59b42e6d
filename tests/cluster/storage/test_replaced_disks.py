"""Replacing disks by the readiness probe loses nothing, and losing every replica is reported until acknowledged."""

import http.client
import os
import re
import subprocess
import sys
import time

from harness import Cluster, encode, replies, run_tests, wait_until

KEYS = 1000
ADVICE = "gramme cluster acknowledge-loss"


def get(node, path):
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=90)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError as error:
        return 0, str(error)
    finally:
        connection.close()


def wait_for_probe(*nodes):
    for node in nodes:
        wait_until(lambda node=node: get(node, "/health/ready")[0] == 200, f"node {node.index} is ready")


def wait_for_refusal(node, reason):
    wait_until(lambda: reason in get(node, "/health/ready")[1], f"node {node.index} says that it {reason}")
    assert get(node, "/health/ready")[0] == 503


def gramme(node, *words):
    done = subprocess.run([node.binary, "cluster", *words, f"{node.host}:{node.port}"], capture_output=True, text=True,
                          timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


def insist(node, requests):
    """Returns the replies once none is an error, as a busy machine may cause some."""
    found = []

    def has_no_errors():
        found[:] = replies(node, requests)
        return not any(isinstance(reply, Exception) for reply in found)

    wait_until(has_no_errors, "every request is answered")
    return found


def fill(node):
    insist(node, [encode("SET", f"k:{number}", "v") for number in range(KEYS)])


def count_keys(node):
    return insist(node, [encode("GET", f"k:{number}") for number in range(KEYS)]).count(b"v")


def wipe(node, whole_machine=True):
    node.kill()
    node.replace_disk()
    if whole_machine and os.path.exists(node.config + ".store"):
        os.remove(node.config + ".store")


def reports_loss(node):
    """By the node's first answer. Asks without a pause, to catch a wrong answer just after a start."""
    deadline = time.monotonic() + 90
    while not (sample := re.search(r'gramme_trouble{trouble="data-lost"} (\d)', get(node, "/metrics")[1])):
        assert time.monotonic() < deadline, f"node {node.index} serves no metrics"
    return sample[1] == "1"


def wait_for_report(nodes):
    for node in nodes:
        wait_until(lambda node=node: reports_loss(node), f"node {node.index} reports the loss")


def assert_all_is_well(cluster):
    assert gramme(cluster.nodes[0], "wait-healthy")[0] == 0
    code, said = gramme(cluster.nodes[0], "check")
    assert code == 0, said
    assert not any(reports_loss(node) for node in cluster.nodes)


def replace_one_by_one(cluster):
    fill(cluster.nodes[0])
    for node in cluster.nodes:
        wipe(node)
        node.start()
        wait_for_probe(node)
    assert count_keys(cluster.nodes[0]) == KEYS
    assert_all_is_well(cluster)


def test_disks_that_are_replaced_by_the_probe_lose_no_key():
    with Cluster(3, settings={"shards": 2}) as cluster:
        replace_one_by_one(cluster)
        first, second, third = cluster.nodes
        third.kill()
        wipe(first)
        first.start()
        wait_for_refusal(first, "lost its data")
        wait_until(lambda: "event=catching-up" in first.log_text(), "the log says why")
        assert get(second, "/health/ready")[0] == 200, "a load balancer keeps the intact node"
        second.kill()
        second.start()
        wait_for_probe(second)
        assert get(first, "/health/ready")[0] == 503, "the third node may have the only copy of a write"
        third.start()
        wait_for_probe(first)


def test_nodes_in_memory_start_one_at_a_time_and_restart_by_the_probe():
    with Cluster(3, start=False, settings={"storage": "memory"}) as cluster:
        cluster.nodes[0].start()
        wait_for_probe(cluster.nodes[0])
        for node in cluster.nodes[1:]:
            node.start()
        wait_for_probe(*cluster.nodes)
        assert_all_is_well(cluster)
        replace_one_by_one(cluster)


def test_a_joining_node_is_ready_once_it_owns_its_partitions():
    with Cluster(3, room=1) as cluster:
        first, _, away = cluster.nodes
        fill(first)
        away.kill()
        new = cluster.add_node([first])
        new.start()
        wait_until(lambda: gramme(first, "join", new.id)[0] == 0, "the new node is staged")
        digest = re.search(r"cluster commit (\w+)", gramme(first, "plan")[1])[1]
        assert gramme(first, "commit", digest)[0] == 0
        wait_for_refusal(new, "is joining")
        assert get(first, "/health/ready")[0] == 200
        away.start()
        wait_for_probe(new)
        assert new.info("health")["gramme_health_partitions_owned"] != "0"


def test_losing_every_replica_is_reported_until_it_is_acknowledged():
    with Cluster(4, settings={"shards": 2}) as cluster:
        *wiped, witness = cluster.nodes
        fill(witness)
        assert_all_is_well(cluster)
        for node in wiped:
            wipe(node)
        for node in wiped:
            node.start()
        wait_for_report(cluster.nodes)
        wait_for_probe(*cluster.nodes)
        assert 0 < count_keys(witness) < KEYS
        code, said = gramme(witness, "check")
        assert code == 1 and ADVICE in said, said
        assert ADVICE in gramme(witness, "status")[1] and ADVICE in gramme(witness, "wait-healthy")[1]
        assert ADVICE in witness.log_text()
        assert re.search(r'"troubles":\[[^]]*"data-lost"', get(witness, "/state.json")[1])
        witness.kill()
        witness.start()
        assert reports_loss(witness), "a node that finds its peers at once answers before its first tick"

        for node in cluster.nodes:
            node.kill()
        witness.start()
        assert reports_loss(witness)
        away, *others = wiped
        for node in others:
            node.start()
        wait_for_probe(*others)
        assert gramme(witness, "acknowledge-loss") == (0, "acknowledged the loss of data\n")
        away.start()
        wait_for_probe(away)
        wait_until(lambda: not any(reports_loss(node) for node in cluster.nodes), "every node has heard")
        assert_all_is_well(cluster)
        assert "nothing to acknowledge" in gramme(away, "acknowledge-loss")[1]


def test_wiping_all_nodes_at_once_is_told_from_a_new_cluster():
    """By the marker beside the configuration, and on new machines by `empty-folder recover`."""
    with Cluster(2, settings={"replicas": 2}) as cluster:
        for whole_machine, setting in ((False, "refill"), (True, "recover")):
            assert_all_is_well(cluster)
            for node in cluster.nodes:
                wipe(node, whole_machine)
                cluster.write_config(node, {"empty-folder": setting})
            cluster.nodes[0].start()
            wait_for_refusal(cluster.nodes[0], "lost its data")
            cluster.nodes[1].start()
            wait_for_report(cluster.nodes)
            wait_for_probe(*cluster.nodes)
            assert gramme(cluster.nodes[0], "acknowledge-loss")[0] == 0
            wait_until(lambda: not any(reports_loss(node) for node in cluster.nodes), "the report has ended")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
