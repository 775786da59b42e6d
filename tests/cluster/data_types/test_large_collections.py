"""Collections of all five types with trees of many nodes, through restarts, crashes, repair and membership changes.
Their keys share a slot, so they have the same replicas.

ELEMENTS=1000000 sets the size of the hash in which one element differs; it is 30,000 otherwise."""

import collections
import contextlib
import os
import sys
import threading
import types
from pathlib import Path

from data_types.test_queues import Producer, Taker, Work, first_owner
from harness import WAIT_SECONDS, Cluster, ReplyError, encode, pipelined, replies, run_tests, wait_until
from support import members

SETTINGS = {"deadline-ms": 10000}
AT_ONCE = 100  # elements in one command

# Each element has a number, and a value that begins with it. `words` adds one element, `remove` removes one, `read`
# reads all, and `values` finds the values in its reply.
Kind = collections.namedtuple("Kind", "name add words remove count read values")
KINDS = HASH, SET, ZSET, LIST, STREAM = (
    Kind("hash", "HSET", lambda n, text: [n, text], lambda n, _: ["HDEL", n], "HLEN", ["HVALS"],
         lambda reply: sorted(reply, key=number_of)),
    Kind("set", "SADD", lambda _, text: [text], lambda _, text: ["SREM", text], "SCARD", ["SMEMBERS"],
         lambda reply: sorted(reply, key=number_of)),
    Kind("zset", "ZADD", lambda n, text: [n, text], lambda _, text: ["ZREM", text], "ZCARD", ["ZRANGE", 0, -1], list),
    Kind("list", "RPUSH", lambda _, text: [text], lambda _, text: ["LREM", 1, text], "LLEN", ["LRANGE", 0, -1], list),
    Kind("stream", "XADD", lambda n, text: [f"{n}-1", "f", text], lambda n, _: ["XDEL", f"{n}-1"], "XLEN",
         ["XRANGE", "-", "+"], lambda reply: [fields[1] for _, fields in reply]),
)


def key_of(kind, tag="k"):
    return f"{{{tag}}}{kind.name}"


def value(number, size):
    return (b"%d." % number * size)[:size]


def number_of(text):
    return int(text.partition(b".")[0])


def values(numbers, size):
    return [value(number, size) for number in numbers]


def addition(kind, key, numbers, size):
    return encode(kind.add, key, *[word for number in numbers for word in kind.words(number, value(number, size))])


def add(node, kind, key, numbers, size, batch=2000):
    """Entries are added in transactions, because single commands of one client would each wait for an fsync. WATCH
    keeps a long transaction from running as a pipeline."""
    for first in range(0, len(numbers), batch):
        some = numbers[first:first + batch]
        requests = [addition(kind, key, some, size)] if kind is not STREAM else [
            encode("WATCH", key), encode("MULTI"), *[addition(kind, key, [n], size) for n in some], encode("EXEC")]
        reply = replies(node, requests)[-1]
        assert reply == [b"%d-1" % n for n in some] if kind is STREAM else isinstance(reply, int), str(reply)[:300]


def add_to_all(node, numbers, size, tag="k"):
    for kind in KINDS:
        add(node, kind, key_of(kind, tag), numbers, size)


def ask(node, *words):
    with node.connect() as client:
        return client.command(*words)


def read_once(node, kind, key):
    return kind.values(ask(node, kind.read[0], key, *kind.read[1:]))


def read(node, kind, key):
    found = read_once(node, kind, key)
    assert ask(node, kind.count, key) == len(found)
    return found


def expect_in_all(node, numbers, size, tag="k"):
    expected = values(numbers, size)
    for kind in KINDS:
        assert read(node, kind, key_of(kind, tag)) == expected, (kind.name, tag)


def metric(node, name):
    return int(node.info()[f"gramme_{name}"])


def reachable_count(node):
    try:
        return metric(node, "members_reachable")
    except (OSError, ReplyError, KeyError):  # a loading node has no such field
        return 0


def wait_connected(nodes):
    wait_until(lambda: all(reachable_count(node) == len(nodes) for node in nodes),
               "the nodes reach each other, and no other")


def wait_met(nodes):
    wait_until(lambda: all(metric(node, "partitions_met") == metric(node, "partitions_owned") for node in nodes),
               "each node has compared its partitions with their other replicas")


