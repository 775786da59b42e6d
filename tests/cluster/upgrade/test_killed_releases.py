"""The folders that killed nodes of each release left behind open whole. write_old_data.py makes the archives."""

import functools
import sys

from harness import run_each, wait_until
from support.dynamodb_client import Client, canonical, item
from upgrade.old_contents import (Carts, Contents, MissedWrites, Orders, check_table, has, logged_errors, scan,
                                  unpacked_cluster)
from upgrade.old_transactions import LARGE_COMMITS, REWOUND_KEYS, FreshKeyWriter, check_ledger, writer_from
from upgrade.test_old_data import has_counted_hints, is_met, total
from upgrade.wal_reader import LOG_FORMAT, Wal

KILLED = ("0.3.0-killed.tar.xz", "0.4.0-killed.tar.xz", "0.5.0-killed.tar.xz", "0.5.0-to-0.6.0-killed.tar.xz",
          "0.6.0-killed.tar.xz")
INTENTS = ("0.4.0-intents.tar.xz", "0.5.0-intents.tar.xz", "0.6.0-intents.tar.xz")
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


def check_intents(cluster, facts):
    cluster.start()
    for fields, outcome in zip(facts["writers"], facts["outcomes"]):
        writer = FreshKeyWriter(**fields)
        writer.check(cluster.nodes[0], outcome)
        writer.commit_next(cluster.nodes[1])  # on the keys that were in doubt, so none may stay locked
        writer.check(cluster.nodes[2], "aborted")
    assert cluster.nodes[0].ask("EXISTS", *REWOUND_KEYS) == 0
    wait_until(lambda: total(cluster.nodes, "gramme_intents") == 0, "no entry is left")
    wait_until(lambda: all(map(is_met, cluster.nodes)), "the replicas are equal")
    assert not logged_errors(cluster), logged_errors(cluster)


def intents_get_their_outcomes(name):
    with unpacked_cluster(name) as (cluster, facts):
        check_intents(cluster, facts)


def intents_outlast_kills_of_this_build(name):
    """The first node is killed alone, when it has converted its vote records. Then all are killed, when they have
    begun to decide the transactions."""
    with unpacked_cluster(name) as (cluster, facts):
        first = cluster.nodes[0]
        first.start()
        wait_until(lambda: LOG_FORMAT in Wal(first).vote_formats, "vote records are converted")
        first.kill()
        cluster.start()
        for fields in facts["writers"][::5]:
            writer = FreshKeyWriter(**fields)
            first.ask("GET", writer.markers(writer.acknowledged + 1)[0])
        for node in cluster.nodes:
            node.kill()
        check_intents(cluster, facts)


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
    archives = {interrupted_commits_end_whole: KILLED, intents_get_their_outcomes: INTENTS,
                intents_outlast_kills_of_this_build: INTENTS, a_large_commit_is_finished: LARGE,
                regions_converge: REGIONS}
    sys.exit(run_each({f"{test.__name__} {name}": functools.partial(test, name) for test, names in archives.items()
                       for name in names if name in (sys.argv[1:] or names)}))
