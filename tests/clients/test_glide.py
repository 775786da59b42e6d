#!/usr/bin/python3
"""valkey-glide with several addresses, while a node is killed. The checks are in glide.js."""

import os
import subprocess
import sys

from servers import harness
from test_clients import HERE, INSTALLED, install_npm_clients


def test_glide_takes_several_addresses_as_the_guide_says():
    install_npm_clients()
    with harness.Cluster(3) as cluster:
        nodes = {str(node.port): node for node in cluster.nodes}
        with subprocess.Popen(["node", os.path.join(HERE, "glide.js"), *nodes], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, preexec_fn=harness.die_with_parent,
                              env=dict(os.environ, NODE_PATH=os.path.join(INSTALLED, "node_modules"))) as program:
            nodes[program.stdout.readline().strip()].kill()
        assert program.returncode == 0


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
