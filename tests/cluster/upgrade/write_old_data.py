"""Makes the archives of a release in old_data/ and old_backups/. GRAMME names the program of that release:

    GRAMME=PROGRAM scripts/run-script tests/cluster/upgrade/write_old_data.py killed large regions backups

killed    Five nodes. One was killed early, so the others have hints for it. Those were killed in the middle of commits.
intents   Three nodes of 0.4.0 to 0.6.0, killed with linearizable writes whose outcome only their intent lists show.
large     Four nodes that were killed during the RENAME of a large set, and four during a large MSET.
regions   Two regions of two nodes. Each was killed with writes that the other lacks.
backups   Backups that were made on the nodes, collected, and archived with restic.
"""

import argparse
import collections
import contextlib
import functools
import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import tarfile
import threading
import time

from backup.test_archives import Archive
from harness import BINARY, ReplyError, wait_until
from support.dynamodb_client import ApiError, Client, canonical
from support.members import address
from upgrade.old_contents import (BACKUPS_FOLDER, LINEARIZABLE_PREFIX, Carts, Contents, MissedWrites, has, new_cluster,
                                  scan)
from upgrade.old_transactions import LARGE_COMMITS, REWOUND_KEYS, FreshKeyWriter, ItemWriter, KeyWriter, create_ledger
from upgrade.test_old_data import archive_folders, back_up, gramme, is_met
from upgrade.wal_reader import COMMIT_RECORD, PREPARED, WRITE, Wal

WRITERS_OF_A_KIND = 5
TRANSACTIONS_MAX = 120  # of an attempt, to keep the archive small
ATTEMPTS_MAX = 100
DAY_MS = 86_400_000
TABLE_KEY_PREFIX = bytes.fromhex("fddb1e9a04c68fff")


def pack(cluster, name, release, regions=(), **facts):
    path = os.path.join(cluster.folder, "facts.json")
    with open(path, "w", encoding="ascii") as file:
        json.dump({"release": release, "time_ms": int(time.time() * 1000), "regions": regions, **facts}, file)
    archive_folders(cluster, name, path)
    print(f"wrote old_data/{name}")


def wait_equal(nodes):
    wait_until(lambda: all(map(is_met, nodes)), "the replicas are equal")


def kill_all(nodes):
    for node in nodes:
        node.kill()


def attempts(cluster):
    """Before each attempt, starts the nodes with GRAMME and with copies of their present folders. A clean stop empties
    the WAL, so that it will have exactly what the attempt writes."""
    wait_equal(cluster.nodes)
    for node in cluster.nodes:
        assert node.stop() == 0
        node.binary = BINARY
        os.rename(node.folder, node.folder + ".before")
    for _ in range(ATTEMPTS_MAX):
        for node in cluster.nodes:
            shutil.rmtree(node.folder, ignore_errors=True)
            shutil.copytree(node.folder + ".before", node.folder)
        cluster.start()
        wait_equal(cluster.nodes)
        yield
    raise AssertionError("no attempt has left all that is wanted in the folders")


def run_client(client):
    with contextlib.suppress(OSError, ReplyError, ApiError):  # its transaction stays in doubt
        client()


def pause_quickly(node):
    node.signal(signal.SIGSTOP)
    while not set(node.thread_states()) <= {"T", "t"}:
        os.sched_yield()


def kill_when(condition, nodes, clients):
    """Runs the clients, and lets one node at a time work for a moment. Kills all nodes when the condition holds or a
    client has ended. The nodes are paused while the condition reads their folders."""
    for node in nodes:
        pause_quickly(node)
    threads = [threading.Thread(target=run_client, args=[client]) for client in clients]
    for thread in threads:
        thread.start()
    while all(thread.is_alive() for thread in threads) and not condition():
        node = random.choice(nodes)
        node.resume()
        time.sleep(random.uniform(0, 0.003))
        pause_quickly(node)
    kill_all(nodes)
    for thread in threads:
        thread.join()


