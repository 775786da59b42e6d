"""`gramme cluster status` shows the version of each member."""

import json
import subprocess
import sys

from harness import BINARY, Cluster, run_tests_on
from support.members import address, gramme_cluster

VERSION = subprocess.check_output([BINARY, "version"], text=True).split()[1]


def versions_shown(asked):
    """Returns the version of each member by its address, after checking that the table and the JSON agree."""
    members = json.loads(gramme_cluster("status", "--json", asked))["members"]
    versions = {member["client"]: member["version"] for member in members}
    rows = [line.split() for line in gramme_cluster("status", asked).splitlines()[1:2 + len(members)]]
    assert {row[1]: row[-1] for row in rows} == {"address": "version", **versions}, rows
    return versions


def test_every_member_has_a_version(cluster):
    assert VERSION not in ("0.1.0", "0.2.0"), "those are earlier releases"
    gramme_cluster("wait-healthy", address(cluster.nodes[0]))
    for node in cluster.nodes:
        assert versions_shown(address(node)) == {address(member): VERSION for member in cluster.nodes}


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={"storage": "memory", "partitions": 16}), globals()))
