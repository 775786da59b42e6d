"""One node's disk fails, fills up or dawdles under load: the others lose nothing and serve on. After a failure a restart
brings the node back with all that was acknowledged; after a full disk it comes back by itself."""

import errno
import os
import subprocess
import sys
import time

from faults.test_partitions import check, settle
from harness import ROOT, Cluster, ReplyError, encode, run_tests, wait_until
from workloads.history import Load, FAILED, IN_DOUBT, OK

RATE = 100
SETTINGS = {"exchange-period-ms": 1000}


class FailingDisk:
    """Makes one node's disk do as it is told, from the node's next start."""

    def __init__(self, cluster, node):
        library = os.path.join(cluster.folder, "failing_disk.so")
        source = os.path.join(ROOT, "tests", "cluster", "support", "failing_disk.c")
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
        self.control = os.path.join(cluster.folder, "failing-disk")
        node.environment = {"LD_PRELOAD": library, "FAILING_DISK": self.control}

    def does(self, how):
        with open(self.control, "w", encoding="ascii") as file:
            file.write(how)


def restarted_on(cluster, node):
    disk = FailingDisk(cluster, node)
    node.stop()
    node.start()
    wait_until(node.is_ready, "the node is ready with a disk that can fail")
    cluster.wait_in_sync()
    return disk


def outcomes(history):
    return {outcome: sum(operation.outcome == outcome for operation in history) for outcome in (OK, FAILED, IN_DOUBT)}


