"""A node runs until somebody means it to stop: not when a terminal goes away, nor when nobody reads its log; and it stops
when it is told to, whatever it waits for."""

import os
import signal
import subprocess
import sys

from harness import ROOT, Cluster, die_with_parent, run_tests, wait_until
from operations.test_listeners import ask


def start_with(node, before=(), **streams):
    """As Node.start(), with other standard streams, behind the words of another command."""
    node.process = subprocess.Popen([*before, node.binary, "server", "--config", node.config],
                                    stdin=subprocess.DEVNULL, preexec_fn=die_with_parent, **streams)


def serves(node):
    with node.connect() as connection:
        return connection.command("SET", "k", "v") == "OK" and connection.command("GET", "k") == b"v"


def test_a_terminal_that_goes_away_stops_no_node():
    with Cluster(1, start=False, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        for before in ((), ("nohup",)):
            with open(node.log, "ab") as log:
                start_with(node, before, stdout=log, stderr=log)
            cluster.wait_ready()
            for _ in range(3):
                node.signal(signal.SIGHUP)
            assert serves(node)
            assert "event=stopping" not in node.log_text()
            assert node.stop() == 0
            os.remove(node.log)


def test_a_log_that_nobody_reads_holds_nobody_up():
    with Cluster(1, start=False, settings={"replicas": 1, "log-level": "debug"}) as cluster:
        node = cluster.nodes[0]
        reading, writing = os.pipe()
        os.set_blocking(writing, False)
        try:
            while True:
                os.write(writing, b"x" * 512)
        except BlockingIOError:
            os.set_blocking(writing, True)  # full, as of a pager that nobody scrolls
        start_with(node, stdout=writing, stderr=writing)
        wait_until(node.is_ready, "a node whose log is not read is ready")
        assert serves(node)
        assert os.get_blocking(writing), "who shares the pipe with it writes as before"
        os.read(reading, 1 << 16)
        assert node.stop() == 0
        text = os.read(reading, 1 << 16).decode()
        assert "event=log-lines-lost count=" in text and "event=stopped clean=yes" in text, text
        start_with(node, stdout=writing, stderr=writing)
        os.close(writing)
        os.close(reading)  # whoever writes now gets SIGPIPE
        wait_until(node.is_ready, "a node whose log has no reader is ready")
        assert serves(node)
        assert node.stop() == 0


def test_closed_streams_are_not_given_to_the_database():
    with Cluster(1, start=False, settings={"replicas": 1}) as cluster:
        node = cluster.nodes[0]
        for _ in range(2):  # the second opens what the first wrote
            node.process = subprocess.Popen(["sh", "-c", 'exec "$0" server --config "$1" <&- >&- 2>&-', node.binary,
                                             node.config], preexec_fn=die_with_parent)
            wait_until(node.is_ready, "a node without standard streams is ready")
            assert serves(node)
            for stream in range(3):
                assert os.readlink(f"/proc/{node.process.pid}/fd/{stream}") == "/dev/null"
            assert node.stop() == 0


def takes_signals(node):
    """From then on it ends in an orderly way."""
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        blocked = next(line.split()[1] for line in status if line.startswith("SigBlk"))
    return int(blocked, 16) >> (signal.SIGTERM - 1) & 1 == 1


def with_silent_names(cluster):
    library = os.path.join(cluster.folder, "silent_names.so")
    source = os.path.join(ROOT, "tests", "cluster", "support", "silent_names.c")
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    cluster.nodes[0].environment["LD_PRELOAD"] = library


def test_nothing_waits_for_a_silent_name_server():
    """Four members have names that nobody finds: as many as would fill libuv's pool of threads, which backups need too."""
    with Cluster(5, start=False) as cluster:
        node = cluster.nodes[0]
        with_silent_names(cluster)
        node.id = "0" * 31 + "1"  # the least, which dials all others
        for other in cluster.nodes[1:]:
            other.peer_host = f"member-{other.index}.silent"
        operator = os.path.join(cluster.folder, "operator.sock")
        cluster.write_config(node, {"unix-socket": operator})
        node.start()
        wait_until(lambda: "event=started" in node.log_text(), "its store is open")
        # Clients are let in a second later, and by then the node has looked for all members.
        reply = ask(operator, "GRAMME.BACKUP", os.path.join(cluster.folder, "backup"))
        assert reply and not reply.startswith("-"), reply
        assert node.stop() == 0
        assert "event=stopped clean=yes" in node.log_text()


def test_a_node_that_waits_for_names_can_be_stopped():
    with Cluster(1, start=False) as cluster:
        node = cluster.nodes[0]
        with_silent_names(cluster)
        cluster.write_config(node, {"insecure-bind": "yes-i-know"})  # it never comes to that
        text = f"{node.host}:{node.port}"
        node.rewrite_config((text, f"own-name.silent:{node.port}"))
        node.start()
        wait_until(lambda: takes_signals(node), "it runs")
        assert node.stop() == 0
        node.rewrite_config((f"own-name.silent:{node.port}", text))
        with open(node.config, "a", encoding="utf-8") as config:
            config.write("seed seed.silent:7001\n")
        node.start()
        wait_until(lambda: "event=started" in node.log_text(), "it looks for its seed")
        assert node.stop() == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
