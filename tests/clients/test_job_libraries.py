#!/usr/bin/python3
"""Short runs of job_libraries.py. `tests/cluster/acceptance.py bullmq sidekiq rq celery` has the long ones."""

import sys

from job_libraries import BULLMQ, CELERY, RQ, SIDEKIQ, run_library
from servers import harness

SETTINGS = {"durability": "interval"}


def test_bullmq():
    run_library(BULLMQ, 240, 1000, SETTINGS)


def test_sidekiq():
    run_library(SIDEKIQ, 1200, 1000, SETTINGS)


def test_rq():
    run_library(RQ, 45, 5000, SETTINGS)  # one script deletes all 5,000 jobs


def test_celery():
    run_library(CELERY, 240, 100, SETTINGS)


def test_sidekiq_on_linearizable_keys():
    run_library(SIDEKIQ, 600, 10, harness.LINEARIZABLE)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
