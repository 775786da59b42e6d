#!/usr/bin/python3
"""The folders and backups of release 0.4.0 open whole, with linearizable keys, a table and a report of data loss.

With --write, and that release's program in GRAMME, this makes the archive."""

import os
import sys
import tarfile
import tempfile

from harness import Cluster, encode, run_tests, wait_until
from storage.test_replaced_disks import reports_loss, wait_for_report, wipe
from support.dynamodb_client import Client, canonical, item
from upgrade.test_old_data import (FOLDER, SETTINGS, TABLES_ARCHIVE, YEAR_2100_MS, Data, DataWithPages, archive_folders,
                                   back_up, gramme, say, stopped_cluster)
from workloads.dynamodb_faults import ACCOUNTS, BALANCE, create_bank

ITEMS = canonical([item(id=f"account{number}", balance=BALANCE) for number in range(ACCOUNTS)])


def write():
    with Cluster(4, settings=SETTINGS, dynamodb=True) as cluster:
        *wiped, node = cluster.nodes
        say(node, (encode("SET", f"lost:{number}", 1) for number in range(100)))
        for each in wiped:
            wipe(each)
        for each in wiped:
            each.start()
        wait_for_report(cluster.nodes)
        cluster.wait_in_sync()
        assert node.ask("GRAMME.KEYSPACE", "SET", "lin:", "consistency", "linearizable") == "OK"
        create_bank(Client(node))
        say(node, [*DataWithPages.first(), *DataWithPages.second(), encode("INCRBY", "lin:id", 41)])
        for key in ("cart", "lin:cart"):
            say(node, [encode("SADD", key, "tea"), encode("PEXPIREAT", key, YEAR_2100_MS)])
        wait_until(lambda: not node.ask("EXISTS", *Data.expired), "the short TTLs have passed")
        backups = os.path.join(cluster.folder, "backups")
        back_up(cluster.nodes, backups)
        node.kill()
        for each in wiped:
            each.stop()
        archive_folders(cluster, TABLES_ARCHIVE, backups)


def check(node):
    DataWithPages.check(node)
    assert node.ask("INCR", "lin:id") == 42
    for key in ("cart", "lin:cart"):
        assert node.ask_all([("SMEMBERS", key), ("PEXPIRETIME", key)]) == [[b"tea"], YEAR_2100_MS]
    check_table(Client(node))


def check_table(client):
    assert canonical(client.items("Scan", TableName="bank", ConsistentRead=True)) == ITEMS
    wait_until(lambda: canonical(client.items("Scan", TableName="bank", IndexName="by_balance")) == ITEMS,
               "the index equals the table")


def test_the_folders_open_and_still_report_their_loss():
    with stopped_cluster(TABLES_ARCHIVE, SETTINGS, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        cluster.start()
        wait_for_report(cluster.nodes)
        wait_until(lambda: "data-lost" in str(node.ask("GRAMME.MEMBERS")), "the loss is among the findings")
        assert "majority-lost" not in str(node.ask("GRAMME.MEMBERS"))
        check(node)
        gramme("cluster", "acknowledge-loss", f"{node.host}:{node.port}")
        wait_until(lambda: not any(map(reports_loss, cluster.nodes)), "the report has ended")
        Client(node).grow("bank")
        check_table(Client(node))


def test_the_backups_are_restored():
    with tempfile.TemporaryDirectory() as folder, Cluster(3, settings=SETTINGS, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        with tarfile.open(os.path.join(FOLDER, TABLES_ARCHIVE)) as archive:
            archive.extractall(folder)
        backups = [entry.path for entry in os.scandir(os.path.join(folder, "backups"))]
        gramme("restore", *backups, "--into", f"{node.host}:{node.port}")
        check(node)


if __name__ == "__main__":
    sys.exit(write() if sys.argv[1:] == ["--write"] else run_tests(globals()))