def test_fsync_errors_stop_one_node_and_lose_nothing():
    with Cluster(3, settings=SETTINGS) as cluster:
        node = cluster.nodes[0]
        disk = restarted_on(cluster, node)
        load = Load(cluster, RATE)
        load.advance(RATE // 2)
        load.nodes = [1, 2]
        load.drain()
        began = len(load.history)
        disk.does("eio")
        wait_until(lambda: "store-failed" in node.log_text(), "the node says that its store has failed")
        load.advance(RATE)
        with node.connect() as connection:
            for number in range(20):  # it hands them on
                assert connection.command("SET", f"handed-on:{number}", "v") == "OK"
                assert connection.command("DEL", f"handed-on:{number}") == 1
        history = load.stop()
        counts = outcomes(history[began:])
        # The writes that were under way when it failed may be in doubt, and one for each shard that found out.
        assert counts[FAILED] == 0 and counts[IN_DOUBT] < 20, counts
        disk.does("work")
        node.kill()
        node.start()
        wait_until(node.is_ready, "the node is ready with a disk that works again")
        seconds = settle(cluster)
        check(cluster, history)
        print(f"     through the others {counts}; hints home {seconds:.1f} s after the restart")


def all_three_take_values(node):
    with node.connect() as connection:
        connection.send(encode("GRAMME.PUT", "all-three", "v", "W", "3"))
        return not isinstance(connection.read_reply(errors_raise=False), ReplyError)


def test_a_full_disk_stops_one_node_until_there_is_room():
    """What is written finds no space, on all of its files; then it does again, and nobody restarts anything."""
    with Cluster(3, settings=SETTINGS) as cluster:
        node = cluster.nodes[0]
        disk = restarted_on(cluster, node)
        load = Load(cluster, RATE)
        load.advance(RATE // 2)
        began = len(load.history)
        disk.does("enospc")
        wait_until(lambda: "event=disk-full" in node.log_text(), "the node says that its disk is full")
        with node.connect() as connection:
            for number in range(20):
                assert connection.command("SET", f"through-it:{number}", "v") == "OK", "the other two are enough"
        load.advance(RATE)
        process = node.process.pid
        disk.does("work")
        wait_until(lambda: "event=disk-has-room" in node.log_text(), "it has room again")
        wait_until(lambda: all_three_take_values(node), "its copy counts")
        history = load.stop()
        counts = outcomes(history[began:])
        assert counts[FAILED] == 0 and counts[IN_DOUBT] < 20, counts
        assert node.is_running() and node.process.pid == process and "store-failed" not in node.log_text()
        settle(cluster)
        check(cluster, history)
        print(f"     through all three {counts}")


def takes_values(node):
    try:
        with node.connect() as connection:
            return connection.command("SET", "later", "v") == "OK"
    except (OSError, ReplyError):
        return False


def test_words_in_the_path_do_not_decide_whether_the_disk_is_full():
    """A backup makes the node write tables. RocksDB writes those of large values on a thread of its own, and does not
    resume after an exhausted quota."""
    with Cluster(1, settings={"replicas": 1}, start=False) as cluster:
        node = cluster.nodes[0]
        node.rewrite_config((f"data {node.folder}", f"data {node.folder}-async"))
        disk = FailingDisk(cluster, node)
        cluster.start()

        def logged(event):
            return node.log_text().count(f"event={event}")

        for turn, (number, size) in enumerate([(errno.ENOSPC, 10), (errno.EDQUOT, 10), (errno.EDQUOT, 100000)]):
            with node.connect() as connection:
                assert connection.command("SET", f"key{turn}", "v" * size) == "OK"
                disk.does(f"tables {number}")
                connection.send(encode("GRAMME.BACKUP", os.path.join(cluster.folder, f"backup{turn}")))
                wait_until(lambda: node.info()["gramme_store"] != "ok", "the node notices")
                disk.does("work")
                assert not logged("store-failed"), node.log_text()
                connection.read_reply(errors_raise=False)
            wait_until(lambda: takes_values(node), "the node takes values again")
            assert logged("starting-again") == (size > 10), node.log_text()
            with node.connect() as connection:
                assert connection.command("GET", f"key{turn}") == b"v" * size


def test_any_file_of_rocksdb_can_meet_the_full_disk():
    """The node reads meanwhile. Afterwards it writes tables again, which RocksDB 7.8 cannot after its own recovery."""
    with Cluster(1, settings={"replicas": 1}, start=False) as cluster:
        node = cluster.nodes[0]
        disk = FailingDisk(cluster, node)
        cluster.start()
        written = {}

        def write(connection, name):
            for size in (10, 100000):
                assert connection.command("SET", f"{name}:{size}", "v" * size) == "OK"
                written[f"{name}:{size}"] = b"v" * size

        for name in ("flushed.", ".blob", ".sst", "MANIFEST"):
            with node.connect() as backup, node.connect() as connection:
                write(connection, name)
                disk.does(f"only {name}")
                backup.send(encode("GRAMME.BACKUP", os.path.join(cluster.folder, f"during{name}")))
                wait_until(lambda: not takes_values(node), f"the node refuses writes without space for {name}")
                assert node.info()["gramme_store"] == "full", node.log_text()
                assert connection.command("MGET", *written) == list(written.values())
                disk.does("work")
                backup.read_reply(errors_raise=False)
            wait_until(lambda: takes_values(node), "the node takes values again")
            with node.connect() as connection:
                write(connection, f"after{name}")
                connection.command("GRAMME.BACKUP", os.path.join(cluster.folder, f"after{name}"))
                assert connection.command("MGET", *written) == list(written.values())


def test_a_slow_disk_fails_nothing():
    with Cluster(3, settings=SETTINGS) as cluster:
        disk = restarted_on(cluster, cluster.nodes[0])
        load = Load(cluster, RATE)
        load.advance(RATE // 2)
        began = len(load.history)
        disk.does("slow")
        with cluster.nodes[1].connect() as connection:
            asked = time.monotonic()
            connection.command("GRAMME.PUT", "all-three", "v", "W", "3")
            assert time.monotonic() - asked > 0.05, "the slow disk is one of the three"
        load.advance(RATE)
        history = load.stop()
        disk.does("work")
        counts = outcomes(history[began:])
        assert counts[FAILED] == 0, counts
        check(cluster, history)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
