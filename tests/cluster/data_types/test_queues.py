"""Queues as workers use them: many who wait for jobs (BRPOP), or who keep what they work on in a list of their own until
it is done (BLMOVE, then LREM). Each job is done once. With a node killed under them each is done at least once; only who
spoke to that node, and keeps nothing, may lose the job that was on its way to him."""

import collections
import contextlib
import sys
import threading

from harness import Cluster, ReplyError, encode, many_files, run_tests, wait_until

CONSUMERS = 50
PRODUCERS = 4
JOBS_EACH = 100
TURN_S = 1  # that a consumer waits: then it looks whether it is over
PASSING = ("INDOUBT", "NOREPLICAS", "NOQUORUM", "BUSY", "LOADING")


class Worker(threading.Thread):
    """Speaks to a node, and when that is gone, to the next."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.number = number
        self.connection = None
        self.over = threading.Event()
        self.lost_answers = 0  # what was asked may be done or not
        self.doubts = 0  # of these, errors: others are lost connections
        self.problem = None

    def ask(self, *words):
        """The reply, or None when there is none."""
        try:
            if self.connection is None:
                self.connection = self.cluster.nodes[self.number % len(self.cluster.nodes)].connect(60)
        except OSError:
            self.number += 1
            self.over.wait(0.02)
            return None
        try:
            return self.connection.command(*words)
        except ReplyError as error:
            if not str(error).startswith(PASSING):
                raise
            self.doubts += str(error).startswith("INDOUBT")
            self.lost_answers += str(error).startswith("INDOUBT")
        except OSError:
            self.connection.close()
            self.connection = None
            self.lost_answers += 1
        return None

    def insist(self, *words):
        while (reply := self.ask(*words)) is None:
            pass
        return reply

    def run(self):
        try:
            self.work()
        except Exception as error:
            self.problem = error
        if self.connection is not None:
            self.connection.close()


class Producer(Worker):
    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.jobs = [b"job %d of %d" % (job, number) for job in range(JOBS_EACH)]
        self.pushed = 0

    def work(self):
        for job in self.jobs:
            self.insist("LPUSH", "jobs", job)
            self.pushed += 1


class Taker(Worker):
    """What it takes is gone from the store."""

    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.done = []

    def work(self):
        while not self.over.is_set():
            taken = self.ask("BRPOP", "urgent", "jobs", TURN_S)
            if taken is not None:
                assert taken[0] == b"jobs", taken
                self.done.append(taken[1])


class Keeper(Taker):
    """What it takes lies in its own list until it is done, and is found there after a fault."""

    def finish(self, own, job):
        self.done.append(job)
        self.insist("LREM", own, 1, job)

    def work(self):
        own = f"working:{self.number}"
        while not self.over.is_set():
            lost = self.lost_answers
            job = self.ask("BLMOVE", "jobs", own, "RIGHT", "LEFT", TURN_S)
            if job is not None:
                self.finish(own, job)
            elif self.lost_answers > lost:
                for left in self.insist("LRANGE", own, 0, -1):
                    self.finish(own, left)


class Work:
    """Producers and consumers, under way."""

    def __init__(self, cluster, kind):
        self.consumers = [kind(cluster, number) for number in range(CONSUMERS)]
        self.producers = [Producer(cluster, number) for number in range(PRODUCERS)]
        self.wanted = {job for producer in self.producers for job in producer.jobs}
        for worker in self.all():
            worker.start()

    def all(self):
        return self.consumers + self.producers

    def done(self):
        """How often each job was done."""
        return collections.Counter(job for consumer in self.consumers for job in list(consumer.done))

    def lost_answers(self, workers):
        return sum(worker.lost_answers for worker in workers)

    def wait(self, condition, what):
        wait_until(lambda: condition() or any(worker.problem for worker in self.all()), what)

    def wait_pushed(self, part):
        self.wait(lambda: sum(producer.pushed for producer in self.producers) >= part * len(self.wanted),
                  f"{part:.0%} of the jobs are in")

    def finish(self, is_over):
        """When all is in and it is over, sends everybody home; how often each job was done."""
        self.wait_pushed(1)
        self.wait(is_over, "the jobs are done")
        for worker in self.all():
            worker.over.set()
        for worker in self.all():
            worker.join(60)
            assert not worker.is_alive() and worker.problem is None, f"{worker.name}: {worker.problem!r}"
        return self.done()

    def is_done(self):
        return set(self.done()) == self.wanted


def lengths(cluster, *keys):
    """Of those lists, through each node."""
    found = []
    for node in cluster.nodes:
        with node.connect() as connection:
            found += [connection.command("LLEN", key) for key in keys]
    return found


def done_once(kind):
    with Cluster(3) as cluster:
        work = Work(cluster, kind)
        done = work.finish(work.is_done)
        again = {job: times for job, times in done.items() if times > 1}
        assert not again, again
        assert work.lost_answers(work.all()) == 0
        assert not any(lengths(cluster, "jobs", *(f"working:{number}" for number in range(CONSUMERS))))


def test_each_job_is_taken_once():
    done_once(Taker)


def test_each_job_that_is_kept_is_done_once():
    done_once(Keeper)


def first_owner(cluster, key):
    first = cluster.nodes[0].explain([key])[0][0]
    return next(node for node in cluster.nodes if node.id.encode() == first["node"])


def with_a_node_killed(cluster, kind):
    """The one that gives out the jobs: the others have to agree on the next, and later on it again."""
    # Two nodes of a young cluster cannot tell alone that there is nothing under a key.
    wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0" for node in cluster.nodes),
               "the nodes have met")
    victim = first_owner(cluster, "jobs")
    work = Work(cluster, kind)
    work.wait_pushed(0.25)
    victim.kill()
    work.wait_pushed(0.5)
    victim.start()
    cluster.wait_ready()
    return work


def test_a_killed_node_loses_at_most_what_was_on_its_way_to_its_own_clients():
    with Cluster(3) as cluster:
        work = with_a_node_killed(cluster, Taker)
        done = work.finish(lambda: not any(lengths(cluster, "jobs")))
        missing = work.wanted - set(done)
        lost = work.lost_answers(work.consumers)
        print(f"     {len(missing)} jobs gone with {lost} lost answers, {sum(done.values()) - len(done)} done again")
        assert len(missing) <= lost, missing
        assert not any(consumer.doubts for consumer in work.consumers), "many a worker ends at an error"


def test_a_killed_node_loses_nothing_that_is_kept():
    with Cluster(3) as cluster:
        work = with_a_node_killed(cluster, Keeper)
        done = work.finish(work.is_done)
        print(f"     {sum(done.values()) - len(done)} of {len(done)} jobs done again")


def turn_round(node, problems):
    with node.connect(60) as connection:
        for _ in range(60):
            item = connection.command("LMOVE", "wheel", "wheel", "LEFT", "RIGHT")
            there = connection.command("LRANGE", "wheel", 0, -1)
            if item is None or len(set(there)) != 10 or len(there) != 10:
                problems.append((item, there))


def test_a_list_that_is_turned_round_always_has_each_item_once():
    with Cluster(3) as cluster:
        with cluster.nodes[0].connect() as connection:
            connection.command("RPUSH", "wheel", *range(10))
        problems = []
        threads = [threading.Thread(target=turn_round, args=(node, problems)) for node in cluster.nodes * 2]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert not problems, problems[:3]
        there = [int(item) for item in cluster.nodes[1].connect().command("LRANGE", "wheel", 0, -1)]
        assert there == [(there[0] + place) % 10 for place in range(10)], there


def test_an_item_goes_down_a_long_chain_of_those_who_wait():
    """At a single node in memory each move is done at once, and wakes the next within the same step."""
    with many_files() as files, contextlib.ExitStack() as stack:
        length = min(files - 200, 4000)
        node = stack.enter_context(Cluster(1, settings={"replicas": 1, "storage": "memory"})).nodes[0]
        movers = [stack.enter_context(node.connect()) for _ in range(length)]
        for number, mover in enumerate(movers):
            mover.send(encode("BLMOVE", f"stage:{number}", f"stage:{number + 1}", "LEFT", "RIGHT", 0))
        wait_until(lambda: int(node.info("clients")["blocked_clients"]) == length, "all wait")
        with node.connect() as connection:
            assert connection.command("RPUSH", "stage:0", "job") == 1
            assert all(mover.read_reply() == b"job" for mover in movers)
            assert connection.command("LRANGE", f"stage:{length}", 0, -1) == [b"job"]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
