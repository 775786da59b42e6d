"""Exports, restores and node backups leave the disk to clients. tests/scenarios/copies has the copies of tables."""

import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys

from backup.test_backup import Folder, address, gramme
from harness import BINARY, WAIT_SECONDS, Cluster, encode, replies, run_tests, wait_until
from monitoring.test_health_reports import failing_disk
from support.dynamodb_client import Client, item

MIB = 1 << 20
AMPLE = 2048 * MIB  # with much more, the node only guesses what compactions need
COUNT = 400  # of values of 20 KB


def value():
    return base64.b64encode(os.urandom(15000)).decode()


def snapshot_request(verb):
    return "GRAMME.SNAPSHOT", struct.pack("<BQ3x", {"open": 1, "more": 3}[verb], 7)


class Machine:
    """One node, whose disk reports whatever space the test wants."""

    def __init__(self, cluster, folder):
        self.node, self.address, self.folder = cluster.nodes[0], address(cluster), folder
        self.disk_does = failing_disk(cluster, self.node)
        self.reserve = 0  # the free space at which copies yield
        cluster.start()
        self.client = Client(self.node)

    def room(self):
        return int(re.search(rb"copy_room=(\d+)", self.node.ask("INFO", "members"))[1])

    def blob_bytes(self):
        total = 0
        for path in pathlib.Path(self.node.folder).rglob("*.blob"):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def make_room(self):
        self.disk_does(f"free {AMPLE >> 10}")
        wait_until(lambda: AMPLE - 1024 * MIB < self.room() < AMPLE, "ample space")

    def leave_room(self, size):
        """A flush or a compaction would change the room. A snapshot flushes now, and a start defers compactions. A new
        leader also stores its unfinished writes again, so the room is measured after the table has been read.
        Old log records stay in blob files for a moment, until the node collects all but 4 MiB of that garbage."""
        self.node.ask(*snapshot_request("open"))
        self.node.stop()
        self.disk_does(f"free {AMPLE // 2 >> 10}")
        self.node.start()
        wait_until(lambda: self.node.is_ready() and b"copy_room" in self.node.ask("INFO", "members"), "a measured disk")
        self.client = Client(self.node)
        self.table()
        wait_until(lambda: self.blob_bytes() < 4 * MIB, "old log records to be collected")
        self.make_room()
        self.reserve = AMPLE - self.room()
        self.disk_does(f"free {(self.reserve + size) >> 10}")
        wait_until(lambda: self.room() < AMPLE // 2, "little room")

    def take_room(self):
        """After leave_room(), leaves space only for clients."""
        self.disk_does(f"free {(self.reserve - 16 * MIB) >> 10}")
        wait_until(lambda: self.room() == 0, "no room")

    def add_table(self, count=COUNT):
        self.client.create("files", ["id"], {"id": "N"}, buckets=1)
        self.client.put_all("files", [item(id=i, value=value()) for i in range(count)])

    def add_keys(self):
        assert set(replies(self.node, [encode("SET", i, value()) for i in range(COUNT)])) == {"OK"}

    def table(self):
        _, body = self.node.ask("GRAMME.DYNAMODB", "DescribeTable", '{"TableName":"files"}')
        return json.loads(body).get("Table", {})

    def backups(self):
        return self.client.ListBackups(BackupType="ALL")["BackupSummaries"]

    def restore(self, *options):
        done = gramme("restore", self.folder, "--into", self.address, "--json", "--timeout", 2, *options)
        return [finding["kind"] for finding in json.loads(done.stdout)["missing"]]

    @contextlib.contextmanager
    def slow_export(self):
        self.disk_does("slow")
        with running("export", self.folder, "--table", "files", self.address) as export:
            assert export.stdout.readline().startswith("taking a snapshot")
            yield export


@contextlib.contextmanager
def new_machine():
    with Folder() as folder, Cluster(1, start=False, dynamodb=True, settings={"memory-limit": "256mb"}) as cluster:
        yield Machine(cluster, folder)


@contextlib.contextmanager
def running(*words):
    with subprocess.Popen([BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def test_an_export_reads_the_live_table_when_space_runs_short():
    with new_machine() as machine:
        machine.add_table()
        with machine.slow_export() as export:
            machine.disk_does("free 20000 slow")  # a fast copy could end before the node measures its disk
            output = export.stdout.read()
            export.wait()
        assert export.returncode == 0 and "Not enough disk space" in output and f"{COUNT} items of" in output, output
        assert not machine.backups()


def test_a_stopped_export_leaves_no_backup():
    with new_machine() as machine:
        machine.add_table()
        for number in (signal.SIGTERM, signal.SIGKILL):
            with machine.slow_export() as export:
                export.send_signal(number)
                machine.make_room()
                assert export.wait(WAIT_SECONDS) == -number
            assert number == signal.SIGKILL or not list(pathlib.Path(machine.folder).glob("AWSDynamoDB/*"))
            wait_until(lambda: not machine.backups(), "no backup is left")


def test_a_restore_that_does_not_fit_changes_nothing():
    with new_machine() as machine:
        machine.add_table(2 * COUNT)  # far above the room, which grows by megabytes if garbage is collected late
        machine.add_keys()
        machine.node.ask_all([("HSET", "hash", i, value()) for i in range(COUNT)])  # replacing it takes a copy
        assert gramme("backup", machine.address, "--to", machine.folder).returncode == 0
        machine.client.UpdateContinuousBackups(TableName="files", PointInTimeRecoverySpecification={
            "PointInTimeRecoveryEnabled": True})  # deleting the table now frees nothing
        before = machine.table()["TableId"]
        machine.node.ask("DEL", 7)
        machine.leave_room(4 * MIB)
        for options in (["--table", "files", "--replace"], ["--database", 0, "--replace"]):
            room = machine.room()
            missing = machine.restore(*options)
            assert missing == ["no-space"], (options, missing, room, machine.room())
        assert machine.table()["TableId"] == before and machine.node.ask("EXISTS", 7) == 0
        assert machine.restore() == [] and machine.node.ask("EXISTS", 7) == 1
        machine.node.ask("DEL", 7)
        machine.take_room()
        assert machine.restore("--prefix", 7, "--ignore-space") == [] and machine.node.ask("EXISTS", 7) == 1


def test_a_restore_counts_what_it_replaces_and_pauses():
    with new_machine() as machine:
        machine.add_table()
        assert gramme("backup", machine.address, "--to", machine.folder).returncode == 0
        before = machine.table()["TableId"]
        machine.leave_room(MIB)
        with running("restore", machine.folder, "--into", machine.address, "--replace") as restore:
            wait_until(lambda: machine.table().get("TableId", before) != before, "a new table")
            machine.take_room()
            assert any(line.startswith("paused") for line in restore.stdout)
            assert machine.node.ask("SET", "key", 1) == "OK" and machine.table()["ItemCount"] < COUNT
            machine.make_room()
            assert "resumed" in restore.stdout.read() and restore.wait() == 0
        assert machine.table()["ItemCount"] == COUNT


def test_node_backups_give_up_the_files_that_they_pin():
    def ask(*words):
        return str(replies(machine.node, [encode(*words)])[0])

    def snapshot(verb):
        return ask(*snapshot_request(verb))

    def is_cancelled_after_a_rewrite():
        machine.make_room()
        machine.add_keys()
        assert gramme("backup", machine.address, "--to", machine.folder).returncode == 0  # flushes the memtable
        machine.disk_does("free 20000")
        wait_until(lambda: machine.room() == 0, "a full disk")
        return "low on space" in snapshot("more")

    with new_machine() as machine:
        machine.add_keys()
        machine.leave_room(4 * MIB)
        beside_data = os.path.join(machine.node.cluster.folder, "copy")
        assert "ERR" not in ask("GRAMME.BACKUP", beside_data + "-linked")
        wait_until(lambda: "backup-can-fill-disk" in machine.node.log_text(), "a warning")
        machine.disk_does(f"free {(machine.reserve + 4 * MIB) >> 10} mount")
        assert "no hard links" in ask("GRAMME.BACKUP", beside_data)
        machine.make_room()
        machine.disk_does(f"free {AMPLE >> 10} mount")
        assert "ERR" not in ask("GRAMME.BACKUP", beside_data + "-copied")
        shutil.rmtree(beside_data + "-linked")
        machine.take_room()
        assert "low on space" in ask("GRAMME.BACKUP", beside_data) and not os.path.exists(beside_data)
        assert gramme("backup", machine.address, "--to", machine.folder).returncode == 0
        machine.make_room()
        assert "ERR" not in snapshot("open") + ask("GRAMME.BACKUP", "STAGE", 7)
        (staged,) = pathlib.Path(machine.node.cluster.folder).rglob("staged-backup")
        wait_until(is_cancelled_after_a_rewrite, "a compaction has replaced pinned files")
        wait_until(lambda: not staged.exists(), "the checkpoint is deleted")
        machine.make_room()
        assert "low on space" in ask("GRAMME.BACKUP", beside_data, "FROM", 7, 0)


def test_one_full_disk_stops_no_restore_or_export():
    with Folder() as folder, Cluster(3, start=False, dynamodb=True) as cluster:
        machine = Machine(cluster, folder)
        other = cluster.nodes[1]
        machine.client.create("files", ["id"], {"id": "N"}, buckets=2)
        machine.client.put_all("files", [item(id=i) for i in range(20)])
        other.ask_all([("SET", i, i) for i in range(20)])
        assert gramme("backup", "--cluster", machine.address, "--to", folder).returncode == 0
        other.ask("DEL", 7)
        machine.disk_does("full")
        wait_until(lambda: other.ask("INFO", "members").count(b"copy_room") == 2, "the full disk no longer counts")
        done = gramme("restore", folder, "--into", machine.address, "--replace")
        assert done.returncode == 0 and other.ask("GET", 7) == b"7", done
        done = gramme("export", folder, "--table", "files", machine.address)
        assert "20 items of" in done.stdout and "warning" not in done.stdout, done


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
