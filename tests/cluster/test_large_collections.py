#!/usr/bin/python3
"""Collections beyond 1 MiB, whose elements lie in pages, while nodes are killed: a queue gives out all that was put in,
and a node that lost its disk has every element back."""

import itertools
import shutil
import subprocess
import sys
import types

from harness import BINARY, Cluster, encode, eventually, replies, run_tests
from test_queues import Producer, Taker, Work, first_owner

TEXT = b"x" * 100
AT_ONCE = 100  # elements in one command
PRODUCERS = 3
JOBS_EACH = 2_000
CONSUMERS = 12
FIELDS = 12_000

# A busy machine may take longer over many elements than a node waits for others as a rule.
PATIENT = {"deadline-ms": 20000}


def cluster_info(node, name):
    return int(node.info("cluster")[name])


def wait_met(nodes):
    """Each has compared all that it holds with the others."""
    eventually(lambda: all(cluster_info(node, "gramme_partitions_met") == cluster_info(node, "gramme_partitions_owned")
                           for node in nodes), 60, "the owners met")


class BulkProducer(Producer):
    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.jobs = [b"job %d of %d %s" % (job, number, TEXT) for job in range(JOBS_EACH)]

    def work(self):
        for first in range(0, len(self.jobs), AT_ONCE):
            self.insist("LPUSH", "jobs", *self.jobs[first:first + AT_ONCE])
            self.pushed += len(self.jobs[first:first + AT_ONCE])


class LargeWork(Work):
    """Consumers speak to nodes that live: whoever speaks to another loses what was on its way to him. They begin when
    the queue is large."""

    def __init__(self, cluster, spared):
        lasting = types.SimpleNamespace(nodes=[node for node in cluster.nodes if node is not spared])
        self.consumers = []
        self.producers = [BulkProducer(cluster, number) for number in range(PRODUCERS)]
        self.wanted = {job for producer in self.producers for job in producer.jobs}
        for producer in self.producers:
            producer.start()
        self.wait_pushed(0.7)
        self.consumers = [Taker(lasting, number) for number in range(CONSUMERS)]
        for consumer in self.consumers:
            consumer.start()

    def wait_taken(self, part):
        self.wait(lambda: sum(len(consumer.done) for consumer in self.consumers) >= part * len(self.wanted),
                  f"{part:.0%} of the jobs are done")


def test_a_large_queue_gives_out_all_that_was_put_in():
    with Cluster(3, settings=PATIENT) as cluster:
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


def test_a_wiped_node_has_every_element_back():
    with Cluster(3, settings=PATIENT) as cluster:
        first, second, third = cluster.nodes
        with first.connect() as connection:
            # So that each node tells what it has by itself.
            assert connection.command("GRAMME.KEYSPACE", "SET", "", "read-quorum", 1, "write-quorum", 3) == "OK"
        fields = {b"field %d" % number: b"%d %s" % (number, TEXT) for number in range(FIELDS)}
        words = list(itertools.chain.from_iterable(fields.items()))
        step = 2 * AT_ONCE
        assert set(replies(first, [encode("HSET", "hash", *words[at:at + step])
                                   for at in range(0, len(words), step)], 60)) == {AT_ONCE}
        gone = list(fields)[::10]
        assert replies(second, [encode("HDEL", "hash", *gone)]) == [len(gone)]
        for name in gone:
            del fields[name]
        wait_met(cluster.nodes)
        third.kill()
        shutil.rmtree(third.folder)
        third.start()
        cluster.wait_ready()
        wait_met([third])
        for node in (first, second):
            node.kill()
        (count,) = replies(third, [encode("HLEN", "hash")], 60)
        (found,) = replies(third, [encode("HGETALL", "hash")], 60)
        assert count == len(fields)
        assert dict(zip(found[::2], found[1::2])) == fields, len(found) // 2


def test_people_are_told_how_large_one_is():
    with Cluster(3, settings=PATIENT) as cluster:
        node = cluster.nodes[0]
        members = [b"member %d %s" % (number, TEXT) for number in range(5000)]
        assert set(replies(node, [encode("SADD", "visits", *members[at:at + AT_ONCE])
                                  for at in range(0, len(members), AT_ONCE)], 60)) == {AT_ONCE}
        where = f"127.0.0.1:{node.port}"
        told = subprocess.run([BINARY, "key", "explain", "visits", where], capture_output=True, text=True, timeout=30)
        assert told.returncode == 0 and "SCARD counts 5000 elements: this is a large collection" in told.stdout, told
        assert sum(cluster_info(each, "gramme_large_elements") for each in cluster.nodes) == len(members)
        assert replies(node, [encode("DEL", "visits")], 60) == [1]
        eventually(lambda: sum(cluster_info(each, "gramme_large_clearing") + cluster_info(each, "gramme_large_elements")
                               for each in cluster.nodes) == 0, 30, "nothing is left of it")
        told = subprocess.run([BINARY, "key", "explain", "visits", where], capture_output=True, text=True, timeout=30)
        assert told.returncode == 0 and "large" not in told.stdout, told


def test_very_many_pages_are_deleted_at_once_and_swept_through_a_crash():
    count = 8000
    with Cluster(3, settings=PATIENT) as cluster:
        nodes = cluster.nodes
        wait_met(nodes)
        for key in ("deleted", "set"):
            pairs = [word for number in range(count) for word in (number, TEXT * 5)]
            assert set(replies(nodes[0], [encode("HSET", key, *pairs[at:at + 2 * AT_ONCE])
                                          for at in range(0, len(pairs), 2 * AT_ONCE)], 120)) == {AT_ONCE}
        assert replies(nodes[1], [encode("DEL", "deleted")], 60) == [1]
        assert replies(nodes[2], [encode("SET", "set", "text")], 60) == ["OK"]
        assert sum(cluster_info(node, "gramme_large_floors") for node in nodes) == 2
        assert replies(nodes[2], [encode("HSET", "deleted", 7, "new"), encode("HLEN", "deleted")], 60) == [1, 1]
        for node in nodes:
            node.kill()
        cluster.start()
        assert replies(nodes[1], [encode("HGETALL", "deleted"), encode("GET", "set")], 60) == [[b"7", b"new"], b"text"]
        eventually(lambda: cluster_info(nodes[0], "gramme_tombstones_reaped") > count // 2, 180, "pages are reaped")
        assert replies(nodes[0], [encode("RENAME", "set", "other")], 60) == ["OK"]
        assert replies(nodes[0], [encode("HSET", "set", 8, "new"), encode("HGETALL", "set")], 60) == [1, [b"8", b"new"]]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
