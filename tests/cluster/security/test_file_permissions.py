"""A node warns of passwords and keys that other users of its machine can read, and names the command that mends it."""

import os
import re
import stat
import subprocess
import sys

from harness import Cluster, run_tests, wait_until
from support.certificates import Authority

EVERYBODY_READS = 0o644


def warnings(cluster):
    """What one start says: of each file its mode, and the command."""
    node = cluster.nodes[0]
    if os.path.exists(node.log):
        os.remove(node.log)
    node.start()
    wait_until(lambda: "event=started" in node.log_text(), "it has looked")
    assert node.stop() == 0
    lines = re.findall(r'level=warning event=secret-readable file="(.*?)" mode=(\d+) why=".*" do="(.*)"', node.log_text())
    return {file: (mode, command) for file, mode, command in lines}


def cluster_of_one(**settings):
    cluster = Cluster(1, start=False, settings={"replicas": 1, "storage": "memory", **settings})
    os.chmod(cluster.folder, 0o755)
    os.chmod(cluster.nodes[0].config, EVERYBODY_READS)
    return cluster


def test_a_password_that_everybody_can_read():
    for name, rules in (("requirepass", '"a long one"'), ("user", "shop on >its-password ~* +@all")):
        with cluster_of_one(**{name: rules}) as cluster:
            node = cluster.nodes[0]
            (file, (mode, command)), = warnings(cluster).items()
            assert (file, mode) == (node.config, "0644")
            subprocess.run(command, shell=True, check=True)
            assert stat.S_IMODE(os.stat(node.config).st_mode) == 0o640
            assert not warnings(cluster)


def test_what_is_no_secret_or_nobody_can_reach():
    with cluster_of_one(user="shop on nopass ~* +@all") as cluster:
        assert not warnings(cluster)
    with cluster_of_one(requirepass="secret") as cluster:
        os.chmod(cluster.folder, 0o700)
        assert not warnings(cluster)


def test_a_key_that_everybody_can_read():
    with cluster_of_one() as cluster:
        authority = Authority(cluster.folder)
        settings = authority.settings(authority.sign("server"))
        cluster.write_config(cluster.nodes[0], settings)
        os.chmod(settings["tls-key-file"], EVERYBODY_READS)
        assert list(warnings(cluster)) == [settings["tls-key-file"]]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
