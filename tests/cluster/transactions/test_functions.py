"""Function libraries as state of the cluster: through any node, under faults, across regions and in backups."""

import subprocess
import sys

from backup.test_backup import Folder
from backup.test_collected_backups import collect, kinds, restore, run
from harness import Cluster, encode, replies, run_tests, wait_until
from storage.test_replaced_disks import wipe
from support.members import grow, shrink
from support.regions import RegionCluster

SETTINGS = {"shards": 2, "partitions": 16, "deadline-ms": 10000, "busy-reply-threshold": 0}


def library(name, body, top=""):
    return f"#!lua name={name}\n{top}\nserver.register_function('{name}', function(keys, args) {body} end)"


def load(node, name, body, top=""):
    assert run(node, [["FUNCTION", "LOAD", "REPLACE", library(name, body, top)]]) == [name.encode()]


def reply(node, *words):
    return replies(node, [encode(*words)], 60)[0]


def results(nodes, name):
    """Of calls through each node, at many coordinators."""
    return {str(found) for node in nodes
            for found in replies(node, [encode("FCALL", name, 1, key) for key in range(12)], 60)}


def expect(nodes, name, result):
    wait_until(lambda: results(nodes, name) == {str(result)}, f"{name} returns {result} everywhere")


def test_libraries_survive_faults_and_membership_changes():
    with Cluster(3, room=1, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        for version in range(6):
            load(cluster.nodes[version % 3], "f", f"return {version}")
            assert {found for found in results(cluster.nodes, "f")
                    if not found.startswith(("BUSY", "NOQUORUM", "NOREPLICAS"))} == {str(version)}
        third.kill()
        load(first, "f", "return 10")
        second.kill()
        wait_until(lambda: first.info()["gramme_members_reachable"] == "1", "the first node is alone")
        assert str(reply(first, "FUNCTION", "FLUSH")).startswith("NOQUORUM")
        first.kill()
        cluster.start()
        expect(cluster.nodes, "f", 10)
        fourth = grow(cluster, cluster.nodes[:], 1, SETTINGS)[0]
        assert len(reply(fourth, "FUNCTION", "LIST")) == 1
        shrink(cluster.nodes, [first])
        second.kill()
        load(fourth, "f", "return 11")
        expect([third, fourth], "f", 11)


def change_library_and_users(cluster, version):
    node = cluster.nodes[version % 3]
    wait_until(lambda: reply(node, "FUNCTION", "LOAD", "REPLACE", library("f", f"return {version}")) == b"f",
               "the library is replaced")
    wait_until(lambda: reply(node, "ACL", "SETUSER", f"user{version}") == "OK", "a user is added")
    expect(cluster.nodes, "f", version)
    assert len(reply(node, "ACL", "USERS")) == 1 + version


def test_libraries_and_users_can_change_after_a_majority_lost_their_disks():
    with Cluster(3, settings=SETTINGS) as cluster:
        change_library_and_users(cluster, 1)
        for node in cluster.nodes[1:]:
            wipe(node)
        for node in cluster.nodes[1:]:
            node.start()
        cluster.wait_ready()
        change_library_and_users(cluster, 2)


def has_copied_tables(operator):
    """Asks through the Unix socket, because one other member is too few for the node to admit clients."""
    done = subprocess.run(["redis-cli", "-s", operator], input="ACL USERS\nFUNCTION LIST\n", capture_output=True,
                          text=True, timeout=90, check=False)
    return "user1" in done.stdout and "library_name" in done.stdout


def test_libraries_and_users_can_change_after_every_disk_was_replaced():
    """One node is down at all times, so no new disk gets to vote before the last old one is gone."""
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        change_library_and_users(cluster, 1)
        wipe(first)
        wipe(second)
        operator = f"{cluster.folder}/operator.sock"
        first.environment["GRAMME_UNIX_SOCKET"] = operator
        first.start()
        wait_until(lambda: has_copied_tables(operator), "the first node has copied the tables")
        wipe(third)
        second.start()
        third.start()
        cluster.wait_ready()
        change_library_and_users(cluster, 2)


def test_a_running_function_is_shown_replaced_and_killed():
    with Cluster(3, settings=SETTINGS) as cluster, cluster.nodes[0].connect(60) as caller:
        node = cluster.nodes[1]
        load(node, "f", "server.call('set', keys[1], 1) while true do end")
        caller.send(encode("FCALL", "f", 1, "k", "secret"))
        wait_until(lambda: (reply(node, "FUNCTION", "STATS")[1] or [])[3:4] == [b"fcall f 1 k secret".split()],
                   "FUNCTION STATS shows the call")
        run(node, [["ACL", "SETUSER", "guest", "on", "nopass", "+@all", "~own"]])
        assert "secret" not in str(replies(node, [encode("AUTH", "guest", "x"), encode("FUNCTION", "STATS")]))
        assert "NOPERM" in str(replies(node, [encode("AUTH", "guest", "x"), encode("FUNCTION", "FLUSH")]))
        load(node, "f", "return server.call('exists', 'k')")
        assert str(reply(node, "SCRIPT", "KILL")).startswith("NOTBUSY")
        wait_until(lambda: reply(node, "FUNCTION", "KILL") == "OK", "the function is killed")
        assert "killed by user" in str(caller.read_reply(errors_raise=False))
        expect([node], "f", 0)
        assert "can't access" in str(replies(node, [encode("AUTH", "guest", "x"), encode("FCALL", "f", 1, "own")])[1])


def test_a_restarted_call_leaves_no_half_built_variable():
    """A call with one key starts again as a transaction when it needs a second key."""
    with Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster:
        node = cluster.nodes[0]
        load(node, "f", "if not cache then cache = {} cache[1] = server.call('exists', 'other') end return #cache",
             "local cache")
        assert results([node], "f") == {"1"}
        assert reply(node, "EVAL", "local t = os.clock() while os.clock() == t do end return server == redis", 0) == 1
        assert reply(node, "EVAL", "return {next(os), (next(os, next(os)))}", 0) == [b"clock"], "os has nothing else"


def test_limits_and_backups_of_a_full_table():
    alone, padding = {**SETTINGS, "replicas": 1}, "--" + "x" * 1_000_000
    with Folder() as folder, Cluster(1, settings=alone) as old, Cluster(3, settings=SETTINGS) as new:
        for name in "abcd":
            load(old.nodes[0], name, "return 1", padding)
        for top, error in ((padding, "limit of 4 MiB"), (padding * 2, "longer than 1 MiB"),
                           ("local s = ('x'):rep(2e7)", "at most 16 MiB")):
            assert error in str(reply(old.nodes[0], "FUNCTION", "LOAD", library("e", "", top))), error
        endless = str(replies(old.nodes[0], [encode("FUNCTION", "LOAD", library("e", "", "while true do end"))] * 20))
        assert "timeout" in endless and "BUSY" in endless, endless
        collect(old, folder)
        load(new.nodes[0], "a", "return 2")
        assert kinds(restore(new, folder, code=1)["missing"]) == {"libraries"}
        expect(new.nodes, "d", 1)
        expect(new.nodes, "a", 2)
        restore(new, folder, "--settings")
        expect(new.nodes, "a", 1)


def test_a_separated_region_keeps_its_libraries_and_catches_up():
    with RegionCluster({"east": 2, "west": 1}, replicas=1, settings={"deadline-ms": 10000}) as cluster:
        east, west = cluster.regions["east"], cluster.regions["west"]
        load(west[0], "f", "return 1")
        expect(cluster.nodes, "f", 1)
        cluster.separate()
        load(east[0], "f", "return 2")
        expect(west, "f", 1)
        cluster.heal()
        expect(cluster.nodes, "f", 2)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
