"""An edited line either takes effect, or stops the node with the command that changes the cluster."""

import os
import shlex
import sys

from harness import WAIT_SECONDS, Cluster, ReplyError, run_tests, wait_until
from support.members import address, gramme_cluster

ALONE = {"replicas": 1, "partitions": 16}


def restart(node):
    if node.is_running():
        assert node.stop() == 0
    starts = node.log_text().count("event=ready")
    node.start()
    wait_until(lambda: node.log_text().count("event=ready") > starts or not node.is_running(), "the node is ready")
    assert node.is_running(), node.log_text()[-1000:]


def refusal(node):
    """The line and the command that the node names when it refuses to start."""
    if node.is_running():
        assert node.stop() == 0
    node.start()
    assert node.process.wait(WAIT_SECONDS) == 3, node.log_text()[-1000:]
    fields = dict(word.split("=", 1) for word in shlex.split(node.log_text().splitlines()[-1]))
    assert fields["event"] == "edit-refused", fields
    return fields["line"], fields["command"]


def accepts(node, *login):
    with node.connect() as connection:
        try:
            return connection.command(*(("AUTH", *login) if login else ("PING",))) in ("OK", "PONG")
        except ReplyError:
            return False


def test_each_kind_of_edit_is_refused_with_its_command():
    lines = {**ALONE, "user bob": "on >first +get", "keyspace old:": "durability none", "conflict": "lww"}
    with Cluster(1, settings=lines) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "app", "on", ">x")
        node.ask("GRAMME.KEYSPACE", "SET", "other:", "durability", "interval")
        node.ask("CONFIG", "SET", "backup-max-age", "3h")
        stranger = "7" * 32
        for edit, line, command in (
                ({"requirepass": "long-and-new"}, "requirepass", "ACL SETUSER default resetpass '>PASSWORD'"),
                ({"user bob": "on >long-and-new +get"}, "user bob", "ACL SETUSER bob resetpass"),
                ({"user bob": "on >first +get +set"}, "user bob", "ACL SETUSER bob resetpass"),
                ({"user eve": "on >long-and-new"}, "user eve", "ACL SETUSER eve resetpass"),
                ({"user bob": None}, "user bob", "ACL DELUSER 'bob'"),
                ({"keyspace lock:": "consistency linearizable"}, "keyspace lock:", "GRAMME.KEYSPACE SET 'lock:' c"),
                ({"keyspace old:": "durability sync"}, "keyspace old:", "GRAMME.KEYSPACE SET 'old:' durability sync"),
                ({"keyspace old:": None}, "keyspace old:", "GRAMME.KEYSPACE DEL 'old:'"),
                ({"conflict": None}, "conflict", "GRAMME.KEYSPACE SET '' conflict siblings"),
                ({"maxmemory": "1mb"}, "maxmemory", "GRAMME.KEYSPACE SET '' maxmemory 1048576"),
                ({"backup-max-age": "1h"}, "backup-max-age", "CONFIG SET backup-max-age '3600'"),
                ({f"member {stranger}": "far 1 127.0.0.9:7001 127.0.0.9:17001"}, f"member {stranger}", "gramme init")):
            if node.is_running():
                assert node.stop() == 0
            cluster.write_config(node, edit)
            said = refusal(node)
            assert said[0] == line and said[1].startswith(command), (edit, said)
        cluster.write_config(node, {})
        node.rewrite_config(("zone-0 1", "zone-0 5"))
        assert refusal(node) == (f"member {node.id}", f"gramme cluster weight {node.id} 5")
        assert "long-and-new" not in node.log_text()

        cluster.write_config(node, {})
        restart(node)
        assert node.log_text().count("new=no clean=yes") == 1, "a refused start leaves the store as it was"


def test_an_edit_takes_effect_until_a_command_has_changed_its_kind():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        node.ask("GRAMME.KEYSPACE", "SET", "other:", "durability", "interval")
        cluster.write_config(node, {"requirepass": "new", "backup-max-age": "1h"})
        restart(node)
        assert accepts(node, "new") and not accepts(node)


def test_lines_that_commands_have_outdated_may_stay_or_go():
    with Cluster(1, settings={**ALONE, "user bob": "on >first +get", "keyspace old:": "durability none"}) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "bob", "resetpass", ">second")
        node.ask("GRAMME.KEYSPACE", "SET", "old:", "durability", "sync")
        restart(node)
        cluster.write_config(node, {"user bob": None, "keyspace old:": None})
        restart(node)
        assert accepts(node, "bob", "second") and not accepts(node, "bob", "first")


def test_the_named_command_makes_the_edit_acceptable():
    with Cluster(1, settings={**ALONE, "user bob": "on >first ~a* +get ratelimit:99"}, dynamodb=True) as cluster:
        node = cluster.nodes[0]
        node.ask("GRAMME.ACCESSKEY", "CREATE", "bob")
        node.ask("GRAMME.KEYSPACE", "SET", "other:", "durability", "interval")
        rules = "on >second ~b* &c +set"
        for edit in {"user bob": rules}, {"user bob": rules, "keyspace cache:": "write-quorum 1 maxmemory 1mb"}:
            with open(node.config, encoding="utf-8") as file:
                before = file.read()
            assert node.stop() == 0
            cluster.write_config(node, edit)
            command = refusal(node)[1].replace("RULES...", rules)
            with open(node.config, "w", encoding="utf-8") as file:
                file.write(before)
            restart(node)
            assert node.ask(*shlex.split(command)) == "OK"
            assert node.stop() == 0
            cluster.write_config(node, edit)
            restart(node)
        assert accepts(node, "bob", "second") and len(node.ask("GRAMME.ACCESSKEY", "LIST")) == 1


