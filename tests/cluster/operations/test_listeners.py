"""Where a node listens: at other addresses than it tells, and at a socket for whoever runs it."""

import contextlib
import os
import socket
import stat
import subprocess
import sys
import threading

from harness import DEV_MOVED_PORT_OFFSET, BINARY, Cluster, ReplyError, Resp, run_tests, wait_until


class Forwarder:
    """An address that belongs to somebody else, who passes all on: as NAT does, or the port of a container."""

    def __init__(self, port, to):
        self.to = to
        self.listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                near, _ = self.listener.accept()
                far = socket.create_connection(("127.0.0.1", self.to))
            except OSError:
                if self.listener.fileno() < 0:
                    return
                near.close()  # nobody is there yet
                continue
            for one, other in ((near, far), (far, near)):
                threading.Thread(target=self.carry, args=(one, other), daemon=True).start()

    @staticmethod
    def carry(one, other):
        try:
            while data := one.recv(1 << 16):
                other.sendall(data)
            other.shutdown(socket.SHUT_WR)
        except OSError:
            one.close()
            other.close()


def test_nodes_behind_addresses_of_others():
    with Cluster(3, start=False, room=3) as cluster:
        forwarders = []
        for node in cluster.nodes:
            inner, inner_peers = node.port + 3, node.peer_port + 3
            cluster.write_config(node, {"listen-clients": f"127.0.0.1:{inner}", "listen-peers": f"127.0.0.1:{inner_peers}"})
            forwarders += [Forwarder(node.port, inner), Forwarder(node.peer_port, inner_peers)]
        cluster.start()
        told = sorted((slots[2][0].decode(), slots[2][1]) for slots in cluster.nodes[0].connect().command("CLUSTER", "SLOTS"))
        assert set(told) == {("127.0.0.1", node.port + DEV_MOVED_PORT_OFFSET) for node in cluster.nodes}, told
        with cluster.nodes[0].connect() as one, cluster.nodes[2].connect() as other:
            assert one.command("SET", "a", "b") == "OK"
            assert other.command("GET", "a") == b"b"
        for forwarder in forwarders:
            forwarder.listener.close()


def ask(path, *words):
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(90)
    connection.connect(path)
    with connection, connection.makefile("rwb") as file:
        file.write(b" ".join(word.encode() for word in words) + b"\r\n")
        file.flush()
        return file.readline().strip().decode()


def run(*words):
    return subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)


def test_the_operators_socket():
    with Cluster(1, start=False, settings={"max-clients": 1}) as cluster:
        node = cluster.nodes[0]
        path = os.path.join(cluster.folder, "clients.sock")
        cluster.write_config(node, {"unix-socket": path})
        before = os.umask(0o077)
        try:
            cluster.start()
        finally:
            os.umask(before)
        assert stat.S_IMODE(os.stat(path).st_mode) == 0o660
        assert ask(path, "PING") == "+PONG"
        # A node that has too many clients still hears who runs it.
        with node.connect() as only:
            with contextlib.suppress(ReplyError):  # who asked before may still have the only place
                only.command("PING")
            assert ask(path, "PING") == "+PONG"
            shown = run("cluster", "status", "--config", node.config)
            assert shown.returncode == 0 and node.id[:8] in shown.stdout, shown
        assert run("cluster", "status", "--socket", path).returncode == 0
        # One that was killed leaves the socket; the next start takes its place.
        node.kill()
        assert os.path.exists(path)
        refused = run("cluster", "status", "--socket", path)
        assert refused.returncode == 4 and "the node is not running" in refused.stderr, refused
        node.start()
        cluster.wait_ready()
        assert ask(path, "PING") == "+PONG"


def test_a_socket_that_cannot_be_had_stops_no_node():
    """It is another node's, or a file: neither is taken away."""
    with Cluster(2, start=False) as cluster:
        path = os.path.join(cluster.folder, "clients.sock")
        file = os.path.join(cluster.folder, "file")
        with open(file, "w", encoding="ascii") as text:
            text.write("mine")
        cluster.write_config(cluster.nodes[0], {"unix-socket": path})
        cluster.nodes[0].start()
        wait_until(lambda: os.path.exists(path), "the first node's socket")
        cluster.write_config(cluster.nodes[1], {"unix-socket": path})
        cluster.nodes[1].start()
        cluster.wait_ready()
        assert "address already in use" in cluster.nodes[1].log_text()
        assert cluster.nodes[1].stop() == 0
        assert ask(path, "PING") == "+PONG"
        cluster.write_config(cluster.nodes[1], {"unix-socket": file})
        cluster.nodes[1].start()
        cluster.wait_ready()
        with open(file, encoding="ascii") as text:
            assert text.read() == "mine"


def test_who_asks_without_tls_is_told():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        told = run("cluster", "status", "--tls", f"127.0.0.1:{node.port}")
        assert told.returncode == 4 and "does not use TLS; leave out --tls" in told.stderr, told
        with Resp(node.port) as connection:
            assert connection.command("PING") == "PONG"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
