"""TLS at the ports of a node: who speaks it, who does not, and what each is told."""

import concurrent.futures
import contextlib
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
import threading

from harness import WAIT_SECONDS, Cluster, ReplyError, Resp, encode, run_tests, wait_until
from storage.test_loading import LOADING, start_held
from support.certificates import Authority


class TlsResp(Resp):
    """A connection by TLS. A stream that ends without TLS' own last word is an error to it, as to most clients."""

    def __init__(self, node, context, timeout=WAIT_SECONDS):
        plain = socket.create_connection((node.host, node.port), timeout)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False)
        self.file = self.socket.makefile("rb", 1 << 16)


@contextlib.contextmanager
def one_node(signs="server", **settings):
    """A node with a certificate, and its authority. The settings' names have _ for -."""
    with Cluster(1, start=False, settings={"replicas": 1, "storage": "memory"}) as cluster:
        authority = Authority(cluster.folder)
        cluster.write_config(cluster.nodes[0], {**authority.settings(authority.sign(signs)),
                                                **{name.replace("_", "-"): value for name, value in settings.items()}})
        cluster.nodes[0].start()
        wait_until(lambda: "event=ready" in cluster.nodes[0].log_text(), "the node is ready")
        yield cluster.nodes[0], authority


def redis_cli(node, *arguments):
    result = subprocess.run(["redis-cli", "-p", str(node.port), *arguments], capture_output=True, text=True, timeout=90,
                            check=False)
    return (result.stdout + result.stderr).strip()


def test_one_port_speaks_both():
    with one_node() as (node, authority):
        assert redis_cli(node, "SET", "k", "v") == "OK"
        assert redis_cli(node, "--tls", "--cacert", authority.certificate, "GET", "k") == "v"
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            with TlsResp(node, authority.context(version=version)) as connection:
                assert connection.command("GET", "k") == b"v"
                wait_until(lambda: node.info()["gramme_tls_connections"] == "1", "only this connection is counted")
        wait_until(lambda: node.info()["gramme_tls_connections"] == "0", "the connections are gone")
        assert 360 < int(node.info()["gramme_tls_days_left"]) <= 365


def test_large_values_pass_both_ways():
    with one_node() as (node, authority), TlsResp(node, authority.context()) as connection:
        values = [bytes([65 + i]) * (1 << 20 | i) for i in range(8)]
        connection.send(b"".join(encode("SET", f"k{i}", value) for i, value in enumerate(values)))
        assert [connection.read_reply() for _ in values] == ["OK"] * len(values)
        connection.send(b"".join(encode("GET", f"k{i}") for i in range(len(values))))
        assert [connection.read_reply() for _ in values] == values


def test_a_connection_ends_with_the_last_word_of_tls():
    with one_node() as (node, authority):
        with TlsResp(node, authority.context()) as connection:
            assert connection.command("QUIT") == "OK"
            assert connection.file.read() == b""
        with TlsResp(node, authority.context()) as connection:
            assert connection.command("PING") == "PONG"
            node.signal(signal.SIGTERM)
            assert connection.file.read() == b""
        assert node.process.wait(WAIT_SECONDS) == 0


def test_a_plain_client_is_told_to_speak_tls():
    with one_node(tls_clients="yes") as (node, authority):
        assert "this port speaks TLS" in redis_cli(node, "GET", "k")
        with node.connect() as connection:
            connection.send(encode("SET", "k", "v") * 2)
            try:
                raise AssertionError(connection.read_reply())
            except ReplyError as error:
                assert "connect with --tls" in str(error)
            assert connection.closed_within(WAIT_SECONDS)
        assert redis_cli(node, "--tls", "--cacert", authority.certificate, "GET", "k") == ""
        assert re.search(r'event=client-refused address=127.0.0.1:\d+ why="TLS: the client did not use TLS', node.log_text())


