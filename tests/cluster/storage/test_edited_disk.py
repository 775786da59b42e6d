"""A stopped node's data is changed behind its back: among many keys one is damaged and one is gone, or bytes of its files
are flipped. Exchange finds and mends it without a read, and nobody is ever given what is wrong, or told that it is absent.

KEYS=1000000 makes it a million keys; 15,000 otherwise."""

import os
import random
import subprocess
import sys
import time

from harness import ROOT, Cluster, ReplyError, encode, eventually, replies, run_tests, wait_until

KEYS = int(os.environ.get("KEYS", "15000"))
PERIOD_S = 2  # of exchange


def key(number):
    return f"key:{number:09d}"


def value(number):
    return b"value %d of this key" % number


def load(cluster, count, value_of=value):
    requests = [encode("SET", key(number), value_of(number)) for number in range(count)]
    failed = [reply for reply in replies(cluster.nodes[0], requests, 60) if reply != "OK"]
    assert not failed, failed[:3]


def info(node, *names):
    figures = node.info("cluster")
    return [int(figures[name]) for name in names]


def met_all(node):
    """And has looked at all that it holds since it was started: a tree kept from the last stop knows nothing of an edit."""
    met, owned, doubt, unread = info(node, "gramme_partitions_met", "gramme_partitions_owned", "gramme_trees_in_doubt",
                                     "gramme_trees_unread")
    return met == owned and doubt == 0 and unread == 0


def sizes_of_edited(cluster, node, *edits):
    tool = os.path.join(cluster.folder, "edit_store")
    if not os.path.exists(tool):
        source = os.path.join(ROOT, "tests", "cluster", "support", "edit_store.c")
        subprocess.run(["cc", "-O1", "-o", tool, source, "-lrocksdb"], check=True)
    words = [word for edit in edits for word in edit]
    done = subprocess.run([tool, os.path.join(node.folder, "db"), *words], check=True, capture_output=True, text=True)
    return [int(line) for line in done.stdout.split()]


def edit_store(cluster, node, *edits):
    sizes = sizes_of_edited(cluster, node, *edits)
    assert len(sizes) == len(edits) and all(sizes), (edits, sizes)


def one_key_changed_and_one_removed(count):
    """Seconds from the start of the node until it is ready, until it knows what it holds, and until nothing differs any
    more; and the bytes exchanged meanwhile."""
    with Cluster(3, settings={"exchange-period-ms": PERIOD_S * 1000}) as cluster:
        nodes = cluster.nodes
        changed, removed = count // 3, count // 2
        load(cluster, count)
        eventually(lambda: all(met_all(node) for node in nodes), 300, "all owners met")
        nodes[2].stop()
        edit_store(cluster, nodes[2], ("flip", key(changed)), ("remove", key(removed)))
        before = sum(sum(info(node, "gramme_exchange_bytes")) for node in nodes[:2])
        nodes[2].start()
        began = time.monotonic()
        wait_until(nodes[2].is_ready, "the node is ready")
        ready = time.monotonic() - began
        nodes[2].explain([key(changed)])  # a read that finds damage makes the node check all of its data
        (owned,) = info(nodes[2], "gramme_partitions_owned")
        wait_until(lambda: sum(info(nodes[2], "gramme_trees_scrubbed", "gramme_trees_built")) >= owned and
                   info(nodes[2], "gramme_trees_unread") == [0], "all of its partitions were read")
        read = time.monotonic() - began
        wait_until(lambda: met_all(nodes[2]), "it met the other owners of every partition")
        mended = time.monotonic() - began
        for replicas in nodes[0].explain([key(changed), key(removed)]):
            held = [replica["values"] for replica in replicas]
            assert held[0] and held == [held[0]] * 3, held
        spent = sum(sum(info(node, "gramme_exchange_bytes")) for node in nodes) - before
        nodes[0].kill()
        nodes[1].kill()
        for number in (changed, removed, 0, count - 1):
            assert nodes[2].ask("GRAMME.GET", key(number), "R", "1", idempotent=True)[1] == value(number)
        print(f"     {count} keys: ready after {ready:.1f} s, read after {read:.1f} s, equal after {mended:.1f} s; "
              f"{spent} bytes exchanged, {spent // 2} for each of the two")
        return read, mended, spent


