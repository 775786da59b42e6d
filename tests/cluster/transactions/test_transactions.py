"""Transactions as banks use them: money goes from account to account, by EXEC, by EXEC behind WATCH and by scripts, through
all nodes at once. Whoever looks at all accounts in a transaction finds all the money there. With nodes that die and
stand still in between none is lost or made, as long as the accounts are of one slot."""

import random
import sys
import threading

from harness import SHIPPED, Cluster, ReplyError, encode, run_tests, wait_until

ACCOUNTS = 6
MONEY = 100
WORKERS = 9
TRANSFERS = 60
PAIRS = 3
INCREMENTING = ("exec", "watch", "script", "undeclared")
# Transactions are atomic during a failover, but not isolated. Two that overwrite a balance can then lose an update.
WITHOUT_FAULTS = (*INCREMENTING, "overwrite")
PASSING = ("INDOUBT", "NOREPLICAS", "NOQUORUM", "BUSY", "LOADING")
SCRIPT = """local from, to, sum = ARGV[1], ARGV[2], tonumber(ARGV[3])
if tonumber(redis.call('GET', from)) < sum then return 0 end
redis.call('DECRBY', from, sum)
redis.call('INCRBY', to, sum)
return 1"""


class Worker(threading.Thread):
    def __init__(self, cluster, names, number, kinds=INCREMENTING):
        super().__init__(daemon=True)
        self.kinds = kinds
        self.cluster = cluster
        self.names = names
        self.random = random.Random(number)
        self.number = number
        self.connection = None
        self.done = 0
        self.problem = None

    def ask(self, *words):
        if self.connection is None:
            self.connection = self.cluster.nodes[self.number % len(self.cluster.nodes)].connect(60)
        return self.connection.command(*words)

    def execute(self, *commands):
        self.ask("MULTI")
        for command in commands:
            assert self.ask(*command) == "QUEUED"
        return self.ask("EXEC")

    def move(self, kind, source, target, amount):
        """False: somebody else has changed an account since it was read."""
        if kind in ("watch", "overwrite"):
            self.ask("WATCH", source, target)
        if kind in ("exec", "watch"):
            return self.execute(("DECRBY", source, amount), ("INCRBY", target, amount)) is not None
        if kind == "overwrite":
            left = int(self.ask("GET", source)) - amount
            sum_there = int(self.ask("GET", target)) + amount
            return self.execute(("SET", source, left), ("SET", target, sum_there)) is not None
        declared = (source, target) if kind == "script" else ()
        self.ask("EVAL", SCRIPT, len(declared), *declared, source, target, amount)
        return True

    def run(self):
        try:
            while self.done < TRANSFERS:
                self.take_turn()
        except Exception as error:
            self.problem = error

    def take_turn(self):
        source, target = self.random.sample(self.names, 2)
        kind = self.random.choice(self.kinds)
        try:
            self.done += self.move(kind, source, target, self.random.randint(1, 9))
        except ReplyError as error:
            if not str(error).startswith(PASSING):
                raise
        except OSError:  # the node is gone: to the next
            self.connection = None
            self.number += 1


class Raiser(Worker):
    """Raises the two counters of a pair together, and keeps what it was told."""

    def __init__(self, cluster, number):
        super().__init__(cluster, [], number)
        self.told = []

    def take_turn(self):
        pair = self.random.randrange(PAIRS)
        self.done += 1
        try:
            self.told.append(self.execute(("INCR", f"one:{pair}"), ("INCR", f"other:{pair}")))
        except ReplyError as error:
            if not str(error).startswith(PASSING):
                raise


def open_accounts(cluster, pattern):
    names = [pattern % number for number in range(ACCOUNTS)]
    with cluster.nodes[0].connect() as client:
        for name in names:
            assert client.command("SET", name, MONEY) == "OK"
    return names


def total(node, names):
    with node.connect() as client:
        client.command("MULTI")
        for name in names:
            client.command("GETRANGE", name, 0, -1)
            client.command("INCRBY", name, 0)
        replies = client.command("EXEC")
    assert [int(text) for text in replies[::2]] == replies[1::2], replies
    return sum(replies[1::2])


def await_all_money(cluster, names):
    for node in cluster.nodes:
        wait_until(lambda: sum(map(int, node.ask("MGET", *names))) == ACCOUNTS * MONEY, "all the money")


