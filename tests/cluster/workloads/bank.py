"""A bank on five nodes, which are killed, paused and restarted while money moves between accounts in different slots.

A transfer is a script or a MULTI with three writes: DECRBY of one account, INCRBY of another, and INCRBY of a receipt
that belongs to this transfer alone. The audit computes each balance from the receipts. Amounts are large random
numbers, so two incomplete transfers do not cancel each other out.
"""

import collections
import random
import threading
import time
from typing import NamedTuple

from data_types.test_large_collections import wait_met
from faults.test_partitions import figures
from harness import IS_TEST, Cluster, ReplyError, encode, eventually, replies, wait_until
from workloads.history import FAILED, IN_DOUBT, OK, outcome_of

NODES = 5
FAULTY_NODES_MAX = 2
ACCOUNTS = [f"account:{number}" for number in range(100)]
OPENING_BALANCE = 10**12
TELLERS = 15
TRANSFERS_BETWEEN_FAULTS = 30
PAUSE_S = 0.03 if IS_TEST else 0  # between the transfers of one teller
RECOVERY_S = 90
SCRIPT = """
redis.call('DECRBY', KEYS[1], ARGV[1])
redis.call('INCRBY', KEYS[2], ARGV[1])
return redis.call('INCRBY', KEYS[3], ARGV[1])
"""


class Transfer(NamedTuple):
    source: str
    destination: str
    receipt: str
    amount: int


def send_script(connection, transfer):
    connection.command("EVAL", SCRIPT, 3, *transfer)


def send_multi(connection, transfer):
    commands = [("MULTI",), ("DECRBY", transfer.source, transfer.amount),
                ("INCRBY", transfer.destination, transfer.amount), ("INCRBY", transfer.receipt, transfer.amount),
                ("EXEC",)]
    connection.send(b"".join(encode(*command) for command in commands))
    for _ in commands[:-1]:
        connection.read_reply()
    assert len(connection.read_reply()) == 3


class Teller(threading.Thread):
    """Sends each transfer once and records its outcome. After a failure it connects to a random node."""

    def __init__(self, nodes, number, seed):
        super().__init__(daemon=True)
        self.nodes = nodes
        self.number = number
        self.random = random.Random(f"{seed}/{number}")
        self.outcomes = {}
        self.acknowledged = 0
        self.errors = collections.Counter()
        self.stopping = threading.Event()
        self.crash = None

    def run(self):
        try:
            while not self.stopping.wait(0.02):
                self.use(self.random.choice(self.nodes))
        except Exception as error:  # the main thread reports it
            self.crash = error

    def use(self, node):
        try:
            with node.connect(timeout=10) as connection:
                for _ in range(50):
                    if not self.stopping.wait(PAUSE_S):
                        self.transfer(connection)
        except ReplyError as error:
            self.errors[str(error).split()[0]] += 1
        except OSError:
            self.errors["no reply"] += 1

    def transfer(self, connection):
        transfer = Transfer(*self.random.sample(ACCOUNTS, 2), f"receipt:{self.number}:{len(self.outcomes)}",
                            self.random.randrange(1, 10**6))
        self.outcomes[transfer] = IN_DOUBT
        try:
            self.random.choice([send_script, send_multi])(connection, transfer)
        except ReplyError as error:
            self.outcomes[transfer] = outcome_of(str(error))
            raise
        self.outcomes[transfer] = OK
        self.acknowledged += 1


class Faults:
    """Injects faults that overlap. A node counts as faulty until it is ready again."""

    def __init__(self, nodes, seed):
        self.nodes = nodes
        self.random = random.Random(seed)
        self.counts = collections.Counter()
        self.repairs = {}  # by node: when its fault ends, and the function that ends it
        self.recovering = set()

    def inject(self):
        node = self.random.choice([node for node in self.nodes if node not in self.faulty()])
        kind = self.random.choice(["kill", "kill", "kill", "pause", "pause", "restart"])
        # Some faults end before the other nodes notice them, and some outlast the locks of a transaction.
        seconds = self.random.uniform(2, 5) if self.random.random() < 0.15 else self.random.uniform(0, 0.6)
        if kind == "kill":
            node.kill()
        elif kind == "pause":
            node.pause()
        else:
            assert node.stop(60) == 0, f"node {node.index} did not stop cleanly"
        self.counts[kind] += 1
        self.repairs[node] = (time.monotonic() + seconds, node.resume if kind == "pause" else node.start)

    def faulty(self):
        return self.recovering | set(self.repairs)

    def repair(self):
        """Ends the faults that are due, and returns the number of nodes that are still faulty."""
        for node, (due, end_fault) in list(self.repairs.items()):
            if time.monotonic() >= due:
                end_fault()
                del self.repairs[node]
                self.recovering.add(node)
        for node in self.nodes:
            assert node in self.repairs or node.is_running(), f"node {node.index} crashed"
        self.recovering = {node for node in self.recovering if not node.is_ready()}
        return len(self.faulty())


