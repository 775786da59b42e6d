"""A long queue is worked off while more is pushed, and the node that gives out its jobs is killed on the way."""

import itertools
import os
import time
import types

from data_types.test_large_collections import AT_ONCE, wait_met
from data_types.test_queues import Taker, Worker, first_owner
from harness import Cluster, encode, eventually, replies

WORKERS = 50  # of each kind
TAKEN_FOR_EACH_PUSHED = 6


def job(number):
    return b"job %060d" % number


class SteadyProducer(Worker):
    """Keeps step with the consumers, so that the mix is the same from the beginning to the end."""

    def __init__(self, cluster, number, jobs, count_taken):
        super().__init__(cluster, number)
        self.jobs = jobs
        self.count_taken = count_taken

    def work(self):
        for pushed, number in enumerate(self.jobs):
            while pushed * WORKERS * TAKEN_FOR_EACH_PUSHED > self.count_taken():
                time.sleep(0.05)
            self.insist("LPUSH", "jobs", job(number))


def cpu_seconds(nodes):
    ticks = 0
    for node in nodes:
        with open(f"/proc/{node.process.pid}/stat") as file:
            ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def fill(cluster, node, count):
    filler = Worker(cluster, cluster.nodes.index(node))
    for first in range(0, count, AT_ONCE):
        filler.insist("LPUSH", "jobs", *map(job, range(first, min(first + AT_ONCE, count))))


def backlog(count):
    total = count + count // (TAKEN_FOR_EACH_PUSHED - 1)
    with Cluster(3) as cluster:
        wait_met(cluster.nodes)
        victim = first_owner(cluster, "jobs")
        fill(cluster, victim, count)
        # Whoever speaks to the victim loses what was on its way to him.
        lasting = types.SimpleNamespace(nodes=[node for node in cluster.nodes if node is not victim])
        consumers = [Taker(lasting, number) for number in range(WORKERS)]

        def count_taken():
            return sum(len(consumer.done) for consumer in consumers)

        producers = [SteadyProducer(cluster, number, range(count + number, total, WORKERS), count_taken)
                     for number in range(WORKERS)]
        workers = consumers + producers
        for worker in workers:
            worker.start()
        for tenth in range(1, 11):
            began, cpu, taken = time.monotonic(), cpu_seconds(lasting.nodes), count_taken()
            eventually(lambda: count_taken() >= total * tenth // 10 - WORKERS or any(each.problem for each in workers),
                       600, f"{tenth} tenths are taken")
            assert not (problems := [worker.problem for worker in workers if worker.problem]), problems
            taken = count_taken() - taken
            print(f"     tenth {tenth}: {taken / (time.monotonic() - began):.0f} jobs a second, "
                  f"{(cpu_seconds(lasting.nodes) - cpu) * 1e6 / taken:.0f} us of the lasting nodes each", flush=True)
            if tenth == 3:
                victim.kill()
            elif tenth == 4:
                victim.start()
        for producer in producers:
            producer.join(60)
        eventually(lambda: replies(victim, [encode("LLEN", "jobs")]) == [0], 120, "the queue is empty")
        for consumer in consumers:
            consumer.over.set()
        for consumer in consumers:
            consumer.join(60)
        done = set(itertools.chain.from_iterable(consumer.done for consumer in consumers))
        print(f"     {len(done)} of {total} jobs, {count_taken() - len(done)} done again, "
              f"{sum(consumer.lost_answers for consumer in consumers)} pops in doubt")
        assert done == set(map(job, range(total)))
