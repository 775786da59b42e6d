"""Locks, ids, jobs and balances in a linearizable keyspace on five nodes, under kills, pauses and network partitions.

Clients on all nodes run six workloads, and send each call once. A workload reports only what no single server could
have replied. The run then measures how soon a key is served again after its first replica is killed or frozen.

With `--consistency eventual` the same run is expected to fail, which shows that the checkers can.
"""

import argparse
import collections
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness import IS_TEST, ReplyError, RetryingClient, encode, eventually, wait_until
from support.links import LinkedCluster
from workloads.history import FAILED, IN_DOUBT, OK

NODES = 5
CLIENTS_PER_NODE = 3
PREFIX = "safe:"
REFUSALS = ("BUSY", "IOERR", "LOADING", "NOQUORUM", "NOREPLICAS", "OOM")
REPLY_TIMEOUT_S = 15
THINK_S_MAX = 0.06 if IS_TEST else 0.03
FAILOVER_S_MAX = {"kill": 1, "freeze": 3}
FAILOVER_TRIALS = 3
ANOMALIES = ("second winners", "repeated ids", "stale reads", "jobs in two lists", "lost jobs", "lost updates",
             "wrong totals", "refused writes that took effect", "unexpected errors")


class Findings:
    """What the clients have seen. A set holds each anomaly, so that one which many audits see counts once."""

    def __init__(self):
        self.lock = threading.Lock()
        self.anomalies = {kind: set() for kind in ANOMALIES}
        self.outcomes = collections.Counter()
        self.errors = collections.Counter()

    def report(self, kind, what):
        with self.lock:
            self.anomalies[kind].add(what)

    def count(self, outcome, error=None):
        with self.lock:
            self.outcomes[outcome] += 1
            self.errors.update([error] if error else [])


class Client(threading.Thread):
    """Stays with one node, so that a node which is cut off or paused keeps getting calls."""

    def __init__(self, node, workloads, findings, seed):
        super().__init__(daemon=True)
        self.node = node
        self.workloads = workloads
        self.findings = findings
        self.random = random.Random(seed)
        self.connection = None
        self.stopping = threading.Event()
        self.crash = None

    def run(self):
        try:
            while not self.stopping.wait(self.random.uniform(0, THINK_S_MAX)):
                if self.connect():
                    self.random.choice(self.workloads).step(self)
        except Exception as error:  # the main thread reports it
            self.crash = error
        self.disconnect()

    def connect(self):
        try:
            self.connection = self.connection or self.node.connect(REPLY_TIMEOUT_S)
        except OSError:
            self.stopping.wait(0.1)
        return self.connection is not None

    def disconnect(self):
        if self.connection is not None:
            self.connection.close()
            self.connection = None

    def call(self, *commands):
        """Sends the commands, and returns the outcome and the last reply. A failure ends the connection's watches."""
        try:
            self.connection.send(b"".join(encode(*words) for words in commands))
            reply = [self.connection.read_reply(errors_raise=False) for _ in commands][-1]
        except OSError:
            return self.fail(IN_DOUBT, "no reply")
        errors = [each for each in (reply if isinstance(reply, list) else [reply]) if isinstance(each, ReplyError)]
        if not errors:
            self.findings.count(OK)
            return OK, reply
        code = str(errors[0]).split()[0]
        if code not in (*REFUSALS, "INDOUBT") or (isinstance(reply, list) and len(errors) < len(reply)):
            self.findings.report("unexpected errors", f"{commands[-1][0]}: {reply}")
            return self.fail(IN_DOUBT, code)
        return self.fail(FAILED if code in REFUSALS else IN_DOUBT, code)

    def transaction(self, *commands):
        return self.call(("MULTI",), *commands, ("EXEC",))

    def fail(self, outcome, error):
        self.findings.count(outcome, error)
        self.disconnect()
        return outcome, None


def insist(client, send):
    """Repeats a read until it is answered, and returns the reply."""
    def attempt():
        outcome, reply = send() if client.connect() else (FAILED, None)
        return [reply] if outcome == OK else None

    return wait_until(attempt, f"node {client.node.index} serves a read")[0]


def final_number(client, key):
    return int(insist(client, lambda: client.call(("GET", key))) or 0)


class Workload:
    """`step` runs in the clients' threads. `audit` runs once for each node, after the faults and the clients."""

    def __init__(self, findings):
        self.findings = findings
        self.lock = threading.Lock()
        self.successes = 0

    def prepare(self, node):
        pass