def work(cluster, names, meanwhile, kinds=INCREMENTING):
    workers = [Worker(cluster, names, number, kinds) for number in range(WORKERS)]
    for worker in workers:
        worker.start()
    meanwhile(workers)
    for worker in workers:
        worker.join(120)
        assert worker.problem is None, worker.problem
        assert worker.done >= TRANSFERS, worker.done


def test_money_stays():
    """Accounts of many slots, which lie at different nodes. Each look is a transaction among theirs."""
    with Cluster(settings={"shards": 2}) as cluster:
        names = open_accounts(cluster, "account:%d")

        def look(workers):
            looks = 0
            while any(worker.is_alive() for worker in workers) or looks < 5:
                assert total(cluster.nodes[looks % 3], names) == ACCOUNTS * MONEY
                looks += 1

        work(cluster, names, look, WITHOUT_FAULTS)
        for node in cluster.nodes:
            assert total(node, names) == ACCOUNTS * MONEY


def test_a_flush_comes_before_a_transaction_or_behind_it():
    """Counters of different slots that are only raised together stay equal, however often all is emptied."""
    with Cluster(settings={"shards": 2}) as cluster:
        raisers = [Raiser(cluster, number) for number in range(4)]
        for raiser in raisers:
            raiser.start()
        with cluster.nodes[0].connect() as client:
            while any(raiser.is_alive() for raiser in raisers):
                client.send(encode("FLUSHALL"))
                reply = client.read_reply(errors_raise=False)
                assert reply == "OK" or str(reply).startswith(PASSING), reply
        for raiser in raisers:
            assert raiser.problem is None, raiser.problem
            assert raiser.told
            assert not [told for told in raiser.told if told[0] != told[1]], raiser.told


def test_money_survives_faults():
    """A group of one slot is written as a whole or not at all, whoever dies."""
    with Cluster() as cluster:
        names = open_accounts(cluster, "{bank}%d")

        def disturb(workers):
            for turn, node in enumerate(cluster.nodes):
                wait_until(lambda turn=turn: min(worker.done for worker in workers) >= 12 * (turn + 1), "transfers")
                node.kill()
                wait_until(lambda turn=turn: min(worker.done for worker in workers) >= 12 * (turn + 1) + 6,
                           "transfers without a node")
                node.start()
                cluster.wait_ready(nodes=[node])

        work(cluster, names, disturb)
        await_all_money(cluster, names)


def test_who_stood_still_does_no_harm():
    """Its transactions are over when it wakes, and so are the keys that it held."""
    with Cluster(timeouts=SHIPPED) as cluster:
        names = open_accounts(cluster, "{bank}%d")

        def pause(workers):
            for turn in range(6):
                wait_until(lambda turn=turn: min(worker.done for worker in workers) >= 8 * turn, "transfers")
                cluster.nodes[turn % 3].pause()
                threading.Event().wait(0.8)
                cluster.nodes[turn % 3].resume()

        work(cluster, names, pause)
        await_all_money(cluster, names)


def test_only_writes_need_a_write_quorum():
    with Cluster(3, settings={"read-quorum": 1, "write-quorum": 3}) as cluster:
        first, second, third = cluster.nodes
        with first.connect() as connection, second.connect() as listener:
            connection.command("MSET", "a", "1", "b", "2")
            listener.command("SUBSCRIBE", "news")
            third.kill()

            def is_refused(*words):
                try:
                    connection.command(*words)
                except ReplyError as error:
                    return str(error).startswith("NOREPLICAS")
                return False

            wait_until(lambda: is_refused("SET", "other", "x"), "the third node is known to be down")
            assert connection.command("EVAL", "return redis.call('GET', KEYS[1])", 1, "a") == b"1"
            assert connection.command("EVAL", "return redis.call('MGET', unpack(KEYS))", 2, "a", "b") == [b"1", b"2"]
            assert is_refused("EVAL", "redis.call('PUBLISH', 'news', 'lost') redis.call('SET', KEYS[1], 'x')", 1, "a")
            assert connection.command("GET", "a") == b"1"
            connection.command("PUBLISH", "news", "sent")
            assert listener.read_reply() == [b"message", b"news", b"sent"]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
