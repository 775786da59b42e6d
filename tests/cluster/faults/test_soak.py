"""A slice of the soak, with a seed that has every kind of fault."""

import sys

from harness import run_tests
from workloads.soak import soak


def test_random_faults():
    soak(15, seed=16, rate=100)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