class Locks(Workload):
    """Clients race for locks that are never released. Most wait for the next tick and try its lock at the same moment.
    The others try the lock of a recent tick."""

    TICK_S = 0.1

    def __init__(self, findings):
        super().__init__(findings)
        self.began = time.monotonic()
        self.holders = {}
        self.refused = set()

    def step(self, client):
        tick, elapsed_s = divmod(time.monotonic() - self.began, self.TICK_S)
        if client.random.random() < 0.8:
            time.sleep(self.TICK_S - elapsed_s)
        else:
            tick -= client.random.randrange(10)
        key = f"{PREFIX}lock:{tick:.0f}"
        token = client.random.randbytes(16).hex().encode()
        outcome, reply = client.call(("SET", key, token, "NX"))
        if reply == "OK":
            self.successes += 1
            self.see_holder(key, token)
        elif outcome != IN_DOUBT:
            self.refused.add(token)

    def see_holder(self, key, token):
        with self.lock:
            if self.holders.setdefault(key, token) != token:
                self.findings.report("second winners", key)

    def audit(self, client):
        for key in list(self.holders)[client.node.index::NODES]:
            token = insist(client, lambda key=key: client.call(("GET", key)))
            if token is None:
                self.findings.report("stale reads", f"{key} is missing")
            elif token in self.refused:
                self.findings.report("refused writes that took effect", key)
            else:
                self.see_holder(key, token)


class Ids(Workload):
    """INCR hands out ids. No reply may be below one that had arrived before the call was sent."""

    KEYS = [f"{PREFIX}id:{number}" for number in range(6)]

    def __init__(self, findings):
        super().__init__(findings)
        self.issued = set()
        self.highest = dict.fromkeys(self.KEYS, 0)

    def step(self, client):
        key = client.random.choice(self.KEYS)
        least = self.highest[key]
        increments = client.random.random() < 0.7
        outcome, reply = client.call(("INCR" if increments else "GET", key))
        if outcome == OK:
            self.check(key, int(reply or 0), least, increments)

    def check(self, key, number, least, is_new):
        with self.lock:
            if is_new and (key, number) in self.issued:
                self.findings.report("repeated ids", f"{key} = {number}")
            elif number < least + is_new:
                self.findings.report("stale reads", f"{key} = {number} after {least}")
            self.issued.update([(key, number)] if is_new else [])
            self.highest[key] = max(self.highest[key], number)
            self.successes += 1

    def audit(self, client):
        for key in self.KEYS:
            self.check(key, final_number(client, key), self.highest[key], False)


class Registers(Workload):
    """One client at a time sets a key to the next number. A read may return less than the last acknowledged number
    only if that write was in doubt, because such a write may take effect late."""

    KEYS = [f"{PREFIX}register:{number}" for number in range(10)]

    def __init__(self, findings):
        super().__init__(findings)
        self.writing = {key: threading.Lock() for key in self.KEYS}
        self.outcomes = {key: [OK] for key in self.KEYS}  # by number; 0 stands for the missing key
        self.acknowledged = dict.fromkeys(self.KEYS, 0)

    def step(self, client):
        key = client.random.choice(self.KEYS)
        if client.random.random() < 0.4 and self.writing[key].acquire(blocking=False):
            number = len(self.outcomes[key])
            self.outcomes[key].append(IN_DOUBT)
            self.outcomes[key][number], _ = client.call(("SET", key, number))
            if self.outcomes[key][number] == OK:
                self.acknowledged[key] = number
            self.writing[key].release()
            return
        least = self.acknowledged[key]
        outcome, reply = client.call(("GET", key))
        if outcome == OK:
            self.check(key, int(reply or 0), least)

    def check(self, key, number, least):
        self.successes += 1
        if self.outcomes[key][number] == FAILED:
            self.findings.report("refused writes that took effect", f"{key} = {number}")
        elif number < least and self.outcomes[key][number] == OK:
            self.findings.report("stale reads", f"{key} = {number} after {least}")

    def audit(self, client):
        for key in self.KEYS:
            self.check(key, final_number(client, key), self.acknowledged[key])


