#!/usr/bin/python3
"""node-redis with its cache on, under writes through other nodes while one is killed. See client_cache.js."""

import os
import subprocess
import sys

from servers import harness
from test_clients import HERE, INSTALLED, install_npm_clients


def check_no_cached_value_stays_stale(library):
    install_npm_clients()
    environment = dict(os.environ, NODE_PATH=os.path.join(INSTALLED, "node_modules"))
    with harness.Cluster(4, settings={"partitions": 64}) as cluster:
        command = ["node", os.path.join(HERE, "client_cache.js"), library, *(str(node.port) for node in cluster.nodes)]
        with subprocess.Popen(command, env=environment, text=True, stdout=subprocess.PIPE,
                              preexec_fn=harness.die_with_parent) as program:
            for line in program.stdout:
                print(line, end="")
                if line == "kill\n":
                    cluster.nodes[3].kill()
        assert program.returncode == 0


def test_no_cached_value_stays_stale_in_node_redis_5():
    check_no_cached_value_stays_stale("redis-5")


def test_no_cached_value_stays_stale_in_node_redis_6():
    check_no_cached_value_stays_stale("redis")


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
