"""A node takes from its cluster what its own configuration leaves out."""

import os
import subprocess
import sys
import tempfile

from harness import WAIT_SECONDS, Cluster, Resp, run_tests, wait_until
from operations.test_edited_files import accepts, refusal, restart
from support.members import address, gramme_cluster, grow
from upgrade.test_old_data import SETTINGS, stopped_cluster

MOVED_PORT_OFFSET = 2000  # the DynamoDB port of these nodes is unused
SHARED = {"redis-mode": "single", "ordering": "strict", "dynamodb-tables-grow": "no", "sentinel-names": "a,b",
          "notify-keyspace-events": "xE", "moved-port-offset": MOVED_PORT_OFFSET}


def setting(node, name):
    return node.ask("CONFIG", "GET", name)[1].decode()


def test_a_joining_node_takes_settings_keyspaces_and_users():
    tables = {"write-quorum": 1, "keyspace lock:": "consistency linearizable", "user bob": "on >first ~* +@all"}
    for storage in "rocksdb", "memory":
        with Cluster(1, room=1, settings={"storage": storage},
                     node_settings={0: {**SHARED, **tables, "partitions": 16}}) as cluster:
            founder = cluster.nodes[0]
            keyspaces = founder.ask("GRAMME.KEYSPACES", "WITHDEFAULTS")[1:]
            (new,) = grow(cluster, [founder], 1, {"ordering": "per-key"})
            for _ in range(2):
                assert {name: setting(new, name) for name in SHARED} == \
                    {**{name: str(value) for name, value in SHARED.items()}, "ordering": "per-key"}
                assert new.ask("GRAMME.KEYSPACES", "WITHDEFAULTS")[1:] == keyspaces
                assert accepts(new, "bob", "first")
                with Resp(new.port + MOVED_PORT_OFFSET) as connection:
                    assert b"myself" in connection.command("CLUSTER", "NODES")
                wait_until(lambda: founder.ask("GRAMME.KEYSPACES")[0] > 0 and
                           founder.info()["gramme_users_version"] != "0", "the cluster has stored both tables")
                restart(new)
            assert "restart-needed" not in new.log_text()
            if storage == "rocksdb":
                founder.rewrite_config((">first", ">second"))
                assert refusal(founder)[0] == "user bob", "or the new node would keep the old password"


def test_a_new_node_takes_the_password_but_may_not_contradict_it():
    with Cluster(1, start=False, room=1) as cluster, tempfile.TemporaryDirectory() as folder:
        member = cluster.nodes[0]
        member.environment = {"GRAMME_REQUIREPASS": "ours"}
        member.start()
        wait_until(lambda: "event=ready" in member.log_text(), "the member is ready")
        new = cluster.add_node([member])

        done = subprocess.run([new.binary, "init", f"{new.host}:{new.port}", "--join", member.config, "--folder",
                               f"{folder}/new"], capture_output=True, text=True, timeout=WAIT_SECONDS, check=False,
                              env={**os.environ, "GRAMME_REQUIREPASS": "another"})
        assert done.returncode == 3 and "different password" in done.stderr, done.stderr

        new.environment = {"GRAMME_REQUIREPASS": "another"}
        new.start()
        assert new.process.wait(WAIT_SECONDS) == 3 and "different password" in new.log_text()

        new.environment = {}
        new.start()
        wait_until(lambda: "not a member yet" in new.log_text(), "the node waits to be admitted")
        with member.connect() as connection:
            connection.command("AUTH", "ours")
            connection.command("GRAMME.MEMBERS", "CHANGE", "JOIN", new.id, new.zone, 1, f"{new.host}:{new.port}",
                               f"{new.host}:{new.peer_port}")
        wait_until(lambda: "event=ready" in new.log_text(), "the node has joined")
        assert accepts(new, "ours") and not accepts(new)


def modes(node):
    return setting(node, "redis-mode"), setting(node, "dynamodb-tables-grow")


def test_a_new_cluster_has_the_defaults_of_init():
    with Cluster(1, start=False, settings={"partitions": 16}) as cluster:
        node = cluster.nodes[0]
        os.makedirs(f"{node.folder}/db")  # as a place to mount a disk at
        cluster.start()
        assert modes(node) == ("standalone", "yes")
        restart(node)
        assert modes(node) == ("standalone", "yes")


def test_a_cluster_of_0_6_0_keeps_its_defaults():
    with stopped_cluster("0.6.0-mset.tar.xz", SETTINGS) as cluster:
        cluster.start()
        restarted, wiped, damaged, edited = cluster.nodes
        restart(restarted)

        assert wiped.stop() == 0
        wiped.replace_disk()
        restart(wiped)

        with open(f"{damaged.folder}/inherited-settings", "r+b") as file:
            file.truncate(os.path.getsize(file.name) - 1)
        restart(damaged)
        assert all(modes(node) == ("cluster", "no") for node in cluster.nodes)

        edited.rewrite_config(("node-id", "redis-mode standalone\nnode-id"))
        restart(edited)
        assert modes(edited) == ("standalone", "no")
        wait_until(lambda: "settings-differ" in gramme_cluster("status", "--json", address(edited)), "it is reported")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
