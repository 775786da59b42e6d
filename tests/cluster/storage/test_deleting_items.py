"""Items are deleted on real file systems that are full, and the space comes back. tests/scenarios/full_disks has each
form of deletion."""

import base64
import contextlib
import errno
import os
import subprocess
import sys
import time
from pathlib import Path

from harness import Cluster, ReplyError, run_each, run_tests, skip, wait_until
from support.dynamodb_client import Client, index, item

DISK_MIB = 100
COUNT = 400
REST_SECONDS = 2.5  # a garbage collection begins after two quiet seconds
INSIDE = "GRAMME_TEST_HAS_MOUNT_NAMESPACE"


@contextlib.contextmanager
def node_with_small_disk():
    with Cluster(1, start=False, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        os.makedirs(node.folder, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=700", "none", node.folder], check=True)
        try:
            cluster.start()
            yield node
        finally:
            subprocess.run(["umount", "--lazy", node.folder], check=True)


def takes_writes(node):
    with node.connect() as connection:
        try:
            return connection.command("SET", "probe", "v") == "OK"
        except ReplyError as error:
            assert str(error).startswith("IOERR"), error
            return False


def await_rest(node):
    """Waits until the store has flushed its full WAL segments, and has stopped creating tables. A running compaction
    would use up the space that take_free_space() leaves, and a flush that finds none restarts the node."""
    tables, since = set(), time.monotonic()

    def rests():
        nonlocal tables, since
        found = set(Path(node.folder).glob("*/*.sst"))
        if found != tables or len(list(Path(node.folder).glob("*/*.journal"))) > 1:
            tables, since = found, time.monotonic()
        return tables and time.monotonic() - since > REST_SECONDS
    wait_until(rests, "the store is at rest")


def take_free_space(node):
    """Another file leaves 4 MiB. Returns False if a compaction has taken some of the space first."""
    disk = os.statvfs(node.folder)
    spare = disk.f_bavail * disk.f_frsize - (4 << 20)
    with open(os.path.join(node.folder, "other"), "ab") as other:
        try:
            os.posix_fallocate(other.fileno(), other.tell(), max(spare, 1))
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
            return False
    return True


def fill(node, view):
    """Makes a table with an index and a stream, and fills the disk."""
    client = Client(node)
    client.create("files", ["id"], {"id": "N", "owner": "N"}, GlobalSecondaryIndexes=[index("by_owner", "owner")])
    bodies = [base64.b64encode(os.urandom(30000)).decode() for _ in range(COUNT)]
    client.put_all("files", [item(id=i, owner=i, body=body) for i, body in enumerate(bodies)])
    client.UpdateTable(TableName="files", StreamSpecification={"StreamEnabled": True, "StreamViewType": view})
    client.await_active("files")
    await_rest(node)
    wait_until(lambda: take_free_space(node) and not takes_writes(node), "the disk is full")
    return client


def delete_items(node, view, count):
    client = fill(node, view)
    for i in range(count):
        client.DeleteItem(TableName="files", Key=item(id=i))
    wait_until(lambda: len(client.items("Scan", TableName="files", IndexName="by_owner")) == COUNT - count,
               "the index follows")
    assert sum(record["eventName"] == "REMOVE" for record in client.stream_records("files")) == count


def test_deleting_items_frees_the_disk():
    with node_with_small_disk() as node:
        delete_items(node, "KEYS_ONLY", COUNT)
        wait_until(lambda: takes_writes(node), "the space comes back")


def test_old_images_may_exceed_the_free_space():
    """The stream keeps the items' space, so the disk can stay full."""
    with node_with_small_disk() as node:
        delete_items(node, "OLD_IMAGE", 120)
        os.unlink(os.path.join(node.folder, "other"))
        wait_until(lambda: takes_writes(node), "the node takes writes again")


def main():
    if INSIDE in os.environ:
        return run_tests(globals())
    unshare = ["unshare", *["--map-root-user"] * (os.geteuid() != 0), "--mount"]
    if subprocess.run([*unshare, "mount", "-t", "tmpfs", "none", "/mnt"], check=False).returncode != 0:
        return run_each({"test_deleting_items": lambda: skip("this user cannot mount file systems")})
    return os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})


if __name__ == "__main__":
    sys.exit(main())
