"""A node without data admits nobody by its configuration until it has learned the cluster's users.
tests/unit/sim/test_users.c has the rules for what counts as learning, and waits out the timeouts."""

import contextlib
import os
import sys

from harness import WAIT_SECONDS, Cluster, ReplyError, run_tests, wait_until
from operations.test_listeners import ask as ask_as_operator
from security.test_tls import TlsResp
from storage.test_replaced_disks import get
from support.certificates import Authority
from support.dynamodb_client import ApiError, Client
from support.members import Refused, address, gramme_cluster, grow

UNKNOWN = "has not yet learned the cluster's users"
SETTINGS = {"shards": 2}


def reply_on(connection, *words):
    try:
        return connection.command(*words)
    except ReplyError as error:
        return str(error)


def reply_of(node, *words):
    """The first reply of a node that has opened its database."""
    def ask():
        with contextlib.suppress(OSError), node.connect() as connection:
            reply = reply_on(connection, *words)
            return "loading the dataset" not in str(reply) and [reply]
        return None
    return wait_until(ask, "the node answers")[0]


def is_refusal(reply):
    return str(reply).startswith("LOADING") and UNKNOWN in reply


def restart_without_data(node):
    node.replace_disk()
    node.start()


def test_no_port_falls_back_on_the_configuration():
    with Cluster(3, start=False, settings=SETTINGS, dynamodb=True) as cluster:
        first, second, wiped = cluster.nodes
        authority = Authority(cluster.folder)
        cluster.settings["user"] = "ann on >old ~* +@all"
        operator = os.path.join(cluster.folder, "operator.sock")
        for node in first, second:
            cluster.write_config(node, {})
        cluster.write_config(wiped, {**authority.settings(authority.sign("server")), "tls-clients": "optional",
                                     "tls-peers": "no", "tls-auth-clients": "optional", "tls-auth-clients-user": "uri",
                                     "unix-socket": operator})
        cluster.start_new()
        first.ask("ACL", "SETUSER", "ann", "resetpass", ">new")
        first.ask("ACL", "SETUSER", "default", "resetpass", ">new")
        for node in cluster.nodes:
            node.kill()
        restart_without_data(wiped)

        for words in ("AUTH", "ann", "old"), ("HELLO", "3", "AUTH", "ann", "old"), ("PING",), ("INFO",), ("GET", "k"):
            assert is_refusal(reply_of(wiped, *words)), words
        try:
            raise AssertionError(Client(wiped).ListTables())
        except ApiError as error:
            assert error.status == 503 and UNKNOWN in error.message, error
        status, text = get(wiped, "/metrics")
        assert status == 503 and UNKNOWN in text, text
        assert (get(wiped, "/health/live")[0], get(wiped, "/health/serving")[0]) == (200, 503)
        assert ask_as_operator(operator, "PING") == "+PONG"

        as_ann = authority.context(authority.sign("ann", names="URI:gramme:user/ann"))
        with wiped.connect() as early, TlsResp(wiped, as_ann) as certified:
            assert is_refusal(reply_on(early, "PING")) and is_refusal(reply_on(certified, "PING"))
            first.start()
            second.start()
            wait_until(lambda: not is_refusal(reply_on(early, "PING")), "the node has learned the users")
            assert reply_on(early, "PING").startswith("NOAUTH")
            assert reply_on(early, "AUTH", "ann", "old").startswith("WRONGPASS")
            assert reply_on(early, "AUTH", "ann", "new") == "OK"
            assert certified.closed_within(WAIT_SECONDS)
        with TlsResp(wiped, as_ann) as certified:
            wait_until(lambda: reply_on(certified, "ACL", "WHOAMI") == b"ann", "the certificate names its user again")


def test_a_new_cluster_starts_node_by_node():
    with Cluster(3, start=False, settings={"shards": 2, "storage": "memory"}) as cluster:
        first, second, third = cluster.nodes
        for node in first, second:
            node.start()
            assert reply_of(node, "PING") == "PONG"
            assert is_refusal(reply_of(node, "SET", "k", "v"))
        with first.connect() as early:
            assert address(third).encode() in early.command("GRAMME.MEMBERS")
            third.start()
            cluster.wait_ready()
            assert early.command("SET", "k", "v") == "OK"


def test_the_operator_removes_lost_members_from_a_wiped_survivor():
    with Cluster(3, start=False, settings=SETTINGS) as cluster:
        survivor = cluster.nodes[0]
        operator = os.path.join(cluster.folder, "operator.sock")
        cluster.write_config(survivor, {"unix-socket": operator})
        cluster.start_new()
        for node in cluster.nodes:
            node.kill()
        restart_without_data(survivor)
        assert is_refusal(reply_of(survivor, "PING"))

        def is_removed():
            with contextlib.suppress(Refused):  # until the failure detector has given up on the members
                return gramme_cluster(*gramme_cluster("remove-lost", operator).splitlines()[-1].split()[2:]) or True
            return False
        wait_until(is_removed, "the lost members are removed")
        assert survivor.ask("SET", "k", "v") == "OK"


def test_a_wiped_founder_is_not_a_single_node():
    """Its configuration names no other member."""
    with Cluster(1, room=2, settings={**SETTINGS, "user": "ann on >old ~* +@all"}) as cluster:
        founder = cluster.nodes[0]
        grow(cluster, [founder], 2, {})
        founder.ask("ACL", "SETUSER", "ann", "resetpass", ">new")
        founder.kill()
        restart_without_data(founder)
        reply = wait_until(lambda: not is_refusal(found := reply_of(founder, "AUTH", "ann", "old")) and found,
                           "the founder has learned the users")
        assert reply.startswith("WRONGPASS"), reply


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
