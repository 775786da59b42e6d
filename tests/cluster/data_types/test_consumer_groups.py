"""Consumer groups on real nodes: shared work, a killed coordinator, a network partition, copies and backups."""

import collections
import sys
import time

from backup.test_backup import Folder, back_up, restore
from data_types.test_queues import Worker
from harness import Cluster, encode, eventually, replies, run_tests, wait_until
from support.links import LinkedCluster

CONSUMERS = 4
BATCH = 100
CLAIM_AFTER_MS = 3000


def add(node, key, ids, value="v"):
    for first in range(0, len(ids), 1000):
        additions = [encode("XADD", key, number, "n", value) for number in ids[first:first + 1000]]
        added = replies(node, [encode("MULTI"), *additions, encode("EXEC")], 120)[-1]
        assert isinstance(added, list) and all(isinstance(reply, bytes) for reply in added), added


def numbers_of(entries):
    return [int(entry[0].split(b"-")[0]) for entry in entries]


def read_new(ask, key, count=1000):
    reply = ask("XREADGROUP", "GROUP", "workers", "only", "COUNT", count, "STREAMS", key, ">")
    return numbers_of(reply[0][1]) if reply else []


def group_of(ask, key):
    (fields,) = ask("XINFO", "GROUPS", key)
    return dict(zip(fields[::2], fields[1::2]))


class Consumer(Worker):
    """Reads, handles and acknowledges. When nothing is new, it may claim what a failure has left pending."""

    def __init__(self, cluster, number, claims):
        super().__init__(cluster, number)
        self.name = f"consumer-{number}"
        self.claims = claims
        self.handled = []

    def next_entries(self):
        new = self.ask("XREADGROUP", "GROUP", "workers", self.name, "COUNT", BATCH, "BLOCK", 200,
                       "STREAMS", "jobs", ">")
        if new or not self.claims:
            return new[0][1] if new else []
        claimed = self.ask("XAUTOCLAIM", "jobs", "workers", self.name, CLAIM_AFTER_MS, 0)
        return claimed[1] if claimed else []

    def work(self):
        while not self.over.is_set():
            if entries := self.next_entries():
                self.handled += numbers_of(entries)
                self.insist("XACK", "jobs", "workers", *(entry[0] for entry in entries))


def work_off(count, kills):
    """Returns how many entries were handled more than once, and the seconds that the work took."""
    with Cluster(3, settings={"durability": "interval"}) as cluster:
        (coordinator, survivor, _), _ = cluster.replicas_and_others("jobs")
        watcher = Worker(cluster, cluster.nodes.index(survivor))
        assert watcher.insist("XGROUP", "CREATE", "jobs", "workers", "$", "MKSTREAM") == "OK"
        add(survivor, "jobs", range(1, count + 1))
        consumers = [Consumer(cluster, number, claims=kills) for number in range(CONSUMERS)]
        began = time.monotonic()
        for consumer in consumers:
            consumer.start()

        def has_handled(least):
            assert not any(consumer.problem for consumer in consumers), [consumer.problem for consumer in consumers]
            return sum(len(consumer.handled) for consumer in consumers) >= least

        def is_done():
            group = has_handled(count) and group_of(watcher.insist, "jobs")
            return group and group[b"pending"] == group[b"lag"] == 0

        try:
            if kills:
                eventually(lambda: has_handled(count // 3), 60 + count / 2000, "a third is handled")
                coordinator.kill()
            eventually(is_done, 60 + count / 2000, "every entry is handled and acknowledged")
        finally:
            for consumer in consumers:
                consumer.over.set()
        seconds = time.monotonic() - began
        for consumer in consumers:
            consumer.join()
    times = collections.Counter(number for consumer in consumers for number in consumer.handled)
    assert sorted(times) == list(range(1, count + 1))
    assert kills or all(consumer.handled == sorted(consumer.handled) for consumer in consumers)
    return sum(times.values()) - count, seconds


def test_each_entry_is_handled_once():
    assert work_off(5000, kills=False)[0] == 0


def test_every_entry_is_handled_when_the_coordinator_is_killed():
    assert work_off(20000, kills=True)[0] <= 2 * CONSUMERS * BATCH


def test_late_entries_are_delivered_also_by_a_copy_and_a_restored_backup():
    """The stream is large, so that COPY and the restore work in steps and give its entries new dots."""
    count = 3000
    settings = {"read-quorum": 1, "write-quorum": 1, "exchange-period-ms": 500}
    with LinkedCluster(2, settings={**settings, "replicas": 2}) as cluster, Folder() as folder:
        left, right = Worker(cluster, 0), Worker(cluster, 1)
        left.insist("XGROUP", "CREATE", "s", "workers", 0, "MKSTREAM")
        add(cluster.nodes[0], "s", range(1, count + 1), "x" * 500)
        assert len(read_new(left.insist, "s", count)) == count

        def have_converged():
            return len({copy["context"] for copy in cluster.nodes[0].explain(["s"])[0]}) == 1

        wait_until(have_converged, "both nodes have the stream")
        cluster.links.cut([0], [1])
        wait_until(lambda: all(node.info()["gramme_members_reachable"] == "1" for node in cluster.nodes),
                   "each node is alone")
        right.insist("XADD", "s", count + 1, "side", "right")
        left.insist("XADD", "s", count + 2, "side", "left")
        assert read_new(left.insist, "s") == [count + 2]
        cluster.links.heal()
        wait_until(have_converged, "both nodes have both entries")
        cluster.wait_ready(60)

        assert group_of(left.insist, "s")[b"last-delivered-id"] == b"%d-0" % count
        paths = back_up(cluster, folder)
        left.insist("COPY", "s", "copy", "REPLACE")
        assert read_new(right.insist, "s") == [count + 1]
        assert read_new(left.insist, "copy") == [count + 1, count + 2]
        with Cluster(1) as restored, restored.nodes[0].connect() as connection:
            restore(restored, paths)
            assert connection.command("XPENDING", "s", "workers")[0] == count + 1
            assert read_new(connection.command, "s") == [count + 1, count + 2]


def test_blocked_consumers_share_entries_and_hear_of_a_deletion():
    with Cluster(3, settings={"storage": "memory"}) as cluster, cluster.nodes[0].connect() as producer:
        waiting = {group: [node.connect() for node in cluster.nodes] for group in ("a", "b")}
        for group, connections in waiting.items():
            producer.command("XGROUP", "CREATE", "s", group, "$", "MKSTREAM")
            for connection in connections:
                connection.send(encode("XREADGROUP", "GROUP", group, "c", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", ">"))
        wait_until(lambda: all(node.info()["blocked_clients"] == "2" for node in cluster.nodes), "all are blocked")
        for number in (1, 2):
            producer.command("XADD", "s", number, "n", "v")
        wait_until(lambda: all(producer.command("XPENDING", "s", group)[0] == 2 for group in waiting),
                   "each group has delivered both entries")
        producer.command("DEL", "s")
        for connections in waiting.values():
            told = [connection.read_reply(errors_raise=False) for connection in connections]
            assert sorted(numbers_of(reply[0][1]) for reply in told if isinstance(reply, list)) == [[1], [2]]
            assert "UNBLOCKED the stream key no longer exists" in map(str, told)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