def test_who_speaks_tls_to_a_plain_port_is_answered_at_once():
    with Cluster(1, settings={"replicas": 1, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        assert "wrong version number" in redis_cli(node, "--tls", "--insecure", "GET", "k")


def test_clients_prove_who_they_are():
    with one_node(tls_auth_clients="yes") as (node, authority):
        files = authority.sign("client")
        with TlsResp(node, authority.context(files)) as connection:
            assert connection.command("PING") == "PONG"
        with TlsResp(node, authority.context()) as connection:
            try:
                raise AssertionError(connection.command("PING"))
            except ssl.SSLError as error:
                assert "certificate required" in str(error).lower().replace("_", " "), error
        stranger = Authority(authority.folder, "stranger")
        with TlsResp(node, authority.context(stranger.sign("forged"))) as connection:
            try:
                raise AssertionError(connection.command("PING"))
            except ssl.SSLError as error:
                assert "unknown ca" in str(error).lower().replace("_", " "), error
        wait_until(lambda: "the other end's certificate was rejected" in node.log_text() and
                   "peer did not return a certificate" in node.log_text(), "the log says why")


def test_a_certificate_that_is_shown_must_be_good():
    with one_node() as (node, authority):
        for files in (None, authority.sign("client")):
            with TlsResp(node, authority.context(files)) as connection:
                assert connection.command("PING") == "PONG"
        stranger = Authority(authority.folder, "stranger")
        with TlsResp(node, authority.context(stranger.sign("forged"))) as connection:
            try:
                raise AssertionError(connection.command("PING"))
            except ssl.SSLError:
                pass


def test_too_many_clients_are_told_so_inside():
    with one_node(max_clients=2) as (node, authority):
        with TlsResp(node, authority.context()) as first, TlsResp(node, authority.context()) as second:
            assert first.command("PING") == second.command("PING") == "PONG"
            assert "max number of clients reached" in redis_cli(node, "--tls", "--cacert", authority.certificate, "PING")
            assert "max number of clients reached" in redis_cli(node, "PING")
            assert first.command("PING") == second.command("PING") == "PONG"
        wait_until(lambda: redis_cli(node, "PING") == "PONG", "there is room again")


class Greeter:
    """A client that speaks TLS piece by piece, as the test has it."""

    def __init__(self, node, authority):
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = authority.context().wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")
        self.socket = socket.create_connection((node.host, node.port), 10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def greet(self):
        """The first or next part of its greeting; True when it is over."""
        try:
            self.tls.do_handshake()
            return True
        except ssl.SSLWantReadError:
            return False

    def say(self):
        return self.outgoing.read()

    def hear(self):
        data = self.socket.recv(1 << 16)
        assert data, "the connection ended"
        self.incoming.write(data)


def test_a_greeting_may_come_in_pieces():
    with one_node() as (node, authority):
        greeter = Greeter(node, authority)
        while not greeter.greet():
            for byte in greeter.say():
                greeter.socket.sendall(bytes([byte]))
            greeter.hear()
        greeter.tls.write(encode("PING"))
        for byte in greeter.say():
            greeter.socket.sendall(bytes([byte]))
        greeter.hear()
        assert greeter.tls.read() == b"+PONG\r\n"


def test_what_was_sent_before_the_end_is_answered():
    with one_node() as (node, authority):
        greeter = Greeter(node, authority)
        while not greeter.greet():
            greeter.socket.sendall(greeter.say())
            greeter.hear()
        greeter.tls.write(encode("INCR", "n") * 1000)
        with contextlib.suppress(ssl.SSLWantReadError):
            greeter.tls.unwrap()  # its last word; the node's comes behind the answers
        greeter.socket.sendall(greeter.say())
        answers = b""
        with contextlib.suppress(ssl.SSLZeroReturnError):
            while True:
                try:
                    answers += greeter.tls.read()
                except ssl.SSLWantReadError:
                    greeter.hear()
        assert answers.endswith(b":1000\r\n"), answers[-100:]


def test_a_client_is_closed_while_it_waits_to_be_greeted():
    """All that they say comes at once, when the node wakes, and last of all the word that closes them."""
    with one_node() as (node, authority):
        greeters = [Greeter(node, authority) for _ in range(50)]
        with node.connect() as killer:
            wait_until(lambda: node.info()["connected_clients"] == "52", "all are there")
            node.pause()
            for greeter in greeters:
                greeter.greet()
                greeter.socket.sendall(greeter.say())
            killer.send(encode("CLIENT", "KILL", "TYPE", "normal"))
            node.resume()
            assert killer.read_reply() >= 50
        for greeter in greeters:
            greeter.socket.close()
        with TlsResp(node, authority.context()) as connection:
            assert connection.command("PING") == "PONG"


def test_who_goes_away_while_greeting_is_forgotten():
    with one_node() as (node, authority):
        for count in (1, 100, 200):
            greeter = Greeter(node, authority)
            greeter.greet()
            greeter.socket.sendall(greeter.say()[:count])
            greeter.socket.close()
        wait_until(lambda: node.info()["connected_clients"] == "1", "nobody is left")
        wait_until(lambda: node.info()["gramme_tls_handshakes_failed"] == "3", "each failure is counted")


def serial_shown(node, authority):
    with TlsResp(node, authority.context()) as connection:
        assert connection.command("PING") == "PONG"
        return connection.socket.getpeercert()["serialNumber"]


def test_a_renewed_certificate_is_taken_without_a_restart():
    with one_node() as (node, authority):
        certificate, key = (os.path.join(authority.folder, f"server.{end}") for end in ("crt", "key"))
        first = serial_shown(node, authority)
        with TlsResp(node, authority.context()) as lasting:
            assert lasting.command("PING") == "PONG"
            authority.sign("server")
            node.signal(signal.SIGHUP)
            wait_until(lambda: serial_shown(node, authority) != first, "SIGHUP: the new one is shown")
            second = serial_shown(node, authority)
            authority.sign("server")
            assert redis_cli(node, "CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key) == "OK"
            third = serial_shown(node, authority)
            assert third != second
            os.replace(authority.sign("other")[1], key)
            assert "does not match the certificate" in redis_cli(node, "CONFIG", "SET", "tls-cert-file", certificate)
            node.signal(signal.SIGHUP)
            wait_until(lambda: "event=certificate-unusable" in node.log_text(), "SIGHUP: the log says why")
            assert serial_shown(node, authority) == third, "the node goes on with what it has"
            assert lasting.command("PING") == "PONG", "and who was connected stays so"


def test_certificates_are_renewed_under_load():
    with one_node(shards=2) as (node, authority):
        counts, over = [0] * 4, threading.Event()

        def load(number):
            while not over.is_set():
                with TlsResp(node, authority.context()) as connection:
                    for _ in range(10):
                        assert connection.command("INCR", f"n{number}") == counts[number] + 1
                        counts[number] += 1

        with concurrent.futures.ThreadPoolExecutor(len(counts)) as pool:
            loads = [pool.submit(load, number) for number in range(len(counts))]
            try:
                for turn in range(6):
                    begun = sum(counts)
                    authority.sign("server")
                    node.signal(signal.SIGHUP)
                    wait_until(lambda: node.log_text().count("event=certificate-renewed ") > turn, "it is renewed")
                    wait_until(lambda begun=begun: sum(counts) > begun + 100, "the load goes on")
            finally:
                over.set()
            for future in loads:
                future.result(30)


def test_a_node_that_loads_says_so_inside():
    with Cluster(1, start=False, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        authority = Authority(cluster.folder)
        cluster.write_config(node, authority.settings(authority.sign("server")))
        store = start_held(cluster, node)
        with TlsResp(node, authority.context()) as connection:
            try:
                raise AssertionError(connection.command("GET", "k"))
            except ReplyError as error:
                assert str(error) == LOADING
            store.open()
            assert connection.file.read() == b""
        with TlsResp(node, authority.context()) as connection:
            assert connection.command("GET", "k") is None


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
