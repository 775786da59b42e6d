"""Upgrades from the real release 0.3.0, whose program GRAMME_0_3_0 names. `make upgrading` builds it."""

import os
import sys
from unittest import mock

import harness
from harness import BINARY, Cluster, run_tests, wait_until
from upgrade.test_old_data import SETTINGS, Data, DataWithPages, say
from workloads.rolling import wait_healthy

OLD = os.environ["GRAMME_0_3_0"]
ADVICE = "upgrade all nodes to 0.4.0 first, or stop them all"


def restart(node, program):
    assert node.stop() == 0
    node.binary = program
    node.start()


def test_single_nodes_are_refused_and_a_stopped_cluster_upgrades():
    with mock.patch.object(harness, "BINARY", OLD), Cluster(3, settings=SETTINGS) as cluster:
        say(cluster.nodes[0], DataWithPages.first())
        for node in cluster.nodes:
            restart(node, BINARY)
            wait_until(lambda log=node.log_text: ADVICE in log(), "the advice is logged")
            restart(node, OLD)
            cluster.wait_ready()
            wait_healthy(node)
        say(cluster.nodes[0], DataWithPages.second())
        wait_until(lambda: not cluster.nodes[0].ask("EXISTS", *Data.expired), "the short TTLs have passed")
        for node in cluster.nodes:
            assert node.stop() == 0
            node.binary = BINARY
        cluster.start()
        for node in cluster.nodes:
            DataWithPages.check(node)
        DataWithPages.grow(cluster.nodes[0])


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
