"""Nodes that die, stop or come back, under clients of the others: every read returns the last write.
tests/scenarios/availability checks that the requests succeed at once."""

import collections
import re
import signal
import sys
import threading
import time

from faults.test_partitions import settle
from harness import DETECTING, SHIPPED, WAIT_SECONDS, Cluster, RetryingClient, run_tests, wait_until


class Workload(threading.Thread):
    """Writes and reads its own keys through one node, one request after the other. A read gives the value that was
    written last."""

    def __init__(self, name, node):
        super().__init__(daemon=True)
        self.name = name
        self.node = node
        self.done = threading.Event()
        self.written = {}
        self.requests = 0
        self.problem = None

    def request(self, connection, *words):
        reply = connection.command(*words)
        self.requests += 1
        return reply

    def run(self):
        try:
            with RetryingClient(self.node, idempotent=True) as connection:
                while not self.done.wait(0.02):
                    key = f"{self.name}:{self.requests % 23}"
                    value = b"%s %d" % (self.name.encode(), self.requests)
                    began = time.monotonic()
                    assert self.request(connection, "SET", key, value) == "OK"
                    self.written[key] = value
                    reply = self.request(connection, "GET", key)
                    self.check_read(key, reply, time.monotonic() - began)
        except Exception as error:
            self.problem = error

    def check_read(self, key, reply, _took_s):
        assert reply == self.written[key], f"{key} is {reply}, not {self.written[key]}"

    def finish(self):
        self.done.set()
        self.join()
        assert self.problem is None, f"{self.name} after {self.requests} requests: {self.problem!r}"


class SloppyWorkload(Workload):
    """Allows the stale reads of docs/guarantees.md, which need a fallback node in a quorum. One
    failed node is not enough for that. A second replica must be silent or late, as can happen on a busy machine."""

    HALF_DEADLINE_S = 0.5

    def __init__(self, name, node, victim):
        super().__init__(name, node)
        self.victim = victim
        self.earlier_values = collections.defaultdict(lambda: {None})
        self.stale_reads = 0

    def was_another_node_silent(self):
        logs = "".join(node.log_text() for node in self.node.cluster.nodes)
        silent_ports = set(map(int, re.findall(r"peer-silent .*peer=\S+:(\d+)", logs)))
        return bool(silent_ports - {self.victim.port, self.victim.peer_port})

    def check_read(self, key, reply, took_s):
        if reply in self.earlier_values[key] and (took_s >= self.HALF_DEADLINE_S or self.was_another_node_silent()):
            self.stale_reads += 1
        else:
            super().check_read(key, reply, took_s)
        self.earlier_values[key].add(self.written[key])


def start_workloads(nodes, each=2):
    workloads = [Workload(f"w{node.index}-{number}", node) for node in nodes for number in range(each)]
    for workload in workloads:
        workload.start()
    return workloads


def let_pass(workloads, count):
    """Waits until each of them has made so many more requests."""
    goals = [(workload, workload.requests + count) for workload in workloads]
    wait_until(lambda: all(workload.requests >= goal or workload.problem is not None for workload, goal in goals),
               f"{count} more requests of each")


def finish_workloads(workloads):
    for workload in workloads:
        workload.finish()


def check_everywhere(cluster, workloads, nodes=None):
    """All that was acknowledged last is read back from each node."""
    for node in nodes or cluster.nodes:
        with RetryingClient(node) if cluster.timeouts == SHIPPED else node.connect() as connection:
            for workload in workloads:
                for key, value in workload.written.items():
                    reply = connection.command("GET", key)
                    assert reply == value, f"node {node.index}: {key} is {reply}, not {value}"


def one_killed(nodes, **options):
    with Cluster(nodes, **options) as cluster:
        victim = cluster.nodes[-1]
        workloads = start_workloads(cluster.nodes[:-1])
        let_pass(workloads, 40)
        victim.kill()
        let_pass(workloads, 80)
        victim.start()
        cluster.wait_ready(nodes=[victim])
        # Its clock begins where its last bound was: what it stamps moves the clocks of the others.
        workloads += start_workloads([victim])
        let_pass(workloads, 40)
        finish_workloads(workloads)
        check_everywhere(cluster, workloads)


