"""A node that was killed is well again as soon as its data is read and compared, not when a clock says so."""

import subprocess
import sys

from harness import Cluster, encode, replies, run_tests, wait_until

NEVER_MS = 3600000  # between rounds of exchange; in their hurry after a start, an eighth of it
KEYS = 2000
FILLED_KEYS = 30000
LARGE = 16 * 1000 * 1000


def wait_healthy(node, seconds):
    done = subprocess.run([node.binary, "cluster", "wait-healthy", "--timeout", str(seconds), f"{node.host}:{node.port}"],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_killed_nodes_wait_for_no_round_of_exchange():
    with Cluster(3, settings={"exchange-period-ms": NEVER_MS}) as cluster:
        first = cluster.nodes[0]
        assert set(replies(first, [encode("SET", f"k:{number}", "v") for number in range(KEYS)])) == {"OK"}
        with first.connect(60) as connection:
            assert connection.command("SET", "large", b"v" * LARGE) == "OK"
        wait_healthy(first, 60)
        for node in cluster.nodes:  # whichever of a pair begins its rounds
            node.kill()
            node.start()
            wait_healthy(node, 60)


def is_filled_or_being_so(info):
    return int(info["gramme_partitions_wanted"]) > 0 or int(info["gramme_partitions_met"]) > 0


def test_a_node_killed_while_it_is_filled_never_says_that_a_key_is_not_there():
    """In memory, so that it has nothing after each start; it is asked from the moment it answers."""
    with Cluster(3, settings={"storage": "memory"}) as cluster:
        first, last = cluster.nodes[0], cluster.nodes[-1]
        assert set(replies(first, [encode("SET", f"k:{number}", "v") for number in range(FILLED_KEYS)])) == {"OK"}
        wait_healthy(first, 60)
        some = [encode("GET", f"k:{number}") for number in range(0, FILLED_KEYS, 97)]
        for is_left_alone in (False, False, True):
            last.kill()
            last.start()
            cluster.wait_ready()
            wait_until(lambda: is_filled_or_being_so(last.info()), "it is being filled")
            assert set(replies(last, some)) == {b"v"}
            if is_left_alone:
                wait_healthy(last, 60)
        assert int(last.info()["gramme_partitions_met"]) > 0
        assert set(replies(last, [encode("GET", f"k:{number}") for number in range(FILLED_KEYS)])) == {b"v"}
        first.kill()
        assert set(replies(last, some)) == {b"v"}


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
