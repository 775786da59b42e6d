"""Upgrades from a release that cannot connect to this one. `old` is its program."""

from unittest import mock

import harness
from harness import BINARY, Cluster, wait_until
from upgrade.test_old_data import SETTINGS, Data, DataWithPages, say
from workloads.rolling import wait_healthy

ADVICE = "upgrade all nodes to 0.5.0 first, or stop them all"


def restart(node, program):
    assert node.stop() == 0
    node.binary = program
    node.start()


def upgrade_by_a_full_stop(old):
    with mock.patch.object(harness, "BINARY", old), Cluster(3, settings=SETTINGS) as cluster:
        say(cluster.nodes[0], DataWithPages.first())
        for node in cluster.nodes:
            restart(node, BINARY)
            wait_until(lambda log=node.log_text: ADVICE in log(), "the advice is logged")
            restart(node, old)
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
