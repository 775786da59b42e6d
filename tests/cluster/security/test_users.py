"""Users are the whole cluster's, on real processes: who is taken away anywhere is gone everywhere, also from nodes that
were away then; without a majority nothing changes."""

import contextlib
import sys
import time

from harness import WAIT_SECONDS, Cluster, ReplyError, run_tests, wait_until
from support.members import grow, shrink

SETTINGS = {"shards": 2, "partitions": 16}
CONNECTIONS = 4  # so that some are at each shard


def command(node, *words):
    with node.connect() as connection:
        return connection.command(*words)


def refusal(node, *words):
    """The error, or None."""
    try:
        command(node, *words)
    except ReplyError as error:
        return str(error)
    return None


def login(node, name, password="secret"):
    connection = node.connect()
    try:
        connection.command("AUTH", name, password)
    except ReplyError:
        connection.close()
        raise
    return connection


def opens(node, name, password="secret"):
    """False when the node says so; while nobody listens there it is asked again."""
    while True:
        assert node.is_running()
        with contextlib.suppress(OSError):
            try:
                login(node, name, password).close()
                return True
            except ReplyError as error:
                if not str(error).startswith("LOADING"):
                    assert str(error).startswith("WRONGPASS"), error
                    return False
        time.sleep(0.01)


def make(node, name):
    assert command(node, "ACL", "SETUSER", name, "on", ">secret", "~*", "+@all") == "OK"


def test_who_is_off_at_one_node_leaves_the_others():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        make(first, "ann")
        guests = [login(node, "ann") for node in (second, third) for _ in range(CONNECTIONS)]
        for guest in guests:
            assert guest.command("SET", "k", "v") == "OK"
        assert command(first, "ACL", "SETUSER", "ann", "off") == "OK"
        assert not opens(third, "ann")
        for guest in guests:
            assert guest.closed_within(WAIT_SECONDS), "a session of a user who is off lives on"
            guest.close()
        assert {node.info("cluster")["gramme_users_version"] for node in cluster.nodes} == {"2"}


def test_a_node_that_was_down_refuses_who_was_taken_away():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        make(second, "ann")
        make(second, "bob")
        third.kill()
        assert command(first, "ACL", "DELUSER", "ann") == 1
        third.start()
        assert not opens(third, "ann"), "a node that was down let in who was taken away meanwhile"
        assert opens(third, "bob")
        assert third.info("cluster")["gramme_users_confirmed"] == "1"


def test_without_a_majority_nothing_changes():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        make(first, "ann")
        cluster.kill(second, third)
        wait_until(lambda: (refusal(first, "ACL", "SETUSER", "ann", "off") or "").startswith("NOQUORUM"),
                   "a change is refused for certain")
        assert opens(first, "ann")
        for node in (second, third):
            node.start()
        cluster.wait_ready()
        assert all(opens(node, "ann") for node in cluster.nodes)
        assert command(third, "ACL", "SETUSER", "ann", "off") == "OK"
        assert not any(opens(node, "ann") for node in cluster.nodes)


def test_users_survive_the_end_of_all_nodes():
    with Cluster(3, settings={**SETTINGS, "user": "cid on >first ~* +@all"}) as cluster:
        assert all(opens(node, "cid", "first") for node in cluster.nodes)
        make(cluster.nodes[0], "ann")
        assert command(cluster.nodes[1], "ACL", "DELUSER", "cid") == 1
        assert command(cluster.nodes[1], "ACL", "SETUSER", "bob", "on", ">other", "~*", "+@all") == "OK"
        assert command(cluster.nodes[2], "ACL", "DELUSER", "bob") == 1
        for node in cluster.nodes:
            node.kill()
        cluster.start()
        for node in cluster.nodes:
            assert opens(node, "ann") and not opens(node, "ann", "other") and not opens(node, "bob", "other")
            assert not opens(node, "cid", "first"), "what the configuration says counts again"
            assert "users-of-configuration-unused" in node.log_text()


def test_who_alone_starts_lets_clients_in_after_a_while_and_says_so():
    with Cluster(3, settings=SETTINGS) as cluster:
        make(cluster.nodes[0], "ann")
        for node in cluster.nodes:
            node.kill()
        alone = cluster.nodes[1]
        alone.start()
        wait_until(lambda: "users-unconfirmed" in alone.log_text(), "it lets them in")
        assert opens(alone, "ann")
        assert alone.info("cluster")["gramme_users_confirmed"] == "0"
        cluster.nodes[0].start()
        wait_until(lambda: alone.info("cluster")["gramme_users_confirmed"] == "1", "it heard a majority")


def test_members_come_and_go_and_users_stay():
    with Cluster(3, room=1, settings={**SETTINGS, "storage": "memory"}) as cluster:
        make(cluster.nodes[0], "ann")
        fourth = grow(cluster, cluster.nodes[:], 1, {"storage": "memory"})[0]
        assert opens(fourth, "ann")
        stay = shrink(cluster.nodes, [cluster.nodes[0]])
        assert command(fourth, "ACL", "DELUSER", "ann") == 1
        assert not any(opens(node, "ann") for node in stay)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
