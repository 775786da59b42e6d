"""Only its owner can read a node's data. A node warns of passwords and keys that other users of its machine can read,
and names the command that fixes it."""

import os
import pathlib
import re
import shutil
import stat
import subprocess
import sys

from harness import BINARY, WAIT_SECONDS, Cluster, run_tests, skip, wait_until
from support.certificates import Authority

EVERYBODY_READS = 0o644
NOBODY = 65534


def warnings(cluster):
    """What one start says: of each file its mode, and the command."""
    node = cluster.nodes[0]
    if os.path.exists(node.log):
        os.remove(node.log)
    node.start()
    wait_until(lambda: "event=started" in node.log_text(), "it has looked")
    assert node.stop() == 0
    pattern = r'level=warning event=secret-readable file="(.*?)" mode=(\d+) why=".*" do="(.*)"'
    lines = re.findall(pattern, node.log_text())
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


def mode_of(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def open_files(folder):
    """What the group or others may use, apart from sockets and files that have just been deleted."""
    command = ["find", folder, "-ignore_readdir_race", "-perm", "/077", "!", "-type", "s"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()


def open_to_all(folder):
    subprocess.run(["chmod", "-R", "a+rwX", folder], check=True)


def test_data_and_its_copies_are_closed_under_any_umask():
    before = os.umask(0)
    try:
        with Cluster(1, start=False) as cluster:
            (node,) = cluster.nodes
            os.mkdir(node.folder, 0o755)
            cluster.start_new()
            assert node.ask("SET", "card", "4111") == "OK"
            copies, address = cluster.folder + "/copies", f"{node.host}:{node.port}"
            os.mkdir(copies)
            for words in (("backup", address, copies + "/on-node"), ("backup", address, "--to", copies + "/collected"),
                          ("export", copies + "/dump.rdb", address)):
                subprocess.run([BINARY, *words], check=True, capture_output=True, timeout=WAIT_SECONDS)
            assert open_files(node.folder) == [] and open_files(copies) == [copies]
    finally:
        os.umask(before)


def test_a_folder_that_was_left_open_is_closed():
    with Cluster(1) as cluster:
        (node,) = cluster.nodes
        assert node.stop() == 0
        shutil.copytree(node.folder + "/db", node.folder + "/db.damaged-1")
        open_to_all(node.folder)
        subprocess.run([BINARY, "migrate", node.folder], check=True, capture_output=True, timeout=WAIT_SECONDS)
        assert open_files(node.folder) == []

        open_to_all(node.folder)
        cluster.write_config(node, {"unix-socket": node.folder + "/s"})
        cluster.start()
        assert open_files(node.folder) == [node.folder]
        assert (mode_of(node.folder), mode_of(node.folder + "/s")) == (0o710, 0o660)
        assert node.stop() == 0

        pathlib.Path(node.folder, "of-another-program").touch()
        open_to_all(node.folder)
        cluster.start()
        assert open_files(node.folder) == [node.folder, node.folder + "/of-another-program"]
        assert mode_of(node.folder) == 0o777


def test_folders_of_another_account():
    """A Kubernetes volume belongs to root, and is writable for the pod's group."""
    if os.geteuid() != 0:
        skip("only root can run a node as another account")
    with Cluster(1, start=False) as cluster:
        (node,) = cluster.nodes
        node.binary = shutil.copy(BINARY, cluster.folder)
        node.begin_with = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--pdeathsig=KILL"]
        node.environment = {"HOME": node.folder, "XDG_STATE_HOME": ""}
        os.mkdir(node.folder)
        os.chown(node.folder, 0, NOBODY)
        for path, mode in (cluster.folder, 0o755), (node.config, EVERYBODY_READS), (node.folder, 0o2775):
            os.chmod(path, mode)
        cluster.start()
        assert open_files(node.folder) == [node.folder]
        assert node.stop() == 0

        subprocess.run(["chown", "-R", f"0:{NOBODY}", node.folder], check=True)
        open_to_all(node.folder)
        node.start()
        assert node.process.wait(WAIT_SECONDS) == 3 and "every account of this machine can read" in node.log_text()
        os.chmod(node.folder, 0o2770)
        cluster.start()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
