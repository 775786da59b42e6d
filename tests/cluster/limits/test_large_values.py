"""Large values, and much at once: what is allowed succeeds, at the pace of the disk, and others' requests with it."""

import collections
import os
import sys
import threading

from harness import Cluster, ReplyError, encode, run_tests

MB = 1 << 20

# A busy machine may take longer over a value of megabytes than a node waits for a sign of it.
PATIENT = {"deadline-ms": 60000}


class Others:
    """A client with small requests, beside the others."""

    def __init__(self, node):
        self.node = node
        self.replies = collections.Counter()
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        with self.node.connect(60) as connection:
            number = 0
            while not self.is_over.wait(0.05):
                for words in (("SET", f"small:{number % 50}", "v"), ("GET", f"small:{number % 50}")):
                    connection.send(encode(*words))
                    reply = connection.read_reply(errors_raise=False)
                    self.replies[str(reply).split()[0] if isinstance(reply, ReplyError) else "ok"] += 1
                number += 1

    def end(self):
        self.is_over.set()
        self.thread.join()
        assert set(self.replies) == {"ok"}, dict(self.replies)


def at_once(functions):
    """Runs each on a thread of its own; what they returned."""
    found = [None] * len(functions)

    def run(place):
        found[place] = functions[place]()

    threads = [threading.Thread(target=run, args=(place,), daemon=True) for place in range(len(functions))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return found


def sets(node, name, value, count, pipelined=1):
    """SETs from one connection, so many sent before their replies are read: how many had which reply."""
    replies = collections.Counter()
    with node.connect(120) as connection:
        for first in range(0, count, pipelined):
            connection.send(b"".join(encode("SET", f"{name}:{number}", value)
                                     for number in range(first, first + pipelined)))
            for _ in range(pipelined):
                replies[str(connection.read_reply(errors_raise=False)).split()[0]] += 1
    return replies


def test_megabytes_from_several_clients_are_all_written():
    with Cluster(3, settings=PATIENT) as cluster:
        others = Others(cluster.nodes[1])
        values = [os.urandom(12 * MB), os.urandom(16 * MB)]
        found = at_once([lambda client=client: sets(cluster.nodes[client % 3], f"large:{client}", values[client % 2], 3)
                         for client in range(4)])
        assert found == [{"OK": 3}] * 4, found
        others.end()
        with cluster.nodes[2].connect(60) as connection:
            for client in range(4):
                assert connection.command("GET", f"large:{client}:0") == values[client % 2]


def test_fifty_connections_that_pipeline_are_slowed_down_and_not_failed():
    with Cluster(3, settings=PATIENT) as cluster:
        value = os.urandom(16 * 1024)
        found = at_once([lambda client=client: sets(cluster.nodes[client % 3], f"p:{client}", value, 48, 16)
                         for client in range(50)])
        assert sum(found, collections.Counter()) == {"OK": 50 * 48}, sum(found, collections.Counter())


def test_siblings_of_megabytes_are_taken_up_to_their_limit():
    with Cluster(3, settings=PATIENT) as cluster:
        others = Others(cluster.nodes[1])
        taken = 0
        with cluster.nodes[0].connect(120) as connection:
            try:
                while taken < 6:
                    connection.command("GRAMME.PUT", "cart", os.urandom(16 * MB))
                    taken += 1
            except ReplyError as error:
                assert str(error).startswith("ERR too many siblings"), error
        others.end()
        assert taken == 3, "the siblings of a key may have 48 MiB"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
