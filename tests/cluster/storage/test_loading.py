"""A node that takes long to open its store says so to clients, and to its peers that nobody is there."""

import os
import subprocess
import sys

from harness import ROOT, WAIT_SECONDS, Cluster, ReplyError, Resp, run_tests, wait_until

LOADING = "LOADING Gramme is loading the dataset in memory"


class HeldStore:
    """A node whose store does not open, from its next start until open() is called."""

    def __init__(self, cluster, node):
        library = os.path.join(cluster.folder, "held_store.so")
        source = os.path.join(ROOT, "tests", "cluster", "support", "held_store.c")
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
        self.mark = os.path.join(cluster.folder, "held-store")
        node.environment = {"LD_PRELOAD": library, "HELD_STORE": self.mark}
        with open(self.mark, "w", encoding="ascii"):
            pass

    def open(self):
        os.remove(self.mark)


def start_held(cluster, node):
    store = HeldStore(cluster, node)
    listened = node.log_text().count(' for="peers"') if os.path.exists(node.log) else 0
    node.start()
    wait_until(lambda: node.log_text().count(' for="peers"') == listened + 1, "it listens")
    return store


def answer(connection, *words):
    try:
        return connection.command(*words)
    except ReplyError as error:
        return str(error)


def test_clients_are_told_and_then_served_on_the_same_connection():
    with Cluster(3) as cluster:
        node = cluster.nodes[0]
        assert node.stop() == 0
        store = start_held(cluster, node)
        with node.connect() as connection, node.connect() as half:
            for words in (["PING"], ["SET", "k", "v" * 1000000], ["MULTI"], ["HELLO", "3"]):
                assert answer(connection, *words) == LOADING, words
            connection.send(b"PING\r\nGET k\r\n" + b"*2\r\n$4\r\ninfo\r\n$6\r\nserver\r\n")
            assert [str(connection.read_reply(errors_raise=False)) for _ in range(2)] == [LOADING] * 2
            information = connection.read_reply().decode().splitlines()
            assert "loading:1" in information and "redis_version:7.4.0" in information, information
            half.send(b"*2\r\n$3\r\nGET\r\n$1")
            with node.connect() as browser:
                browser.send(b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET k v\r\n")
                assert browser.file.read() == b""
            try:
                Resp(node.peer_port).close()
                raise AssertionError("the peers' port seems alive")
            except ConnectionRefusedError:
                pass
            store.open()
            cluster.wait_ready()
            assert connection.command("SET", "k", "v") == "OK"
            assert half.closed_within(WAIT_SECONDS), "half a command was read, and is lost"
        wait_until(lambda: node.info("clients")["gramme_clients"] == "1", "the closed clients are not counted")


def test_commands_wait_for_a_store_that_is_open_soon():
    with Cluster(1, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            assert connection.command("SET", "k", "v") == "OK"
        node.kill()
        store = start_held(cluster, node)
        with node.connect() as connection, node.connect() as other:
            other.send(b"HELLO 2\r\nGET k\r\n")
            connection.send(b"PING\r\nGET k\r\nPING\r\n")
            assert str(connection.read_reply(errors_raise=False)) == LOADING
            store.open()
            assert [connection.read_reply(), connection.read_reply()] == [b"v", "PONG"]
            assert other.read_reply() and other.read_reply() == b"v"


def test_the_first_reads_of_an_only_replica_find_the_writes_in_its_log():
    with Cluster(1, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        for number in range(12):
            with node.connect() as connection:
                assert connection.command("SET", "k", number) == "OK"
            node.kill()
            store = start_held(cluster, node)
            with node.connect() as connection:
                connection.send(b"PING\r\nGET k\r\n")
                assert str(connection.read_reply(errors_raise=False)) == LOADING
                store.open()
                assert connection.read_reply() == str(number).encode()


def test_a_node_that_loads_can_be_stopped():
    with Cluster(1, start=False, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        start_held(cluster, node)
        with node.connect() as connection:
            assert answer(connection, "PING") == LOADING
        assert node.stop() == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
