"""Without an `empty-folder` line, a new node starts, and a node that is known to have had data stops."""

import os
import pathlib
import shutil
import subprocess
import sys

from harness import BINARY, WAIT_SECONDS, Cluster, die_with_parent, run_tests, wait_until


def unmount(node, leaves_folder=True):
    os.rename(node.folder, node.folder + ".disk")
    if leaves_folder:
        os.mkdir(node.folder)


def mount(node):
    shutil.rmtree(node.folder)
    os.rename(node.folder + ".disk", node.folder)


def assert_refuses(node, because, start=None):
    os.remove(node.log)
    (start or node.start)()
    assert node.process.wait(WAIT_SECONDS) == 1
    log = node.log_text()
    assert "event=data-folder-empty" in log and because in log and "event=data-rolled-back" not in log, log


def forbid_marker_beside_configuration(node):
    """A folder in its place works for root too."""
    os.mkdir(node.config + ".store")


def test_all_nodes_start_with_unmounted_disks():
    with Cluster(3) as cluster:
        assert cluster.nodes[0].ask("INCRBY", "id", 41) == 41
        for node in cluster.nodes:
            node.kill()
            unmount(node, leaves_folder=node.index != 1)
        os.mkdir(cluster.nodes[2].folder + "/db")
        for node in cluster.nodes * 2:
            assert_refuses(node, node.config + ".store")
        for node in cluster.nodes:
            mount(node)
        cluster.start()
        assert cluster.nodes[1].ask("INCR", "id") == 42


def test_new_node_allows_one_start():
    with Cluster(1) as cluster:
        (node,) = cluster.nodes
        node.kill()
        node.replace_disk()
        os.utime(node.folder + "/new-node", (1, 1))  # made for the first start, and then hidden under the disk
        assert_refuses(node, "has had data")
        pathlib.Path(node.folder, "new-node").touch()
        node.start()
        wait_until(lambda: "event=all-replicas-lost" in node.log_text(), "the node runs, and reports its loss")
        node.kill()
        shutil.rmtree(node.folder + "/db")
        assert_refuses(node, "has had data")


def test_stop_refuses_a_new_node_too():
    with Cluster(1, start=False, settings={"empty-folder": "stop"}) as cluster:
        (node,) = cluster.nodes
        pathlib.Path(node.log).touch()
        assert_refuses(node, "'empty-folder stop'")
        node.replace_disk()
        cluster.start()


def test_a_node_that_cannot_write_beside_its_configuration():
    with Cluster(1, start=False) as cluster:
        (node,) = cluster.nodes
        forbid_marker_beside_configuration(node)
        node.environment = {"XDG_STATE_HOME": cluster.folder + "/state"}
        cluster.start()
        node.kill()
        unmount(node)
        assert_refuses(node, cluster.folder + "/state/gramme/")


def test_a_node_without_a_configuration_file():
    with Cluster(1, start=False) as cluster:
        (node,) = cluster.nodes
        lines = [line.split(" ", 1) for line in pathlib.Path(node.config).read_text().splitlines()]
        variables = {"GRAMME_" + name.upper().replace("-", "_"): value for name, value in lines}
        variables.update(HOME=cluster.folder, XDG_STATE_HOME="")

        def start():
            with open(node.log, "ab") as log:
                node.process = subprocess.Popen([BINARY, "server"], stderr=log, preexec_fn=die_with_parent,
                                                env={**os.environ, **variables})

        start()
        cluster.wait_ready()
        node.kill()
        unmount(node)
        assert_refuses(node, cluster.folder + "/.local/state/gramme/", start)


def test_nodes_that_share_a_configuration_file():
    with Cluster(2, start=False) as cluster:
        first, second = cluster.nodes
        first.rewrite_config((f"node-id {first.id}", "node-id ${ID}"), (f"data {first.folder}", "data ${DATA}"),
                             (f"http-port {first.http_port}", ""))
        second.config = first.config
        for node in cluster.nodes:
            node.environment = {"ID": node.id, "DATA": node.folder}
        cluster.start()
        for node in cluster.nodes:
            node.kill()
            unmount(node)
        for node in cluster.nodes:
            assert_refuses(node, "has had data")


def test_the_other_members_remember_a_node_that_has_no_marker():
    with Cluster(3, start=False) as cluster:
        *others, node = cluster.nodes
        forbid_marker_beside_configuration(node)
        node.environment = {"HOME": node.folder, "XDG_STATE_HOME": ""}
        cluster.start_new()
        assert node.ask("SET", "k", "v") == "OK"
        node.kill()
        unmount(node)
        assert_refuses(node, "another member remembers")
        for other in others:
            other.kill()
        assert_refuses(node, "another member remembers")
        mount(node)
        cluster.start()  # the members have not given up the original folder
        cluster.wait_in_sync()
        assert node.is_running() and node.ask("GET", "k") == b"v"

        node.kill()
        unmount(node)
        assert_refuses(node, "another member remembers")
        pathlib.Path(node.folder, "new-node").touch()
        node.start()
        cluster.wait_ready()
        cluster.wait_in_sync()
        assert node.ask("GRAMME.GET", "k", "R", 3) and "event=started" in node.log_text()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
