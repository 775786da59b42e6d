"""The backups of each release are restored whole. write_old_data.py makes the archives; those of 0.2.0 are in
test_old_data.py."""

import os
import pathlib
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor

from backup.test_archives import Archive
from harness import ROOT, Cluster, run_tests
from support.members import address
from upgrade.old_contents import BACKUPS_FOLDER, Contents, has, logged_errors
from upgrade.test_old_data import FOLDER, SETTINGS, gramme

BACKUPS = ("0.1.0.tar.xz", "0.3.0.tar.xz", "0.4.0.tar.xz", "0.5.0.tar.xz", "0.6.0.tar.xz")


def restore_from_nodes(folder, node):
    gramme("restore", *(entry.path for entry in os.scandir(f"{folder}/nodes")), "--into", address(node))


def restore_collected(folder, node):
    gramme("restore", f"{folder}/collected", "--into", address(node))


def restore_from_archive(folder, node):
    os.rename(f"{folder}/archive", f"{folder}/old")
    archive = Archive(folder)
    assert [backup["state"] for backup in archive.run("backup", "--list", at="old")] == ["complete"] * 2
    archive.run("restore", "--into", address(node), at="old")


def restore_and_check(cluster, name, restore):
    node, folder = cluster.nodes[0], f"{cluster.folder}/backups"
    contents = Contents(name.removesuffix(".tar.xz"))
    with tarfile.open(os.path.join(BACKUPS_FOLDER, name)) as archive:
        archive.extractall(folder)
    restore(folder, node)
    contents.check(node)
    contents.grow(node)
    assert not logged_errors(cluster), logged_errors(cluster)


def test_the_backups_of_each_release_are_restored():
    """The restores run at the same time, because each waits for seconds until its keyspaces are linearizable."""
    cases = [(name, restore_from_nodes) for name in BACKUPS]
    cases += [(name, restore_collected) for name in BACKUPS if has(name, "collected backups")]
    cases += [(name, restore_from_archive) for name in BACKUPS if has(name, "archives")]
    clusters = [Cluster(1, settings={**SETTINGS, "replicas": 1}, dynamodb=True) for _ in cases]
    with ThreadPoolExecutor(len(cases)) as pool:
        running = [pool.submit(restore_and_check, cluster, *case) for cluster, case in zip(clusters, cases)]
    failures = [f"{name}, {restore.__name__}: {each.exception()!r}"
                for (name, restore), each in zip(cases, running) if each.exception()]
    assert not failures, "\n".join(failures)


def test_every_archive_is_named_by_a_test():
    sources = "".join(path.read_text() for path in pathlib.Path(ROOT, "tests").glob("cluster/**/*.py"))
    unused = [name for name in os.listdir(FOLDER) + os.listdir(BACKUPS_FOLDER) if f'{name}"' not in sources]
    assert not unused, unused


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
