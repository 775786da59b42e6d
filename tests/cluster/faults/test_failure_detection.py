"""Verdicts on members that die, stop and come back, as every node tells them."""

import sys

from harness import SHIPPED, Cluster, run_tests, wait_until


def verdicts(node):
    """State of each member by its address's port, and its incarnation."""
    found = {}
    for name, text in node.info("members").items():
        if name.startswith("member"):
            fields = dict(field.split("=", 1) for field in text.strip().split(","))
            found[int(fields["address"].rsplit(":", 1)[1])] = (fields["state"], int(fields["incarnation"]))
    return found


def all_say(observers, subject, state):
    return all(verdicts(node)[subject.port][0] == state for node in observers)


def test_a_killed_node_is_dead_and_comes_back():
    with Cluster(3, settings={"shards": 2, "redis-mode": "cluster"}) as cluster:
        first, second, third = cluster.nodes
        wait_until(lambda: verdicts(first)[third.port][1] > 0, "the incarnation is known")
        incarnation = verdicts(first)[third.port][1]
        third.kill()
        wait_until(lambda: all_say([first, second], third, "dead"), "dead")
        wait_until(lambda: any(line.startswith(third.id) and "fail" in line.split()[2].split(",")
                               for line in first.ask("CLUSTER", "NODES").decode().splitlines()), "flagged as failed")
        assert all_say([first], second, "alive") and all_say([second], first, "alive")
        third.start()
        wait_until(lambda: all_say(cluster.nodes, third, "alive"), "alive again")
        wait_until(lambda: verdicts(first)[third.port][1] > incarnation, "a greater incarnation")


def test_a_stopped_node_is_dead_and_blames_nobody_when_it_goes_on():
    with Cluster(3, timeouts=SHIPPED) as cluster:
        first, second, third = cluster.nodes
        third.pause()
        wait_until(lambda: all_say([first, second], third, "dead"), "dead")
        wait_until(lambda: all("silent for too long" in node.log_text() for node in (first, second)), "links close")
        third.resume()
        wait_until(lambda: all(all_say(cluster.nodes, node, "alive") for node in cluster.nodes), "alive again")
        cluster.wait_connected()
        assert "member-dead" not in third.log_text() and "member-suspect" not in third.log_text()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
