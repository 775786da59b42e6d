"""What a node tells systemd, or whoever else started it and listens at NOTIFY_SOCKET."""

import os
import socket
import sys

from harness import Cluster, run_tests, wait_until


class Manager:
    """Hears what nodes say that were started with its address."""

    def __init__(self, cluster):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.address = os.path.join(cluster.folder, "notify")
        self.socket.bind(self.address)
        self.socket.setblocking(False)
        self.heard = []

    def has_heard(self, words):
        try:
            while True:
                self.heard += self.socket.recv(4096).decode().split("\n")
        except BlockingIOError:
            return any(words in line for line in self.heard)


def test_a_node_that_waits_to_be_let_in_has_started():
    with Cluster(1) as cluster:
        manager = Manager(cluster)
        node = cluster.add_node([cluster.nodes[0]])
        node.environment["NOTIFY_SOCKET"] = manager.address
        node.start()
        wait_until(lambda: manager.has_heard(f"'gramme cluster join {node.id[:8]}'"), "it says what it waits for")
        assert manager.heard[0] == "READY=1", manager.heard
        assert node.stop() == 0


def test_a_node_tells_that_it_serves_and_that_it_stops():
    with Cluster(1, start=False) as cluster:
        manager = Manager(cluster)
        node = cluster.nodes[0]
        node.environment["NOTIFY_SOCKET"] = manager.address
        cluster.start()
        wait_until(lambda: manager.has_heard(f"STATUS=serving clients at 127.0.0.1:{node.port}"), "it serves")
        assert manager.heard[0] == "READY=1", manager.heard
        assert node.stop() == 0
        assert manager.has_heard("STOPPING=1"), manager.heard


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
