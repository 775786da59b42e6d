"""Commands that make a value of what was there, and those of several keys, while nodes are killed: what was acknowledged
to one client holds, and nothing lies between all and none, or under no name."""

import random
import sys
import threading

from harness import Cluster, ReplyError, encode, run_tests, wait_until
from workloads.rolling import wait_healthy

ROUNDS = 3
STEPS = 30
CLIENTS = 6
PRIZES = 25


class Editor:
    """One client that goes from node to node, and what it may expect."""

    def __init__(self, cluster, seed):
        self.cluster, self.random = cluster, random.Random(seed)
        self.connections = {}
        self.living = list(range(len(cluster.nodes)))
        self.bits, self.sum, self.doubtful_sum, self.name = set(), 0, 0, 0
        self.doubts = 0

    def ask(self, *words):
        """None when nobody can say what became of it; then the node was killed, or too few were there in time."""
        index = self.random.choice(self.living)
        try:
            if index not in self.connections:
                self.connections[index] = self.cluster.nodes[index].connect()
            return self.connections[index].command(*words)
        except ReplyError as error:
            assert str(error).startswith(("INDOUBT", "NOREPLICAS", "NOQUORUM")), error
        except (OSError, ConnectionError):
            self.connections.pop(index, None)
        self.doubts += 1
        return None

    def surely(self, *words):
        replies = []
        wait_until(lambda: replies.append(self.ask(*words)) or replies[-1] is not None, f"an answer to {words}")
        return replies[-1]

    def set_a_bit(self, number):
        if self.ask("SETBIT", "bits", number, 1) == 0:
            self.bits.add(number)

    def add(self):
        if self.ask("INCRBYFLOAT", "sum", "0.25") is None:
            self.doubtful_sum += 0.25
        else:
            self.sum += 0.25

    def rename(self):
        """The value goes from name to name; where that is in doubt it lies under one of the two, or both."""
        old, new = f"name:{self.name}", f"name:{self.name + 1}"
        if self.ask("RENAME", old, new) == "OK":
            assert self.surely("EXISTS", old) == 0
        elif self.surely("EXISTS", new) == 0:
            assert self.surely("GET", old) == b"the value"
            return
        assert self.surely("GET", new) == b"the value"
        self.name += 1

    def check(self):
        bitmap = self.surely("GET", "bits")
        there = {at * 8 + bit for at, byte in enumerate(bitmap) for bit in range(8) if byte << bit & 0x80}
        assert self.bits <= there, f"lost: {sorted(self.bits - there)}"
        total = float(self.surely("GET", "sum"))
        assert self.sum <= total <= self.sum + self.doubtful_sum, (self.sum, total, self.doubtful_sum)


def test_what_one_client_was_told_holds_though_nodes_are_killed():
    seed = 1
    print(f"seed {seed}")
    with Cluster(3, settings={"exchange-period-ms": 1000}) as cluster:
        wait_healthy(cluster.nodes[0])  # a young cluster that loses a node cannot say that a key is not there
        editor = Editor(cluster, seed)
        editor.surely("SET", "name:0", "the value")
        for round_number in range(ROUNDS):
            victim = editor.random.randrange(3)
            editor.living = [index for index in range(3) if index != victim]
            killer = threading.Timer(editor.random.random() * 0.1, cluster.nodes[victim].kill)
            killer.start()
            for step in range(STEPS):
                editor.set_a_bit(round_number * STEPS + step)
                editor.add()
                editor.rename()
            killer.join()
            cluster.nodes[victim].start()
            cluster.wait_ready()
            wait_healthy(cluster.nodes[victim])  # until then it cannot say that a key is not there
            editor.check()
        print(f"{len(editor.bits)} bits, a sum of {editor.sum}, {editor.name} names, {editor.doubts} in doubt")


def test_one_of_many_gets_all_keys_or_all_have_none():
    with Cluster(3) as cluster:
        won = [[] for _ in range(PRIZES)]
        gate = threading.Barrier(CLIENTS)

        def take_part(client):
            with cluster.nodes[client % 3].connect() as connection:
                for prize in range(PRIZES):
                    keys = [f"prize:{prize}:{part}" for part in "abcd"]
                    random.shuffle(keys)
                    gate.wait()
                    if connection.command("MSETNX", *(word for key in keys for word in (key, client))) == 1:
                        won[prize].append(client)

        threads = [threading.Thread(target=take_part, args=(client,)) for client in range(CLIENTS)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        with cluster.nodes[0].connect() as connection:
            for prize, winners in enumerate(won):
                values = connection.command("MGET", *(f"prize:{prize}:{part}" for part in "abcd"))
                assert len(winners) == 1 and values == [str(winners[0]).encode()] * 4, (prize, winners, values)


def test_a_chain_goes_on_when_its_client_has_left():
    keys = [f"key:{number}" for number in range(500)]
    with Cluster(3) as cluster:
        with cluster.nodes[0].connect() as other:
            with cluster.nodes[0].connect() as connection:
                connection.send(encode("MSETNX", *(word for key in keys for word in (key, "value"))))
                wait_until(lambda: other.command("EXISTS", *keys) > 0, "it has begun")
            wait_until(lambda: other.command("EXISTS", *keys) == len(keys), "it comes to its end")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