class Jobs(Workload):
    """LMOVE passes a fixed set of jobs between lists in different slots. Each job is always in exactly one list."""

    KEYS = [f"{PREFIX}jobs:{number}" for number in range(4)]
    JOBS = [b"job-%d" % number for number in range(100)]
    READS = [("LRANGE", key, 0, -1) for key in KEYS]

    def prepare(self, node):
        for number, key in enumerate(self.KEYS):
            node.create_key("RPUSH", key, *self.JOBS[number::len(self.KEYS)])

    def step(self, client):
        if client.random.random() < 0.8:
            _, job = client.call(("LMOVE", *client.random.sample(self.KEYS, 2), "LEFT", "RIGHT"))
            self.successes += job is not None
            return
        outcome, lists = client.transaction(*self.READS)
        if outcome == OK:
            self.check(lists)

    def check(self, lists):
        copies = collections.Counter(job for items in lists for job in items)
        for job in self.JOBS:
            if copies[job] != 1:
                self.findings.report("jobs in two lists" if copies[job] else "lost jobs", job.decode())

    def audit(self, client):
        self.check(insist(client, lambda: client.transaction(*self.READS)))


class Updates(Workload):
    """Clients read a number under WATCH and write the next one. Only one update from each number may succeed."""

    KEYS = [f"{PREFIX}document:{number}" for number in range(4)]

    def __init__(self, findings):
        super().__init__(findings)
        self.written = {key: set() for key in self.KEYS}

    def step(self, client):
        key = client.random.choice(self.KEYS)
        if client.call(("WATCH", key))[0] != OK:
            return
        outcome, reply = client.call(("GET", key))
        number = int(reply or 0) + 1
        if outcome == OK and client.transaction(("SET", key, number))[1] is not None:
            with self.lock:
                if number in self.written[key]:
                    self.findings.report("lost updates", f"{key} = {number} twice")
                self.written[key].add(number)
                self.successes += 1

    def audit(self, client):
        for key in self.KEYS:
            number = final_number(client, key)
            if number < max(self.written[key], default=0):
                self.findings.report("lost updates", f"{key} ends at {number}")


class Bank(Workload):
    """Scripts and MULTI blocks move money between accounts in different slots, and MGET must find the same total."""

    KEYS = [f"{PREFIX}account:{number}" for number in range(8)]
    # It writes what it has computed from its reads, so two scripts that overlap change the total.
    SCRIPT = """
        local source, destination = redis.call('GET', KEYS[1]) or 0, redis.call('GET', KEYS[2]) or 0
        redis.call('SET', KEYS[1], source - ARGV[1])
        redis.call('SET', KEYS[2], destination + ARGV[1])
    """

    def step(self, client):
        source, destination = client.random.sample(self.KEYS, 2)
        amount = client.random.randrange(1, 10**6)
        choice = client.random.random()
        if choice < 0.35:
            outcome, _ = client.call(("EVAL", self.SCRIPT, 2, source, destination, amount))
        elif choice < 0.7:
            outcome, _ = client.transaction(("DECRBY", source, amount), ("INCRBY", destination, amount))
        else:
            outcome, balances = client.call(("MGET", *self.KEYS))
            self.check(balances or [])
        self.successes += outcome == OK

    def check(self, balances):
        if total := sum(int(balance or 0) for balance in balances):
            self.findings.report("wrong totals", f"off by {total}")

    def audit(self, client):
        self.check(insist(client, lambda: client.call(("MGET", *self.KEYS))))


class Faults:
    """Each method starts a fault on some of the shuffled nodes, and returns the function that ends it."""

    def __init__(self, cluster, seed):
        self.cluster = cluster
        self.random = random.Random(seed)
        self.counts = collections.Counter()
        self.deck = []

    def kill(self, nodes):
        nodes[0].kill()
        return nodes[0].start

    def pause(self, nodes):
        nodes[0].pause()
        return nodes[0].resume

    def cut(self, side, other, one_way=False):
        self.cluster.links.cut([node.index for node in side], [node.index for node in other], one_way)
        return self.cluster.links.heal

    def split(self, nodes):
        count = self.random.choice([1, 2])
        return self.cut(nodes[:count], nodes[count:])

    def bridge(self, nodes):
        """Two sides cannot reach each other, but both reach the last node."""
        return self.cut(nodes[:2], nodes[2:4])

    def one_way(self, nodes):
        return self.cut(nodes[:1], nodes[1:], one_way=True)

    def inject(self, seconds_max):
        """Every kind comes once before any is repeated. A third of the faults overlap with the kill of another node."""
        self.deck = self.deck or self.random.sample([self.kill, self.pause, self.split, self.bridge, self.one_way], 5)
        nodes = self.random.sample(self.cluster.nodes, NODES)
        faults = [(self.deck.pop(), nodes)] + ([(self.kill, nodes[1:])] if self.random.random() < 1 / 3 else [])
        repairs = []
        for fault, victims in faults:
            self.counts[fault.__name__] += 1
            repairs.append(fault(victims))
            time.sleep(self.random.uniform(0.1, 1) * seconds_max / len(faults))
        for repair in repairs:
            repair()
        self.cluster.wait_ready()