def test_one_of_three_killed_and_back():
    one_killed(3, shipped=True)


def test_one_of_five_killed_and_back():
    one_killed(5)


def one_paused(nodes, **options):
    with Cluster(nodes, **options) as cluster:
        victim = cluster.nodes[0]
        workloads = start_workloads(cluster.nodes[1:])
        let_pass(workloads, 40)
        victim.pause()
        for node in cluster.nodes[1:]:
            node.wait_reachable(nodes - 1)
        let_pass(workloads, 80)
        victim.resume()
        let_pass(workloads, 80)
        finish_workloads(workloads)
        cluster.wait_connected()
        check_everywhere(cluster, workloads)


def test_one_of_three_paused_and_back():
    one_paused(3, shipped=True)


def test_one_of_five_paused_and_back():
    one_paused(5, timeouts=DETECTING)


def test_one_of_five_killed_and_paused_with_the_shipped_settings():
    with Cluster(5, shipped=True) as cluster:
        victim, *others = cluster.nodes
        workloads = [SloppyWorkload(f"w{node.index}", node, victim) for node in others]
        for workload in workloads:
            workload.start()
        for fail, recover in ((victim.kill, victim.start), (victim.pause, victim.resume)):
            let_pass(workloads, 40)
            fail()
            others[0].wait_reachable(4)
            let_pass(workloads, 80)
            recover()
            cluster.wait_ready()
            cluster.wait_connected()
        let_pass(workloads, 40)
        finish_workloads(workloads)
        print(f"     {sum(workload.stale_reads for workload in workloads)} stale reads were allowed; "
              f"a healthy node was silent: {workloads[0].was_another_node_silent()}")
        settle(cluster)
        check_everywhere(cluster, workloads)


def test_clean_restart_of_each_in_turn():
    """A rolling restart under load: clients of a node that stops are answered before it goes, the others see nothing."""
    with Cluster(3) as cluster:
        workloads = start_workloads(cluster.nodes[:1])
        for node in cluster.nodes[1:]:
            let_pass(workloads, 40)
            assert node.stop() == 0, node.log_text()[-1000:]
            let_pass(workloads, 40)
            node.start()
            cluster.wait_ready(nodes=[node])
            assert node.info("cluster")["gramme_started_clean"] == "1"
        finish_workloads(workloads)
        check_everywhere(cluster, workloads)


def figures(node, *names):
    told = node.info("cluster")
    return [int(told[f"gramme_{name}"]) for name in names]


def is_read_and_equal(node):
    met, owned, doubt, unread = figures(node, "partitions_met", "partitions_owned", "trees_in_doubt", "trees_unread")
    return met == owned and doubt == 0 and unread == 0


def test_a_stop_under_load_be_it_cut_short_leaves_no_tree_that_is_not_of_its_data():
    with Cluster(3, settings={"exchange-period-ms": 1000}) as cluster:
        third = cluster.nodes[2]
        wait_until(lambda: is_read_and_equal(third), "it is settled")
        for cut_after_s in (None, 0.0, 0.03, 0.06, None):
            workloads = start_workloads(cluster.nodes[:2])
            let_pass(workloads, 20)
            third.signal(signal.SIGTERM)
            if cut_after_s is not None:
                time.sleep(cut_after_s)
                third.kill()
            was_whole = third.process.wait(WAIT_SECONDS) == 0
            third.start()
            cluster.wait_ready()
            kept, owned = figures(third, "trees_kept", "partitions_owned")
            assert kept in (0, owned) and (kept == owned or not was_whole), (cut_after_s, was_whole, kept, owned)
            let_pass(workloads, 20)
            finish_workloads(workloads)
            wait_until(lambda: is_read_and_equal(third), "it was read, and met the owners")
            assert figures(third, "trees_diverged") == [0], third.log_text()[-2000:]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
