"""Who causes a node's load, over both APIs and several shards, and who may see those names."""

import json
import re
import socket
import sys
import threading

from harness import WAIT_SECONDS, Cluster, run_tests_on, wait_until
from monitoring.test_http_port import ask, login, state
from security.test_acl_rules import pipeline
from support.dynamodb_client import Client, index, item, values

SETTINGS = {"replicas": 1, "storage": "memory", "shards": 2, "partitions": 16, "debug-commands": "yes-i-know"}


def listed(node, connection):
    lines = [dict(field.split("=", 1) for field in line.split())
             for line in node.ask("CLIENT", "LIST").decode().splitlines()]
    assert len({line["id"] for line in lines}) == len(lines) and len({tuple(line) for line in lines}) == 1, lines
    found, = (line for line in lines if line["addr"] == "%s:%d" % connection.getsockname())
    return found


def test_connections_of_both_apis_are_listed_and_killed(cluster):
    node = cluster.nodes[0]
    with socket.create_connection((node.host, node.port), WAIT_SECONDS) as redis:
        redis.sendall(b"PING\r\nGET none\r\n")
        assert redis.makefile("rb").read(12) == b"+PONG\r\n$-1\r\n"
        line = listed(node, redis)
        assert [line[name] for name in ("api", "tot-cmds", "tot-net-in", "tot-net-out")] == ["redis", "2", "16", "12"]
    for option in "id", "addr", "laddr":
        client = Client(node)
        client.error_of("Made up=1")
        assert listed(node, client.connection.sock)["cmd"] == "NULL"
        client.ListTables()
        line = listed(node, client.connection.sock)
        assert [line[name] for name in ("api", "tot-cmds", "cmd")] == ["dynamodb", "2", "dynamodb|listtables"], line
        assert all(int(line[name]) > 0 for name in ("tot-net-in", "tot-net-out", "tot-work-us")), line
        assert node.ask("CLIENT", "KILL", option, line[option]) == 1
        assert client.connection.sock.recv(1) == b""


def test_names_need_their_rights(cluster):
    node = cluster.nodes[0]
    for user, rules in (("plain", "+info"), ("watcher", "+info +slowlog +hotkeys +gramme.load %R~dynamodb:*"),
                        ("shop", "+@all ~dynamodb:orders")):
        node.ask("ACL", "SETUSER", user, "on", "nopass", *rules.split())
    client = Client(node)
    client.create("orders", ["id"], {"id": "S", "g": "N"}, 1, GlobalSecondaryIndexes=[index("by-g", "g")])
    client.create("wages", ["id"], {"id": "S"}, 1)
    node.ask("HOTKEYS", "RESET")
    orders = {b'dynamodb:orders {"id":{"S":"a"}}', b'dynamodb:orders/by-g {"g":{"N":"7"}}'}
    wages = {b'dynamodb:wages {"id":{"S":"b"}}', b'dynamodb:wages {"id":{"S":"c"}}'}

    def under_load(what, holds):
        """Counts fade, so a slow machine needs the load again."""
        def attempt():
            client.PutItem(TableName="orders", Item=item(id="a", other="x"))
            client.Query(TableName="orders", IndexName="by-g", KeyConditionExpression="g = :g",
                         ExpressionAttributeValues=values(g=7))
            client.GetItem(TableName="wages", Key=item(id="b"))
            client.ExecuteStatement(Statement="SELECT * FROM wages WHERE id = 'c'")
            node.ask("HGETALL", "famous\n")
            return holds()
        wait_until(attempt, what)

    def names_for(user):
        with node.connect() as connection:
            connection.command("AUTH", user, "any")
            return ({entry[1] for entry in connection.command("HOTKEYS", "GET")},
                    set(re.findall(r"table=(\w+)", str(connection.command("GRAMME.LOAD")))))

    under_load("all is shown", lambda: names_for("default") == ({b"famous\n", *orders, *wages}, {"orders", "wages"}))
    under_load("one table is shown", lambda: names_for("shop") == (orders, {"orders"}))
    under_load("no item is shown", lambda: names_for("watcher") == (set(), {"orders", "wages"}))
    under_load("the page has keys", lambda: "famous\\x0a" in [row["name"] for row in state(node)["load"]["keys"]])
    assert set(state(node, login("watcher", "any"))["load"]) == {"users", "clients", "connections", "tables"}
    assert set(state(node, login("plain", "any"))["load"]) == {"tables"}
    for series in ('user_load_cores{user="default"}', "heaviest_client_load_cores", "hottest_key_qps",
                   'dynamodb_work_seconds_total{table="wages",operation="GetItem"}'):
        under_load(series, lambda: re.search(f"\ngramme_{series} [0.]*[1-9]", ask(node, "/metrics").body))
    assert "user=" not in ask(node, "/metrics", login("plain", "any")).body


def test_the_finding_names_the_heaviest_client(cluster):
    node = cluster.nodes[0]
    done = threading.Event()

    def keep_busy():
        with node.connect() as connection:
            connection.command("CLIENT", "SETNAME", "culprit")
            while not done.is_set():
                pipeline(connection, [("DEBUG", "SLEEP", "0.005"), ("INCR", "n")] * 10)

    def text_in(members):
        return "".join(finding["text"] for finding in members["findings"] if finding["name"] == "overloaded")

    threads = [threading.Thread(target=keep_busy) for _ in range(20)]
    try:
        for thread in threads:
            thread.start()
        wait_until(lambda: "user=default name=culprit" in text_in(json.loads(node.ask("GRAMME.MEMBERS"))), "a name")
        assert "culprit" not in wait_until(lambda: text_in(state(node)["cluster"]), "the page has the finding")
    finally:
        done.set()
        for thread in threads:
            thread.join()


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(1, dynamodb=True, settings=SETTINGS), globals()))