def failover_s(cluster, key, fault):
    """Returns the time from the fault to the first acknowledged write. A new client tries every 50 ms, so that a call
    which waits for its deadline does not hide the recovery."""
    (first, *_), (other, *_) = cluster.replicas_and_others(key)
    served = []

    def attempt():
        try:
            with other.connect(REPLY_TIMEOUT_S) as connection:
                connection.command("INCR", key)
            served.append(time.monotonic())
        except (OSError, ReplyError):
            pass

    with RetryingClient(first, idempotent=True) as client:  # so that the first replica has time to become the leader
        for _ in range(40):
            client.command("INCR", key)
            time.sleep(0.05)
    began = time.monotonic()
    first.kill() if fault == "kill" else first.pause()
    with ThreadPoolExecutor(64) as pool:
        while not served:
            assert time.monotonic() < began + 60, f"{key} is not served within a minute of a {fault}"
            pool.submit(attempt)
            time.sleep(0.05)
        first.start() if fault == "kill" else first.resume()
    cluster.wait_ready()
    cluster.wait_connected()
    cluster.wait_in_sync()
    return min(served) - began


def work_under_faults(cluster, findings, seconds, seed):
    """Returns the errors of the first tenth of the time, which has no faults."""
    workloads = [kind(findings) for kind in (Locks, Ids, Registers, Jobs, Updates, Bank)]
    for workload in workloads:
        workload.prepare(cluster.nodes[0])
    clients = [Client(node, workloads, findings, f"{seed}/{node.index}/{number}")
               for node in cluster.nodes for number in range(CLIENTS_PER_NODE)]
    faults = Faults(cluster, seed)
    end = time.monotonic() + seconds
    for client in clients:
        client.start()
    try:
        time.sleep(seconds / 10)
        calm_errors = dict(findings.errors)
        while time.monotonic() < end:
            faults.inject(min(5, seconds / 3))
            time.sleep(faults.random.uniform(0, min(2, seconds / 20)))
        before = [workload.successes for workload in workloads]
        eventually(lambda: any(client.crash for client in clients) or
                   all(workload.successes > count for workload, count in zip(workloads, before)), 120,
                   "every workload makes progress after the faults")
    finally:
        for client in clients:
            client.stopping.set()
    for client in clients:
        client.join()
        if client.crash:
            raise client.crash
    print(f"     faults {dict(faults.counts)}; calls {dict(findings.outcomes)}; errors {dict(findings.errors)}")
    for client in clients[::CLIENTS_PER_NODE]:
        for workload in workloads:
            workload.audit(client)
        client.disconnect()
    return calm_errors


def linearizable(seconds, seed, consistency="linearizable", checks_timing=True):
    """Without `checks_timing`, a busy machine can pass: any call may fail, and failovers are not measured."""
    print(f"     seed {seed}", flush=True)
    findings = Findings()
    problems = []
    with LinkedCluster(NODES, settings={f"keyspace {PREFIX}": f"consistency {consistency}"}, shipped=True) as cluster:
        cluster.wait_in_sync()
        calm_errors = work_under_faults(cluster, findings, seconds, seed)
        print("     " + ", ".join(f"{len(found)} {kind}" for kind, found in findings.anomalies.items()), flush=True)
        if checks_timing:
            problems += [f"calls failed before any fault: {calm_errors}"] if calm_errors else []
            cluster.wait_connected()
            cluster.wait_in_sync()
            for fault, limit_s in FAILOVER_S_MAX.items():
                times = [failover_s(cluster, f"{PREFIX}{fault}:{trial}", fault) for trial in range(FAILOVER_TRIALS)]
                print(f"     served again after a {fault}: {', '.join(f'{each:.2f} s' for each in times)}", flush=True)
                problems += [f"a {fault} took more than {limit_s} s"] if max(times) > limit_s else []
    problems += [f"{kind}, such as {sorted(found)[:3]}" for kind, found in findings.anomalies.items() if found]
    assert not problems, "\n".join(problems)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=60, help="how long the clients work (default: 60)")
    parser.add_argument("--seed", type=int, default=1, help="of the faults and the calls (default: 1)")
    parser.add_argument("--consistency", choices=["linearizable", "eventual"], default="linearizable")
    options = parser.parse_args()
    try:
        linearizable(options.seconds, options.seed, options.consistency)
    except AssertionError as error:
        print(f"FAILED\n{error}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