def test_without_a_record_the_lines_are_only_recorded():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "bob", "on", ">first")
        assert node.stop() == 0
        cluster.write_config(node, {"user bob": "on >second"})
        os.remove(f"{node.folder}/recorded-lines")
        restart(node)
        assert accepts(node, "bob", "first")
        cluster.write_config(node, {"user bob": "on >third"})
        assert refusal(node)[0] == "user bob"


def test_a_node_that_was_down_asks_the_others():
    with Cluster(3, settings={"partitions": 16}) as cluster:
        first, second, third = cluster.nodes
        assert third.stop() == 0
        first.ask("ACL", "SETUSER", "bob", "on", ">first")
        cluster.write_config(third, {"user bob": "on >second"})
        assert refusal(third)[0] == "user bob", "its own store knows of no command"
        cluster.write_config(third, {"user bob": "on >first"})
        restart(third)

        wait_until(lambda: third.info("all")["gramme_users_version"] == second.info("all")["gramme_users_version"],
                   "the node has the users")
        assert third.stop() == 0
        first.ask("ACL", "SETUSER", "bob", "resetpass", ">second")
        cluster.write_config(third, {"user bob": "on >second"})
        restart(third)


def test_the_order_of_rules_counts_where_it_changes_their_meaning():
    rules = "on >first ~a ~b +get +set -@dangerous +keys (~c +get) (~d +set) (~e +del)"
    with Cluster(1, settings={**ALONE, "user bob": rules, "user eve": "on +get"}) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "eve", "-get", "+set")
        for edit in ("-@dangerous +keys", "+keys -@dangerous"), ("+get) (~d +set)", "+set) (~d +get)"):
            cluster.write_config(node, {"user bob": rules.replace(*edit)})
            assert refusal(node)[0] == "user bob", edit
        reordered = rules.replace("~a ~b +get +set", "~b ~a +set +get")
        cluster.write_config(node, {"user bob": reordered, "user eve": "on +set"})
        restart(node)


def test_the_line_of_the_default_user_may_go_if_nothing_changes():
    with Cluster(1, settings={**ALONE, "user default": "on nopass ~* &* +@all -keys"}) as cluster:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "bob")
        cluster.write_config(node, {"user default": None})
        assert refusal(node)[1].startswith("ACL SETUSER default resetpass")
        cluster.write_config(node, {})
        restart(node)
        node.ask("ACL", "SETUSER", "default", "+@all")
        for line in "on nopass ~* &* +@all", None:
            cluster.write_config(node, {"user default": line})
            restart(node)


def test_keyspaces_are_edited_only_while_all_nodes_are_stopped():
    with Cluster(2, settings={"partitions": 16}) as cluster:
        first, second = cluster.nodes
        for node in cluster.nodes:
            cluster.write_config(node, {"keyspace cache:": "durability none"})
        assert refusal(first) == ("keyspace cache:", "GRAMME.KEYSPACE SET 'cache:' durability none")
        assert second.stop() == 0
        cluster.start()
        assert b"cache:" in first.ask("GRAMME.KEYSPACES")[2]


def test_a_node_without_data_does_not_start_open_against_its_password():
    def assert_refused(node):
        node.start()
        assert node.process.wait(WAIT_SECONDS) == 3 and "ACL SETUSER default" in node.log_text()

    password = {"requirepass": "long-and-new"}
    with Cluster(3, room=1, settings={"partitions": 16}, node_settings={2: {"storage": "memory"}}) as cluster:
        first, wiped, diskless = cluster.nodes
        first.ask("ACL", "SETUSER", "bob", "on", ">first")
        for node, storage in (wiped, "rocksdb"), (diskless, "memory"):
            assert node.stop() == 0
            node.replace_disk()
            cluster.write_config(node, {**password, "storage": storage})
            assert_refused(node)
            assert_refused(node)
        assert_refused(cluster.add_node([first], password))


def test_a_running_node_warns_of_an_edit_and_records_one_that_agrees():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        record = f"{node.folder}/recorded-lines"
        node.ask("CONFIG", "SET", "maxmemory", "1gb")
        before = os.stat(record).st_ino
        cluster.write_config(node, {"maxmemory": "2gb"})
        wait_until(lambda: "event=edit-needs-command" in node.log_text(), "the warning is logged")
        wait_until(lambda: "config-invalid" in gramme_cluster("status", "--json", address(node)), "it is a finding")
        node.ask("CONFIG", "SET", "maxmemory", "2gb")
        wait_until(lambda: os.stat(record).st_ino != before, "the line is recorded")
        node.ask("CONFIG", "SET", "maxmemory", "3gb")
        restart(node)
        assert node.ask("CONFIG", "GET", "maxmemory")[1] == str(3 << 30).encode()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
