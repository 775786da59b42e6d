"""The clients of two nodes get no error while the third is killed or frozen, and each of their writes counts once."""

import collections
import concurrent.futures
import itertools
import sys
import threading

import harness

KEYS = 20
ADD_TO_BOTH = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])"


class Bystander:
    """One connection. Its queue has no other reader, so it knows what each pop must return."""

    def __init__(self, node, name):
        self.node = node
        self.name = name
        self.added = collections.Counter()
        self.rounds = 0

    def work_one_round(self, connection, number):
        own, other = f"n{number % KEYS}", f"n{(number + 7) % KEYS}"
        queue = f"queue:{self.name}:{number % KEYS}"
        assert connection.command("INCR", own) > 0
        assert connection.command("EVAL", ADD_TO_BOTH, 2, own, other) > 0
        assert connection.command("EVAL", ADD_TO_BOTH, 2, other, other) > 0
        self.added.update({own: 2, other: 3})
        assert connection.command("RPUSH", queue, number) == 1
        assert connection.command("BLPOP", queue, 10) == [queue.encode(), b"%d" % number]
        assert connection.command("HSET", f"cart{number % KEYS}", self.name, number) == 1
        assert connection.command("HDEL", f"cart{number % KEYS}", self.name) == 1

    def work(self, is_over):
        with self.node.connect() as connection:
            for number in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
                self.work_one_round(connection, number)
                self.rounds += 1


def await_rounds(bystanders, futures, more):
    wanted = [bystander.rounds + more for bystander in bystanders]

    def is_done():
        for future in futures:
            if future.done():
                future.result()
        return all(bystander.rounds >= rounds for bystander, rounds in zip(bystanders, wanted))

    harness.wait_until(is_done, "every client has gone on")


def check_failures(settings):
    with harness.Cluster(3, settings=settings, timeouts=harness.DETECTING) as cluster:
        cluster.wait_in_sync()
        *healthy, victim = cluster.nodes
        bystanders = [Bystander(healthy[index % 2], f"client{index}") for index in range(8)]
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(bystanders)) as pool:
            futures = [pool.submit(bystander.work, is_over) for bystander in bystanders]
            try:
                for fail, repair in ((victim.kill, victim.start), (victim.pause, victim.resume)):
                    await_rounds(bystanders, futures, 5)
                    fail()
                    await_rounds(bystanders, futures, 5)
                    repair()
                    cluster.wait_ready()
                    cluster.wait_connected()
                await_rounds(bystanders, futures, 5)
            finally:
                is_over.set()
            for future in futures:
                future.result()
        cluster.wait_in_sync()
        added = sum((bystander.added for bystander in bystanders), collections.Counter())
        with victim.connect() as connection:
            assert {key: int(connection.command("GET", key)) for key in added} == added
            assert connection.command("EXISTS", *(f"cart{number}" for number in range(KEYS))) == 0


def test_eventually_consistent_keys():
    check_failures({})


def test_linearizable_keys():
    check_failures(harness.LINEARIZABLE)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