def test_one_key_changed_and_one_removed_among_many():
    one_key_changed_and_one_removed(KEYS)


def test_a_damaged_or_missing_tree_node_is_refilled_alone():
    fields = {b"field:%09d" % number: value(number) for number in range(max(10000, KEYS // 3))}
    words = [word for field in fields.items() for word in field]
    settings = {"exchange-period-ms": PERIOD_S * 1000, "deadline-ms": 20000, "partitions": 16}
    with Cluster(3, settings=settings, node_settings={2: {"scrub-period-s": 1}}) as cluster:
        first, second, edited = cluster.nodes
        assert replies(first, [encode("GRAMME.KEYSPACE", "SET", "", "read-quorum", 1, "write-quorum", 3)]) == ["OK"]
        additions = [encode("HSET", "hash", *words[at:at + 4000]) for at in range(0, len(words), 4000)]
        assert sum(replies(first, additions, 300)) == len(fields)
        for edit, number in ("flip-node", 7), ("remove-node", len(fields) // 2):
            assert edited.stop() == 0
            edit_store(cluster, edited, (edit, value(number).decode()))
            edited.start()
            wait_until(lambda: edited.is_ready() and info(edited, "gramme_collection_catch_ups_completed") != [0],
                       "its scrub finds the damage")
            wait_until(lambda: met_all(edited) and info(edited, "gramme_collection_catch_ups") == [0],
                       "it met the other replicas of every partition")
            (received,) = info(edited, "gramme_collection_catch_up_bytes")
            print(f"     {len(fields)} fields, {edit}: {received} bytes fetched")
            assert received < 128 * 1024
        first.kill()
        second.kill()
        (found,) = replies(edited, [encode("HGETALL", "hash")], 60)
        assert dict(zip(found[::2], found[1::2])) == fields


def reads_correctly(node, unread):
    """Removes each key that the node returns from `unread`. Any read can be the one that finds a damaged block, after
    which the node closes its connections and restarts within the same process."""
    assert node.is_running()
    try:
        with node.connect() as connection:
            while unread:
                assert connection.command("GET", key(unread[-1])) == value(unread[-1]) * 20, (node.index, unread[-1])
                unread.pop()
    except ReplyError as error:
        assert str(error).split()[0] in ("IOERR", "NOQUORUM", "NOREPLICAS", "LOADING"), error
    except ConnectionError:
        wait_until(lambda: "the node restarts to salvage" in node.log_text(), "damage explains the lost connection")
    return not unread


def test_flipped_bytes_in_its_files_are_served_to_nobody():
    with Cluster(3, settings={"exchange-period-ms": PERIOD_S * 1000}) as cluster:
        nodes = cluster.nodes
        count = min(KEYS, 10000)
        requests = [encode("SET", key(number), value(number) * 20) for number in range(count)]
        replies(nodes[0], requests, 60)
        nodes[2].stop()  # the WAL goes into tables with the next start
        nodes[2].start()
        cluster.wait_ready()
        nodes[2].stop()
        folder = os.path.join(nodes[2].folder, "db")
        tables = [os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(".sst")]
        table = max(tables, key=os.path.getsize)
        with open(table, "r+b") as file:
            for _ in range(3):
                at = random.randrange(os.path.getsize(table) // 2)
                file.seek(at)
                byte = file.read(1)
                file.seek(at)
                file.write(bytes([byte[0] ^ 0x10]))
        nodes[2].start()
        wait_until(nodes[2].is_ready, "the damaged node serves")
        for node in reversed(nodes):
            unread = list(range(0, count, 50))
            wait_until(lambda: reads_correctly(node, unread), f"node {node.index} returns every key")
        wait_until(lambda: replies(nodes[0], [encode("SET", "goes", "on")]) == ["OK"], "a write succeeds")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
