"""All nodes are killed at once, again and again, while they write and flush: what was acknowledged is there after."""

import random
import threading

from harness import Cluster, encode, eventually, pipelined, replies

KEYS = 20_000
VALUE_BYTES = 1000
WRITES_A_ROUND = 10_000  # at most; a volume of the journal holds some 7,000 under this limit of memory
SETTINGS = {"memory-limit": "256mb", "object-buffer": "16mb", "deadline-ms": 20000}


def key(number):
    return f"key:{number % KEYS}"


def value(number):
    return b"%0*d" % (VALUE_BYTES, number)


def write_until_killed(cluster, first, count):
    """The numbers of the writes that were acknowledged: `count` at least, with more under way when the nodes die."""
    acknowledged = []
    enough = threading.Event()

    def note(at, reply):
        if reply == "OK":
            acknowledged.append(first + at)
        if at >= count:
            enough.set()

    requests = [encode("SET", key(number), value(number)) for number in range(first, first + count + KEYS // 10)]
    writer = threading.Thread(target=pipelined, args=(random.choice(cluster.nodes), requests, note))
    writer.start()
    assert enough.wait(120), f"{len(acknowledged)} of {count} writes were acknowledged"
    for node in cluster.nodes:
        node.process.kill()
    for node in cluster.nodes:
        node.process.wait()
    writer.join()
    return acknowledged


def check(node, numbers):
    """Each key has that write, or a later one of its own."""
    found = replies(node, [encode("GET", key(number)) for number in numbers], 120)
    lost = [number for number, reply in zip(numbers, found)
            if not isinstance(reply, bytes) or int(reply) < number or (int(reply) - number) % KEYS != 0]
    assert not lost, f"{len(lost)} acknowledged writes are not there, such as {lost[:5]}"


def all_killed(rounds, seed):
    random.seed(seed)
    latest = {}
    first = total = 0
    with Cluster(3, settings=SETTINGS) as cluster:
        for done in range(1, rounds + 1):
            count = random.randrange(1, WRITES_A_ROUND)
            acknowledged = write_until_killed(cluster, first, count)
            first += count + KEYS // 10
            total += len(acknowledged)
            latest.update((key(number), number) for number in acknowledged)
            for node in cluster.nodes:
                node.start()
            eventually(lambda: all(node.is_ready() for node in cluster.nodes), 120, "all are back")
            check(random.choice(cluster.nodes), acknowledged)
            if done % 10 == 0:
                print(f"     {done} of {rounds} times killed, {total} writes acknowledged", flush=True)
        check(cluster.nodes[0], list(latest.values()))
    assert total > rounds, "hardly anything was acknowledged"