def stored_keys(wals):
    return set().union(*(wal.keys | wal.hints for wal in wals))


# ---- killed ----

def new_writers(cluster, release):
    """The keys of the `healthy` writers have no replica on the last node. Their commits can therefore take one step
    while that node is down, and those of the `degraded` writers take two."""
    tags = collections.defaultdict(list)
    for tag in range(200):
        tags["degraded" if cluster.nodes[-1] in cluster.replicas_and_others(f"{{{tag}}}")[0] else "healthy"].append(tag)
    if has(release, "linearizable keys"):
        tags[LINEARIZABLE_PREFIX] = range(200)
    numbers = range(WRITERS_OF_A_KIND)
    writers = [KeyWriter(f"{kind}{number}", random.sample(tags[kind], 4)) for kind in tags for number in numbers]
    if has(release, "tables"):
        create_ledger(cluster.nodes[0])
        writers += [ItemWriter(f"account{number}") for number in numbers]
    for writer in writers:
        writer.prepare(cluster.nodes[0])
    return writers


def count_unfinished(nodes, writers):
    """Counts what the nodes' folders hold. A transaction is *torn* if some of its markers are stored and others are
    stored nowhere, so that only its redo record or its intents can make it whole."""
    wals = [Wal(node) for node in nodes]
    stored = stored_keys(wals)
    pieces = [piece for wal in wals for piece in wal.redo_pieces]
    intents = [intent for wal in wals for intent in wal.intents]
    committed = {intent.transaction for intent in intents if intent.kind == COMMIT_RECORD}
    prepared = [intent for intent in intents if intent.kind == PREPARED]
    counts = collections.Counter({
        "hints": sum(len(wal.hints) for wal in wals), "redo records": len(pieces), "commit records": len(committed),
        "prepared intents with a commit record": sum(intent.transaction in committed for intent in prepared),
        "prepared intents without a commit record": sum(intent.transaction not in committed for intent in prepared),
        "prepared intents of tables": sum(any(key.startswith(TABLE_KEY_PREFIX) for key in intent.keys)
                                          for intent in prepared)})
    for writer in (writer for writer in writers if isinstance(writer, KeyWriter)):
        for markers in map(set, map(writer.markers, (writer.acknowledged, writer.acknowledged + 1))):
            if markers & stored and markers - stored:
                keepers = sum(not markers.isdisjoint(piece.keys) for piece in pieces)
                kind = ("intents" if writer.name.startswith(LINEARIZABLE_PREFIX) else
                        f"a redo record on {('no node', 'one node', 'several nodes')[min(keepers, 2)]}")
                counts[f"torn transactions with {kind}"] += 1
    return counts


def wanted_counts(release):
    wanted = ["hints", "redo records", "torn transactions with a redo record on several nodes"]
    if has(release, "linearizable keys"):
        wanted += ["commit records", "prepared intents with a commit record", "prepared intents of tables",
                   "prepared intents without a commit record", "torn transactions with intents"]
    if has(release, "commits in one step"):
        wanted += ["torn transactions with a redo record on one node"]
    return wanted


def keep_committing(writer, node):
    while True:
        writer.commit_next(node)


def interrupt_writers(nodes, writers, wanted):
    """Returns the counts of the killed nodes."""
    def has_enough():
        counts = count_unfinished(nodes, writers)
        return all(counts[name] for name in wanted) or sum(each.acknowledged for each in writers) >= TRANSACTIONS_MAX

    for writer in writers:
        writer.acknowledged = 0
        writer.commit_next(nodes[0])
    kill_when(has_enough, nodes, [functools.partial(keep_committing, *pair)
                                  for pair in zip(writers, itertools.cycle(nodes))])
    return count_unfinished(nodes, writers)


