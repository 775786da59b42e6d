"""Upgrades from the real release 0.3.0, whose program GRAMME_0_3_0 names. `make upgrading` builds it."""

import os
import sys

from harness import run_tests
from upgrade.full_stop import upgrade_by_a_full_stop

OLD = os.environ["GRAMME_0_3_0"]


def test_single_nodes_are_refused_and_a_stopped_cluster_upgrades():
    upgrade_by_a_full_stop(OLD)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
