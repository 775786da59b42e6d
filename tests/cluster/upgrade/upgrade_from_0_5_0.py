"""A rolling upgrade from the real release 0.5.0, whose program GRAMME_0_5_0 names. `make upgrading` builds it."""

import os
import shutil
import sys
from unittest import mock

import harness
from harness import BINARY, Cluster, run_tests
from upgrade.under_load import SETTINGS, upgrade_one_region_with_a_rollback, upgrade_two_regions

OLD = os.environ["GRAMME_0_5_0"]
PROTOCOL = 12


def test_one_region_with_a_rollback():
    upgrade_one_region_with_a_rollback(OLD, PROTOCOL)


def test_two_regions():
    upgrade_two_regions(OLD, PROTOCOL)


def test_an_empty_node_asks_a_seed_of_the_other_release():
    for seed_binary, node_binary in ((OLD, BINARY), (BINARY, OLD)):
        with mock.patch.object(harness, "BINARY", OLD), Cluster(2, settings=SETTINGS) as cluster:
            seed, node = cluster.nodes
            seed.ask("SET", "kept", "value")
            assert seed.stop() == 0 and node.stop() == 0
            shutil.rmtree(node.folder)
            cluster.write_config(node, {}, [seed])
            seed.binary, node.binary = seed_binary, node_binary
            cluster.start()
            cluster.wait_in_sync()
            assert node.ask("GET", "kept") == b"value"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