def discrepancies(outcomes, stored):
    """Compares the outcome of each transfer with `stored`, which has the number in each account and receipt."""
    found = []
    expected = dict.fromkeys(ACCOUNTS, OPENING_BALANCE)
    for transfer, outcome in outcomes.items():
        moved = stored[transfer.receipt]
        if moved not in {OK: [transfer.amount], FAILED: [0], IN_DOUBT: [0, transfer.amount]}[outcome]:
            found.append(f"{transfer} had the outcome '{outcome}', but its receipt shows {moved}")
        expected[transfer.source] -= moved
        expected[transfer.destination] += moved
    found += [f"{account} differs from its receipts by {stored[account] - balance}"
              for account, balance in expected.items() if stored[account] != balance]
    if excess := sum(stored[account] - OPENING_BALANCE for account in ACCOUNTS):
        found.insert(0, f"the total is off by {excess}")
    return found


def read_numbers(node, keys):
    values = {}

    def read_missing():
        missing = [key for key in keys if key not in values]
        for key, reply in zip(missing, replies(node, [encode("GET", key) for key in missing])):
            if not isinstance(reply, ReplyError):
                values[key] = int(reply or 0)
        return len(values) == len(keys)

    wait_until(read_missing, f"node {node.index} answers all reads")
    return values


def audit(nodes, outcomes):
    """Waits until the books are right through every node. Returns how many transfers in doubt were completed."""
    keys = ACCOUNTS + [transfer.receipt for transfer in outcomes]
    in_doubt = [transfer.receipt for transfer, outcome in outcomes.items() if outcome == IN_DOUBT]
    deadline = time.monotonic() + RECOVERY_S
    while True:
        stored = read_numbers(nodes[0], keys)
        found = [each for node in nodes
                 for each in discrepancies(outcomes, stored | read_numbers(node, ACCOUNTS + in_doubt))]
        if not found:
            return sum(stored[receipt] != 0 for receipt in in_doubt)
        found = list(dict.fromkeys(found))
        assert time.monotonic() < deadline, f"{len(found)} discrepancies, such as {found[:8]}"
        time.sleep(3)


def inject_faults(faults, tellers, count):
    def acknowledged():
        assert not (crashes := [teller.crash for teller in tellers if teller.crash]), crashes
        return sum(teller.acknowledged for teller in tellers)

    for _ in range(count):
        # A fault tests the commit only if transfers are flowing at that moment.
        eventually(lambda: faults.repair() < FAULTY_NODES_MAX, RECOVERY_S, "a faulty node is ready again")
        goal = acknowledged() + TRANSFERS_BETWEEN_FAULTS
        eventually(lambda: faults.repair() < FAULTY_NODES_MAX and acknowledged() >= goal, RECOVERY_S,
                   "transfers succeed between two faults")
        faults.inject()
    eventually(lambda: faults.repair() == 0, RECOVERY_S, "all nodes are ready again")


def bank(fault_count, seed):
    print(f"     seed {seed}", flush=True)
    with Cluster(NODES, shipped=True) as cluster:
        nodes = cluster.nodes
        wait_met(nodes)
        for account in ACCOUNTS:
            nodes[0].create_key("INCRBY", account, OPENING_BALANCE)
        opened = [int(nodes[0].ask("GET", account)) for account in ACCOUNTS]
        assert set(opened) == {OPENING_BALANCE}, opened
        faults = Faults(nodes, seed)
        tellers = [Teller(nodes, number, seed) for number in range(TELLERS)]
        for teller in tellers:
            teller.start()
        try:
            inject_faults(faults, tellers, fault_count)
        finally:
            for teller in tellers:
                teller.stopping.set()
        for teller in tellers:
            teller.join()
            assert not teller.crash, teller.crash
        outcomes = {transfer: outcome for teller in tellers for transfer, outcome in teller.outcomes.items()}
        errors = sum((teller.errors for teller in tellers), collections.Counter())
        print(f"     faults {dict(faults.counts)}; transfers {dict(collections.Counter(outcomes.values()))}; "
              f"errors {dict(errors)}", flush=True)
        completed = audit(nodes, outcomes)
        print(f"     the total and every balance are exact; {completed} of the transfers in doubt were completed")
        eventually(lambda: not any(figures(nodes, "gramme_redo_records_held")), RECOVERY_S, "no redo record is left")
        assert audit(nodes, outcomes) >= completed, "a replay undid a transfer"
