"""Clean restarts, a join and a leave repeat no number, give no lock two holders, and lose no update or item."""

import collections
import itertools
import random
import sys
import threading
import time

from harness import Cluster, ReplyError, run_tests, wait_until
from support.members import grow, shrink

RESTARTS = 30
CLIENTS = 12
KEYS = 4
READ_AND_WRITE = "local n = (redis.call('GET', KEYS[1]) or 0) + 1 redis.call('SET', KEYS[1], n) return n"
TRANSFER = """local from, to = redis.call('GET', KEYS[1]) or 0, redis.call('GET', KEYS[2]) or 0
redis.call('SET', KEYS[1], from - 1) redis.call('SET', KEYS[2], to + 1) return 1"""


class Load:
    """Each client uses one node, and reconnects when that restarts. A command without a reply was never started."""

    def __init__(self, nodes, pause_s):
        self.pause_s = pause_s
        self.lock = threading.Lock()
        self.over = threading.Event()
        self.stops = collections.Counter()  # by node; odd while it restarts
        self.errors = []
        self.done = 0
        self.numbers = collections.defaultdict(list)
        self.granted = []
        self.pushed, self.popped = [], []
        self.balances = collections.Counter()
        self.items = itertools.count()
        self.threads = [threading.Thread(target=self.work, args=(nodes[i % len(nodes)], random.Random(i)), daemon=True)
                        for i in range(CLIENTS)]
        for thread in self.threads:
            thread.start()

    def work(self, node, chance):
        while not self.over.is_set():
            stops = self.stops[node.index]
            try:
                with node.connect() as connection:
                    while not self.over.wait(self.pause_s):
                        self.send_one(connection, chance)
                        self.done += 1
            except ReplyError as error:
                self.errors.append(f"node {node.index}: {error}")
            except OSError as error:
                if stops % 2 == 0 and stops == self.stops[node.index]:
                    self.errors.append(f"node {node.index}: {error!r}")
                time.sleep(0.01)

    def send_one(self, connection, chance):
        kind = chance.choice(["incr", "script", "lock", "push", "pop", "transfer"])
        one, other = chance.sample(range(KEYS), 2)
        if kind == "incr":
            self.numbers[f"i{one}"].append(connection.command("INCR", f"i{one}"))
        elif kind == "script":
            self.numbers[f"s{one}"].append(connection.command("EVAL", READ_AND_WRITE, 1, f"s{one}"))
        elif kind == "lock":
            name = f"lock{len(self.granted)}"  # all clients compete for it until one has won
            if connection.command("SET", name, 1, "NX") == "OK":
                self.granted.append(name)
        elif kind == "push":
            item = b"%d" % next(self.items)
            connection.command("RPUSH", f"q{one}", item)
            self.pushed.append(item)
        elif kind == "pop":
            self.popped.extend(connection.command("LPOP", f"q{one}", 1) or [])
        else:
            connection.command("EVAL", TRANSFER, 2, f"account{one}", f"account{other}")
            with self.lock:
                self.balances.update({f"account{one}": -1, f"account{other}": 1})

    def advance(self):
        goal = self.done + 200
        wait_until(lambda: self.done >= goal, "the clients go on")

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()


def repeated(values):
    return [value for value, count in collections.Counter(values).items() if count > 1]


def check(load, node):
    for key, numbers in load.numbers.items():
        assert not repeated(numbers), f"{key} gave these numbers twice: {repeated(numbers)}"
        assert int(node.ask("GET", key)) == len(numbers), key
    assert not repeated(load.granted), f"these locks had two holders: {repeated(load.granted)}"
    left = [item for number in range(KEYS) for item in node.ask("LRANGE", f"q{number}", 0, -1)]
    assert sorted(load.popped + left) == sorted(load.pushed), f"popped twice: {repeated(load.popped)}"
    assert {key: int(node.ask("GET", key)) for key in load.balances} == dict(load.balances)
    assert not load.errors, load.errors[:5]


def planned_work(pause_s):
    """Each client waits `pause_s` between its commands."""
    with Cluster(3, room=1, settings={"shards": 2}) as cluster:
        cluster.wait_in_sync()  # no node is safe to stop while the replicas of a new cluster catch up
        members = list(cluster.nodes)
        load = Load(members, pause_s)
        try:
            for node in itertools.islice(itertools.cycle(members), RESTARTS):
                load.advance()
                load.stops[node.index] += 1
                assert node.stop() == 0, node.log_text()[-1000:]
                load.advance()
                node.start()
                cluster.wait_ready()
                load.stops[node.index] += 1
            newcomers = grow(cluster, members, 1)
            load.advance()
            shrink(members + newcomers, newcomers)
            load.advance()
        finally:
            load.stop()
        check(load, members[0])
        assert not any("requests-cut" in node.log_text() for node in members)
        print(f"{load.done} commands")


def test_restarts_a_join_and_a_leave_lose_nothing():
    planned_work(pause_s=0.008)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
