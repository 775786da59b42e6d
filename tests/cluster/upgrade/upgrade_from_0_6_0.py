"""A rolling upgrade from the real release 0.6.0, whose program GRAMME_0_6_0 names. `make upgrading` builds it."""

import os
import sys

from harness import run_tests
from upgrade.under_load import upgrade_one_region_with_a_rollback, upgrade_two_regions

OLD = os.environ["GRAMME_0_6_0"]
PROTOCOL = 13


def test_one_region_with_a_rollback():
    upgrade_one_region_with_a_rollback(OLD, PROTOCOL)


def test_two_regions():
    upgrade_two_regions(OLD, PROTOCOL)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