def write_killed(release, first_program):
    first_release = release_of(first_program)
    contents, wanted = Contents(first_release), wanted_counts(release)
    with new_cluster(first_release, 5) as cluster:
        *present, absent = cluster.nodes
        for node in cluster.nodes:
            node.binary = first_program
        cluster.start()
        wait_equal(cluster.nodes)
        contents.write_first(absent)
        contents.write_second(absent)
        contents.check(absent)
        MissedWrites.prepare(absent)
        writers = new_writers(cluster, first_release)
        for _ in attempts(cluster):
            cluster_version = absent.info().get("gramme_cluster_version")
            cluster.kill(absent)
            MissedWrites.write(present[0])
            counts = interrupt_writers(present, writers, wanted)
            if all(counts[name] for name in wanted):
                break
        print(f"cluster version {cluster_version}, {dict(counts)}")
        name = release if release == first_release else f"{first_release}-to-{release}"
        pack(cluster, f"{name}-killed.tar.xz", first_release, counts=counts, cluster_version=cluster_version,
             writers=list(map(vars, writers)))


# ---- intents ----

def case_of(writer, wals):
    """Names what the nodes have of the writer's last write, and returns the outcome that follows from it. Every
    election finds what the lists of two nodes have."""
    markers = set(writer.markers(writer.acknowledged + 1))
    unmerged = markers - stored_keys(wals)

    def listed(kind, keys):
        return [[each for each in wal.intents if each.kind == kind and keys & set(each.keys)] for wal in wals]

    if writer.width == 1:
        return ("unmerged single writes", "committed") if sum(map(bool, listed(WRITE, unmerged))) >= 2 else (None, None)
    prepared = listed(PREPARED, unmerged)
    ids = {each.transaction for intents in prepared for each in intents}
    if sum(map(bool, prepared)) < 2 or len(ids) > 1:
        return None, None
    records = sum(any(each.kind == COMMIT_RECORD and each.transaction in ids for each in wal.intents) for wal in wals)
    if records >= 2:
        return "prepared intents with a commit record", "committed"
    if records == 1:
        return "prepared intents with a commit record on one node", None
    is_undecided = unmerged == markers and not any(listed(WRITE, markers))
    return ("prepared intents without a commit record", "aborted") if is_undecided else (None, None)


def make_linearizable(cluster, release):
    """If the release has rewinds, some partitions get one, and so a vote record of format 2."""
    node = cluster.nodes[0]
    for each in cluster.nodes if has(release, "rewinds") else ():
        each.environment["GRAMME_CLOCK_OFFSET_MS"] = str(DAY_MS)
    cluster.start()
    wait_equal(cluster.nodes)
    node.ask("GRAMME.KEYSPACE", "SET", LINEARIZABLE_PREFIX, "consistency", "linearizable")
    for key in REWOUND_KEYS:
        node.ask("SET", key, "value", "PX", 100)
    wait_until(lambda: not any(node.ask("EXISTS", key) for key in REWOUND_KEYS), "the keys have expired")
    for each in cluster.nodes:
        each.environment.pop("GRAMME_CLOCK_OFFSET_MS", None)


def write_intents(release):
    writers = [FreshKeyWriter(f"writer{number}", 1 if number < 4 else 3) for number in range(20)]
    with new_cluster(release, 3) as cluster:
        nodes = cluster.nodes

        def cases():
            wals = [Wal(node) for node in nodes]
            return [case_of(writer, wals) for writer in writers]

        def has_each_case():
            return len({name for name, _ in cases() if name}) == 4

        make_linearizable(cluster, release)
        for _ in attempts(cluster):
            for writer in writers:
                writer.acknowledged = 0
                writer.commit_next(nodes[0])
            kill_when(lambda: has_each_case() or sum(each.acknowledged for each in writers) >= 4 * TRANSACTIONS_MAX,
                      nodes, [functools.partial(keep_committing, *pair)
                              for pair in zip(writers, itertools.cycle(nodes))])
            if has_each_case():
                break
        counts = collections.Counter(name for name, _ in cases() if name)
        assert all(Wal(node).vote_formats == ({1, 2} if has(release, "rewinds") else {1}) for node in nodes)
        print(dict(counts))
        pack(cluster, f"{release}-intents.tar.xz", release, counts=counts, writers=list(map(vars, writers)),
             outcomes=[outcome for _, outcome in cases()])


