"""A few seconds of dynamodb_faults.py. `make acceptance` runs it for longer."""

import sys

from harness import run_tests
from workloads.dynamodb_faults import transfers_under_faults


def test_transfers_an_index_and_a_stream_stay_exact_under_faults():
    transfers_under_faults(seconds=4, seed=1)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
