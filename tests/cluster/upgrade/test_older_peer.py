"""A node that meets a peer of an older release says what to do. Mocks stand in for those peers here, and
upgrade_from_0_6_0.py has the same cases with the real program."""

import contextlib
import ctypes
import re
import socket
import socketserver
import struct
import sys
import threading

from harness import Cluster, read_reply, run_tests, wait_until
from support.members import Refused, address, gramme_cluster, told
from workloads.rolling import wait_healthy

ADVICE = "stop all nodes, and start them with the new release"
DIAL, KNOCK = 0, 2


def logged_peers(node):
    return re.findall(f'event=older-peer peer=(\\S+) why="[^"]*" do="{ADVICE}"', node.log_text())


def reported_members(node):
    return {finding["member"] for finding in told(node)["findings"] if finding["name"] == "older-release"}


def output_of(command, node):
    """The exit code of `status` depends on whether the failure detector has given up on the members yet."""
    try:
        return gramme_cluster(command, address(node))
    except Refused as error:
        return error.text


def hello_frame(body):
    """See src/wire/frame.h."""
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    checksum.argtypes, checksum.restype = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64], ctypes.c_uint64
    first_six = len(body) | 1 << 32
    header = first_six | (first_six * 0x9E3779B97F4A7C15 % 2**64 >> 48) << 48
    return struct.pack("<QQ", header, checksum(body, len(body), header)) + body


def greet(node, sender, protocol, purpose):
    """Sends the part of a handshake that all releases share, and checks that the node hangs up without an answer."""
    body = (b"GRM1" + struct.pack("<HH", protocol, protocol) + bytes.fromhex(node.cluster.cluster_id + sender.id)
            + struct.pack("<HHHB", 0, 1, 0, purpose))
    with socket.create_connection((node.peer_host, node.peer_port), timeout=30) as connection:
        connection.sendall(hello_frame(body))
        assert connection.recv(1) == b""


def test_a_node_without_a_quorum_names_its_older_peers():
    with Cluster(3) as cluster:
        node, dialler, knocker = cluster.nodes
        cluster.kill(dialler, knocker)
        for _ in range(20):
            greet(node, dialler, 13, DIAL)
            greet(node, knocker, 12, KNOCK)
        assert reported_members(node) == {address(dialler), address(knocker)}
        wait_until(lambda: len(logged_peers(node)) == 2, "each peer is logged once")
        for command in ("status", "check"):
            text = output_of(command, node)
            assert f"{address(dialler)} runs an older release" in text and ADVICE in text, text
            assert "remove" not in text, text
        for other in (dialler, knocker):
            other.start()
        cluster.wait_ready()
        wait_healthy(node)
        assert not reported_members(node) and len(set(logged_peers(node))) == 2


class OldSeed(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(ConnectionError):
            while read_reply(self.rfile):
                self.server.requests += 1
                self.wfile.write(b"-ERR wrong number of arguments for 'gramme.members|seek' command\r\n")


def test_a_joining_node_names_its_older_seed_and_keeps_waiting():
    with Cluster(1, start=False, room=1) as cluster, socketserver.TCPServer(("127.0.0.1", 0), OldSeed) as server:
        server.requests = 0
        seed = cluster.nodes[0]
        seed.port = server.server_address[1]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            newcomer = cluster.add_node([seed])
            newcomer.start()
            wait_until(lambda: server.requests > 4, "the node keeps asking")
            assert logged_peers(newcomer) == [address(seed)], newcomer.log_text()
        finally:
            server.shutdown()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