# ---- large ----

def write_large(release, kind):
    with new_cluster(release, 4) as cluster:
        nodes = cluster.nodes
        cluster.start()
        wait_equal(nodes)
        kind.prepare(nodes[0])

        def is_torn():
            wals = [Wal(node) for node in nodes]
            return kind.is_torn(stored_keys(wals), [piece for wal in wals for piece in wal.redo_pieces])

        for _ in attempts(cluster):
            kill_when(is_torn, nodes, [functools.partial(kind.commit, random.choice(nodes))])
            if is_torn():
                break
        pack(cluster, f"{release}-{kind.NAME}.tar.xz", release, kind=kind.NAME)


# ---- regions ----

def start_alone(nodes):
    for node in nodes:
        node.start()
    nodes[0].cluster.wait_ready(nodes=nodes)


def write_regions(release):
    regions = ("east", "west")
    with new_cluster(release, 4, regions) as cluster:
        east, west = cluster.nodes[:2], cluster.nodes[2:]
        cluster.start()
        cluster.wait_in_sync()
        Carts.prepare(east[0], release)
        if has(release, "global tables"):
            wait_until(lambda: all(Carts.is_active(nodes[0], name) for nodes, name in zip((east, west), regions)),
                       "both replicas are active")
        gramme("cluster", "wait-healthy", address(east[0]))
        cluster.kill(*west)
        Carts.write(east[0], release, "east")
        kill_all(east)
        start_alone(west)
        assert west[0].ask("GET", "visits") == b"100", "the west lacks the writes of the east"
        if has(release, "global tables"):
            assert scan(Client(west[0], region="west"), "carts") == canonical(Carts.FIRST)
        Carts.write(west[0], release, "west")
        kill_all(west)
        pack(cluster, f"{release}-regions.tar.xz", release, regions)


# ---- backups ----

def write_backups(release):
    """The second collected backup is an increment of the first."""
    contents = Contents(release)
    with new_cluster(release, 2) as cluster:
        node, folder = cluster.nodes[0], os.path.join(cluster.folder, "backups")
        os.mkdir(folder)
        archive = Archive(folder) if has(release, "archives") else None
        cluster.start()
        wait_equal(cluster.nodes)
        for write in contents.write_first, contents.write_second:
            write(node)
            if archive:
                archive.run("backup", address(node), "--to", "collected")
            elif has(release, "collected backups"):
                gramme("backup", address(node), "--to", f"{folder}/collected")
        contents.check(node)
        back_up(cluster.nodes, f"{folder}/nodes")
        with tarfile.open(os.path.join(BACKUPS_FOLDER, f"{release}.tar.xz"), "w:xz", preset=9) as packed:
            for name in sorted({"nodes", "collected", "archive"} & set(os.listdir(folder))):
                packed.add(os.path.join(folder, name), name)
        print(f"wrote old_backups/{release}.tar.xz")


def release_of(program):
    return subprocess.check_output([program, "version"], text=True).split()[1]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kinds", nargs="+", choices=("killed", "intents", "large", "regions", "backups"))
    parser.add_argument("--upgraded-from", metavar="PROGRAM", default=BINARY,
                        help="the killed cluster begins with this older program, and never finishes its upgrade")
    options = parser.parse_args()
    release = release_of(BINARY)
    writers = {"killed": lambda: write_killed(release, options.upgraded_from),
               "intents": lambda: write_intents(release),
               "large": lambda: [write_large(release, kind) for kind in LARGE_COMMITS.values()],
               "regions": lambda: write_regions(release), "backups": lambda: write_backups(release)}
    for kind in options.kinds:
        writers[kind]()


if __name__ == "__main__":
    main()