def start(cluster, nodes):
    for node in nodes:
        node.start()
    wait_connected([node for node in cluster.nodes if node.is_running()])


def wipe(cluster, node):
    node.kill()
    node.replace_disk()
    start(cluster, [node])


def wait_caught_up(node, count):
    wait_until(lambda: metric(node, "collection_catch_ups_completed") >= count and
               metric(node, "collection_catch_ups") == 0 and metric(node, "uninformed_partitions") == 0,
               f"node {node.index} catches up")


def leave_alone(cluster, node):
    """Kills all other nodes, so that none of them can supply what this one lacks."""
    ask(node, "GRAMME.KEYSPACE", "SET", "", "read-quorum", 1)
    cluster.wait_in_sync()
    for other in cluster.nodes:
        if other is not node and other.is_running():
            other.kill()
    wait_connected([node])


# --- restarts and crashes ---------------------------------------------------------------------------------------------

def drop_page_cache(node):
    """A read of the tables then has to wait for the disk."""
    for path in Path(node.folder, "db").glob("*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as table:  # a compaction may remove it
            os.posix_fadvise(table.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def test_collections_survive_a_restart_and_are_read_in_parts():
    numbers = range(1, 10001)
    with Cluster(4, settings=SETTINGS, on_disk=True) as cluster:
        replicas, (outsider,) = cluster.replicas_and_others(key_of(HASH))
        add_to_all(replicas[0], numbers, 20)
        for node in cluster.nodes:
            assert node.stop() == 0
        start(cluster, cluster.nodes)
        for node in replicas:
            drop_page_cache(node)
        script = ("local found = redis.call('XRANGE', KEYS[1], 5000, '+', 'COUNT', 500) "
                  "redis.call('SET', KEYS[2], found[#found][1]) return found")
        assert STREAM.values(ask(outsider, "EVAL", script, 2, key_of(STREAM), "position")) == values(
            range(5000, 5500), 20)
        assert ask(outsider, "GET", "position") == b"5499-1"
        wait_until(lambda: sum(metric(node, "storage_misses") for node in replicas) > 2, "the caches were cold")
        expect_in_all(replicas[1], numbers, 20)

        text = value(7001, 20)
        for words, expected in ((["HGET", key_of(HASH), 7001], text), (["SISMEMBER", key_of(SET), text], 1),
                                (["ZRANK", key_of(ZSET), text], 7000), (["LINDEX", key_of(LIST), 7000], text),
                                (["XREAD", "COUNT", 1, "STREAMS", key_of(STREAM), "7000-1"],
                                 [[key_of(STREAM).encode(), [[b"7001-1", [b"f", text]]]]])):
            nodes_read = sum(metric(node, "collection_nodes_read") for node in replicas)
            assert ask(outsider, *words) == expected
            assert ask(outsider, "EVAL", "return redis.call(unpack(ARGV))", 1, key_of(HASH), *words) == expected
            assert sum(metric(node, "collection_nodes_read") for node in replicas) < nodes_read + 300, words


def test_a_crash_loses_no_acknowledged_element():
    with Cluster(3, settings=SETTINGS) as cluster:
        acknowledged = []

        def on_reply(index, reply):
            if not isinstance(reply, ReplyError):
                acknowledged.append(additions[index])
            if len(acknowledged) == kill_at:
                for victim in cluster.nodes:
                    victim.process.kill()

        for turn, node in enumerate(cluster.nodes):
            kill_at = len(acknowledged) + 250
            additions = [(kind, number) for number in range(turn * 2000 + 1, (turn + 1) * 2000) for kind in KINDS]
            requests = [addition(kind, key_of(kind), [number], 400) for kind, number in additions]
            assert pipelined(node, requests, on_reply) < len(requests)
            for victim in cluster.nodes:
                victim.process.wait(WAIT_SECONDS)
            start(cluster, cluster.nodes)
            # A write that reached only one replica may appear at any time, so two reads need not agree.
            found = {kind.name: set(read_once(cluster.nodes[turn - 1], kind, key_of(kind))) for kind in KINDS}
            assert [(kind.name, n) for kind, n in acknowledged if value(n, 400) not in found[kind.name]] == []


def test_a_removal_survives_a_crash():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        for key in ("deleted", "replaced"):
            add(first, HASH, key, range(4000), 500)
        assert ask(second, "DEL", "deleted") == 1
        assert ask(third, "SET", "replaced", "text") == "OK"
        assert ask(third, "HSET", "deleted", 7, "new") == 1
        for node in cluster.nodes:
            node.kill()
        start(cluster, cluster.nodes)
        assert ask(second, "HGETALL", "deleted") == [b"7", b"new"]
        assert ask(second, "GETDEL", "replaced") == b"text"
        assert ask(first, "HSET", "replaced", 8, "new") == 1
        assert ask(first, "HGETALL", "replaced") == [b"8", b"new"]


class BulkProducer(Producer):
    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.jobs = [b"job %d of %d %s" % (job, number, b"x" * 100) for job in range(1000)]

    def work(self):
        for first in range(0, len(self.jobs), AT_ONCE):
            self.insist("LPUSH", "jobs", *self.jobs[first:first + AT_ONCE])
            self.pushed += len(self.jobs[first:first + AT_ONCE])


class LargeWork(Work):
    """The consumers begin when the queue is long. They avoid the victim, whose clients could lose a reply."""

    def __init__(self, cluster, victim):
        survivors = types.SimpleNamespace(nodes=[node for node in cluster.nodes if node is not victim])
        self.consumers = []
        self.producers = [BulkProducer(cluster, number) for number in range(3)]
        self.wanted = {job for producer in self.producers for job in producer.jobs}
        for producer in self.producers:
            producer.start()
        self.wait_pushed(0.7)
        self.consumers = [Taker(survivors, number) for number in range(12)]
        for consumer in self.consumers:
            consumer.start()

    def wait_taken(self, part):
        self.wait(lambda: sum(len(consumer.done) for consumer in self.consumers) >= part * len(self.wanted),
                  f"{part:.0%} of the jobs are done")


def test_a_long_queue_delivers_every_job_through_a_crash():
    with Cluster(3, settings=SETTINGS) as cluster:
        wait_met(cluster.nodes)
        victim = first_owner(cluster, "jobs")
        work = LargeWork(cluster, victim)
        work.wait_taken(0.1)
        victim.kill()
        work.wait_taken(0.3)
        victim.start()
        cluster.wait_ready()
        done = work.finish(work.is_done)
        print(f"     {len(done)} jobs, {sum(done.values()) - len(done)} of them done again")
        assert set(done) == work.wanted
        for node in cluster.nodes:
            assert replies(node, [encode("LLEN", "jobs"), encode("LPOP", "jobs")]) == [0, None], node.index


# --- repair and membership --------------------------------------------------------------------------------------------

def test_a_replica_fetches_only_what_it_missed():
    count, missed, size = 4000, 20, 200
    with Cluster(3, settings={**SETTINGS, "write-quorum": 3}) as cluster:
        first, _, late = cluster.nodes
        add_to_all(first, range(1, count + 1), size)
        ask(first, "GRAMME.KEYSPACE", "SET", "", "write-quorum", 2)
        assert late.stop() == 0
        wait_connected(cluster.nodes[:2])
        add_to_all(first, range(count + 1, count + missed + 1), size)
        for kind in KINDS:
            for number in (1, 2, 2000):
                command, *words = kind.remove(number, value(number, size))
                assert ask(first, command, key_of(kind), *words) == 1
        start(cluster, [late])
        wait_caught_up(late, len(KINDS))
        received = metric(late, "collection_catch_up_bytes") / len(KINDS)
        assert missed * size <= received < count * size / 5, received
        leave_alone(cluster, late)
        expect_in_all(late, [n for n in range(3, count + missed + 1) if n != 2000], size)


def test_one_differing_element_costs_little_traffic():
    count = int(os.environ.get("ELEMENTS", "30000"))
    # Anti-entropy compares the roots of all partitions for as long as the test takes, so there are few of them.
    settings = {**SETTINGS, "replicas": 2, "read-quorum": 1, "write-quorum": 2, "partitions": 16}
    with Cluster(2, settings=settings) as cluster:
        first, late = cluster.nodes
        add(first, HASH, "hash", range(count), 20, batch=10000)
        ask(first, "GRAMME.KEYSPACE", "SET", "", "write-quorum", 1)
        assert late.stop() == 0
        wait_connected([first])
        assert ask(first, "HSET", "hash", count // 2, "changed") == 0
        before = metric(first, "exchange_bytes")
        start(cluster, [late])
        wait_caught_up(late, 1)
        received = metric(late, "collection_catch_up_bytes")
        compared = metric(first, "exchange_bytes") + metric(late, "exchange_bytes") - before
        print(f"     one of {count} fields: {received} bytes for the catch-up, {compared} for anti-entropy")
        assert received + compared < 128 * 1024
        leave_alone(cluster, late)
        assert (ask(late, "HGET", "hash", count // 2), ask(late, "HLEN", "hash")) == (b"changed", count)


def test_a_wiped_replica_fetches_every_element():
    numbers = range(1, 4001)
    with Cluster(3, settings=SETTINGS) as cluster:
        first, _, wiped = cluster.nodes
        add_to_all(first, numbers, 200)
        # Followers retire entries after their leader. One that still had the last write would send it to the wiped
        # node with its log, and an ingestion replaces no key.
        wait_until(lambda: all(metric(node, "log_bytes") == 0 for node in cluster.nodes), "every log is empty")
        wipe(cluster, wiped)
        wait_until(lambda: metric(wiped, "filling_ingested") == len(KINDS), "the collections are ingested")
        wait_caught_up(wiped, 0)
        assert metric(wiped, "collection_catch_up_bytes") == 0
        leave_alone(cluster, wiped)
        expect_in_all(wiped, numbers, 200)


def test_commands_stay_in_order_while_their_coordinator_catches_up():
    """Each client takes items off one list in its own way, from the wipe until after the catch-up. An item that two of
    them get, or that none gets, would show that two nodes coordinated the list at once."""
    key, count = key_of(LIST), 50000
    script = "local item = redis.call('LPOP', KEYS[#KEYS]) redis.call('SET', KEYS[1], item) return item"
    ways = ([["LPOP", key]], [["BLPOP", key, 0]], [["LMOVE", key, "{k}moved", "LEFT", "LEFT"]],
            [["EVAL", "return redis.call('LPOP', KEYS[1])", 1, key]], [["EVAL", script, 2, "elsewhere", key]],
            [["MULTI"], ["INCR", "{k}taken"], ["LPOP", key], ["EXEC"]])
    taken = [[] for _ in ways]
    errors = []
    is_over = threading.Event()

    def take(node, commands, items):
        with node.connect() as client:
            while not is_over.is_set():
                client.send(b"".join(encode(*words) for words in commands))
                reply = [client.read_reply(errors_raise=False) for _ in commands][-1]
                if isinstance(reply, ReplyError):
                    errors.append((commands, reply))
                    return
                items.append(number_of(reply[-1] if isinstance(reply, list) else reply))

    def progress_from(counts):
        return errors or all(len(items) >= before + 20 for items, before in zip(taken, counts))

    # Without the limit, the bootstrap could deliver the list before a client starts a catch-up.
    with Cluster(3, settings={**SETTINGS, "bootstrap-rate-limit": 1}) as cluster:
        (wiped, *_), _ = cluster.replicas_and_others(key)
        add(wiped, LIST, key, range(count), 200, batch=10000)
        wipe(cluster, wiped)
        cluster.wait_ready()
        clients = [threading.Thread(target=take, args=(cluster.nodes[index % 3], commands, items), daemon=True)
                   for index, (commands, items) in enumerate(zip(ways, taken))]
        for client in clients:
            client.start()
        wait_until(lambda: errors or all(taken), "every client gets an item")
        wait_until(lambda: errors or metric(wiped, "collection_catch_ups_completed") > 0, "the catch-up ends")
        for node in cluster.nodes:
            ask(node, "CONFIG", "SET", "bootstrap-rate-limit", 0)
        counts = [len(items) for items in taken]
        wait_until(lambda: progress_from(counts), "the clients go on after the catch-up")
        is_over.set()
        for client in clients:
            client.join(90)
        assert not errors, errors
        total = sum(map(len, taken))
        print(f"     {sum(counts)} items were taken during the catch-up")
        assert all(items == sorted(items) for items in taken)
        assert sorted(item for items in taken for item in items) == list(range(total))
        wait_caught_up(wiped, 1)
        leave_alone(cluster, wiped)
        assert ask(wiped, "LINDEX", key, 0) == value(total, 200) and ask(wiped, "LLEN", key) == count - total


def test_hints_deliver_elements():
    with Cluster(5, settings={**SETTINGS, "write-quorum": 3}) as cluster:
        (first, *absent), fallbacks = cluster.replicas_and_others(key_of(HASH))
        add_to_all(first, range(1, 601), 20)
        for node in absent:
            assert node.stop() == 0
        wait_connected([first, *fallbacks])
        numbers = range(1, 1201)
        add_to_all(first, numbers[600:], 20)
        wait_until(lambda: all(metric(node, "hints_held") > 0 for node in fallbacks), "INFO shows the hints")
        first.kill()  # only the hints have the new elements now
        start(cluster, absent)
        wait_until(lambda: all(metric(node, "hints_held") == 0 for node in fallbacks), "the hints are delivered")
        expect_in_all(absent[0], numbers, 20)


def test_collections_move_with_their_partitions():
    tags = range(6)
    with Cluster(3, settings=SETTINGS, room=1) as cluster:
        founders = list(cluster.nodes)
        for tag in tags:
            add_to_all(founders[0], range(1, 401), 100, tag)
        (newcomer,) = members.grow(cluster, founders, 1)
        for tag in tags:
            add_to_all(newcomer, range(401, 441), 100, tag)
        members.shrink(cluster.nodes, [founders[0]])
        leave_alone(cluster, newcomer)
        for tag in tags:
            expect_in_all(newcomer, range(1, 441), 100, tag)


# --- size -------------------------------------------------------------------------------------------------------------

def test_large_elements():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, _ = cluster.nodes
        for kind in KINDS:
            add(first, kind, key_of(kind), range(1, 4), 1 << 20, batch=1)
        expect_in_all(second, range(1, 4), 1 << 20)
        capped = [encode("XADD", "capped", "MAXLEN", "~", 50, *STREAM.words(n, value(n, 5000))) for n in range(1, 101)]
        replies(first, capped)
        assert read(second, STREAM, "capped") == values(range(51, 101), 5000)


def test_explain_counts_the_elements():
    with Cluster(1, settings=SETTINGS) as cluster:
        (node,) = cluster.nodes
        for kind in KINDS:
            add(node, kind, key_of(kind), range(1, 3), 20)
            ((short,),) = node.explain([key_of(kind)])
            assert (short["kind"], short["elements"], len(short["values"])) == (kind.name.encode(), 2, 2), short
            add(node, kind, key_of(kind), range(3, 1001), 20)
            ((long,),) = node.explain([key_of(kind)])
            assert (long["kind"], long["elements"]) == (kind.name.encode(), 1000), long
            assert len(long["values"]) < 1000 and long["context"] != short["context"]


def test_removing_a_collection_frees_its_nodes():
    removals = ((HASH, ["DEL"]), (SET, ["PEXPIRE", 100]), (ZSET, ["SET", "v"]), (LIST, ["LTRIM", 1, 0]),
                (STREAM, ["XTRIM", "MAXLEN", 0]), (HASH, None))
    with Cluster(3, settings={**SETTINGS, "storage": "memory"}) as cluster:
        first, second, _ = cluster.nodes

        def stored():
            return [int(node.info()["used_memory"]) for node in cluster.nodes]

        # Buffers and the allocator's caches keep up to 6 MB after any load, so the collections must be much larger.
        count, size = 8000, 4000
        limit = max(stored()) + count * size / 2
        for kind, removal in removals:
            key = key_of(kind)
            add(first, kind, key, range(1, count + 1), size, batch=50)
            wait_until(lambda: min(stored()) > limit, f"all replicas have the {kind.name}")
            ask(second, *([removal[0], key, *removal[1:]] if removal else ["FLUSHALL"]))
            if kind is SET:  # without a write, the space is reclaimed only after minutes
                wait_until(lambda: ask(first, "EXISTS", key) == 0, "the key expires")
                add(first, kind, key, [1], 20)
            wait_until(lambda: max(stored()) < limit, f"{removal or 'FLUSHALL'} frees the memory")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
