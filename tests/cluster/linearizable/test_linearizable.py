"""A few seconds of linearizable.py. `make acceptance` runs it for ten minutes, and also checks its timing."""

import sys

from harness import run_tests
from workloads.linearizable import linearizable


def test_locks_ids_jobs_and_balances_are_safe_under_faults():
    linearizable(seconds=5, seed=1, checks_timing=False)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
