"""The folders that killed nodes of each release left behind open whole. write_old_data.py makes the archives."""

import sys

from harness import run_each, wait_until
from support.dynamodb_client import Client, canonical, item
from upgrade.old_contents import (Carts, Contents, MissedWrites, Orders, check_table, has, logged_errors, scan,
                                  unpacked_cluster)
from upgrade.old_transactions import LARGE_COMMITS, check_ledger, writer_from
from upgrade.test_old_data import has_counted_hints, is_met, total

KILLED = ("0.3.0-killed.tar.xz", "0.4.0-killed.tar.xz", "0.5.0-killed.tar.xz", "0.5.0-to-0.6.0-killed.tar.xz",
          "0.6.0-killed.tar.xz")
LARGE = ("0.3.0-rename.tar.xz", "0.4.0-rename.tar.xz", "0.5.0-rename.tar.xz", "0.6.0-rename.tar.xz",
         "0.3.0-mset.tar.xz", "0.4.0-mset.tar.xz", "0.5.0-mset.tar.xz", "0.6.0-mset.tar.xz")
REGIONS = ("0.3.0-regions.tar.xz", "0.4.0-regions.tar.xz", "0.5.0-regions.tar.xz", "0.6.0-regions.tar.xz")


def deliver_hints(cluster, stored):
    *holders, absent = cluster.nodes
    for node in holders:
        node.start()
    wait_until(lambda: all(map(has_counted_hints, holders)), "the hints are counted")
    assert total(holders, "gramme_hints_held") >= stored
    absent.start()
    cluster.wait_ready()
    wait_until(lambda: total(holders, "gramme_hints_held") == 0, "no hint is left")
    assert total(holders, "gramme_hints_delivered") >= stored


def interrupted_commits_end_whole(name):
    with unpacked_cluster(name) as (cluster, facts):
        release, nodes = facts["release"], cluster.nodes
        contents, writers = Contents(release), list(map(writer_from, facts["writers"]))
        deliver_hints(cluster, facts["counts"]["hints"])
        wait_until(lambda: total(nodes, "gramme_redo_records_held") == 0, "the redo records are replayed")
        cluster.wait_in_sync()
        for writer in writers:
            writer.check(nodes[0])
        node = nodes[-1]  # it has missed all transactions
        MissedWrites.check(node)
        contents.check(node)
        if has(release, "tables"):
            Orders.check_past(Client(node), release)
        contents.grow(node)
        for writer in writers:
            writer.commit_next(node)
            writer.check(nodes[1])
        check_ledger(node, writers)
        wait_until(lambda: total(nodes, "gramme_intents") == 0, "no intent is left")
        wait_until(lambda: all(map(is_met, nodes)), "the replicas are equal")
        assert not logged_errors(cluster), logged_errors(cluster)


def a_large_commit_is_finished(name):
    with unpacked_cluster(name) as (cluster, facts):
        cluster.start()
        wait_until(lambda: total(cluster.nodes, "gramme_redo_records_held") == 0, "the redo record is replayed")
        cluster.wait_in_sync()
        for node in cluster.nodes:
            LARGE_COMMITS[facts["kind"]].check(node)
        assert not logged_errors(cluster), logged_errors(cluster)


def old_table_gets_a_replica(east, west):
    Carts.add_replica(east)
    wait_until(lambda: Carts.is_active(east, "east") and Carts.is_active(west, "west"), "both replicas are active")
    clients, left = [Client(west, region="west"), Client(east, region="east")], canonical(Carts.FIRST[1:])
    clients[0].DeleteItem(TableName="carts", Key=item(id="cart0"))
    for client in clients:
        wait_until(lambda: scan(client, "carts") == left, "the replica lacks only the deleted item")
        check_table(client, "carts", left, "by_region")


def regions_converge(name):
    with unpacked_cluster(name) as (cluster, facts):
        cluster.start()
        cluster.wait_in_sync()
        east, west = cluster.nodes[0], cluster.nodes[-1]
        wait_until(lambda: all(map(Carts.has_merged_keys, cluster.nodes)), "each region has the other's keys")
        assert west.ask("INCR", "visits") == 103
        wait_until(lambda: east.ask("GET", "visits") == b"103", "a new write is shipped")
        if has(facts["release"], "global tables"):
            clients = [Client(east, region="east"), Client(west, region="west")]
            added = [item(id=f"new in {client.region}", by=client.region) for client in clients]
            for client, each in zip(clients, added):
                client.PutItem(TableName="carts", Item=each)
            merged = sorted(Carts.MERGED + canonical(added))
            for client in clients:
                wait_until(lambda: scan(client, "carts") == merged, "the replica has all writes")
                check_table(client, "carts", merged, "by_region")
                assert canonical(client.replay_stream("carts")) == merged
        elif has(facts["release"], "tables"):
            old_table_gets_a_replica(east, west)
        assert not logged_errors(cluster), logged_errors(cluster)


if __name__ == "__main__":
    tests = {**dict.fromkeys(KILLED, interrupted_commits_end_whole), **dict.fromkeys(LARGE, a_large_commit_is_finished),
             **dict.fromkeys(REGIONS, regions_converge)}
    sys.exit(run_each({name: lambda name=name: tests[name](name) for name in sys.argv[1:] or tests}))
