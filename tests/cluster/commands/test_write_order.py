"""A plain SET races with a write that reads first. The replies and the final value must fit one of the two orders."""

import contextlib
import random
import sys

from harness import Cluster, encode, run_tests_on

ROUNDS = 180
SEED = 1


def race(cluster, name, prepare, commands, allowed):
    """`allowed` lists pairs of the last command's reply and the final value. The word KEY stands for the key."""
    rng = random.Random(SEED)
    with contextlib.ExitStack() as stack:
        setters, others = ([stack.enter_context(node.connect()) for node in cluster.nodes] for _ in range(2))
        for number in range(ROUNDS):
            key, setter, other = f"{name}:{number}", rng.choice(setters), rng.choice(others)
            for line in prepare:
                other.command(*line.replace("KEY", key).split())
            pipeline = b"".join(encode(*line.replace("KEY", key).split()) for line in commands)
            for connection, data in rng.sample([(setter, encode("SET", key, "100")), (other, pipeline)], 2):
                connection.send(data)
            assert setter.read_reply() == "OK"
            outcome = ([other.read_reply() for _ in commands][-1], other.command("GET", key))
            assert outcome in allowed, f"seed {SEED}, {key}: {outcome}"


def test_set_if_absent(cluster):
    race(cluster, "absent", [], ["SET KEY 1 NX"], [("OK", b"100"), (None, b"100")])


def test_watch(cluster):
    race(cluster, "watch", ["SET KEY 1", "WATCH KEY"], ["MULTI", "SET KEY 2", "SET other:KEY 2", "EXEC"],
         [(["OK", "OK"], b"100"), (None, b"100")])


def test_increment(cluster):
    race(cluster, "increment", ["SET KEY 1"], ["INCR KEY"], [(2, b"100"), (101, b"101")])


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3), globals()))
