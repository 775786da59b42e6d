#!/usr/bin/python3
"""The users of security.md, created by the page's own commands, can do what their applications do, and no more."""

import os
import sys

import boto3
import redis

from servers import MOVED_OFFSET, harness
from test_clients import INSTALLED, install_npm_clients
from test_secure import HERE, program

from support.dynamodb_client import Client, item  # in tests/cluster
from support.manual import user_command

DANGEROUS = ("FLUSHALL", "FLUSHDB", "CONFIG GET *", "ACL SETUSER other", "CLIENT KILL ID 1", "CLIENT PAUSE 1",
             "MONITOR", "FUNCTION LOAD code", "GRAMME.SNAPSHOT PEEK", "PUBLISH other message")


def create_user(node, name, *more):
    node.ask(*user_command("security.md", name), *more)
    node.ask("ACL", "LOG", "RESET")


def assert_nothing_was_denied(node):
    """Some libraries ignore a refusal while they connect."""
    assert node.ask("ACL", "LOG") == []


def assert_denied(node, name, commands):
    with node.connect() as connection:
        connection.command("AUTH", name, "PASSWORD")
        for command in commands:
            connection.send(harness.encode(*command.split()))
            assert str(connection.read_reply(errors_raise=False)).startswith("NOPERM"), command


def test_the_application(cluster):
    node = cluster.nodes[0]
    create_user(node, "shop")
    login = {"username": "shop", "password": "PASSWORD"}
    with redis.Redis(port=node.port, db=1, client_name="shop", health_check_interval=1, **login) as client:
        assert client.ping() and client.info()["loading"] == 0 and client.role()[0] == b"master" and client.time()
        assert client.execute_command("HELLO", 2) and client.execute_command("CLIENT", "SETINFO", "LIB-NAME", "shop")
        assert client.transaction(lambda pipe: (pipe.multi(), pipe.set("cart:1", "tea")), "cart:1") == [True]
        assert client.register_script("return redis.call('GET', KEYS[1])")(["cart:1"]) == b"tea"
        assert client.get("price:tea") is None and list(client.scan_iter()) == [b"cart:1"]
        with client.lock("cart:lock", timeout=60), client.pubsub() as listener:
            listener.subscribe("orders")
            assert listener.get_message(timeout=harness.WAIT_SECONDS)["type"] == "subscribe"
            assert client.publish("orders", "new") == 1
            assert listener.get_message(timeout=harness.WAIT_SECONDS)["data"] == b"new"
    with redis.RedisCluster("127.0.0.1", node.port + MOVED_OFFSET, **login) as client:
        assert client.set("cart:2", "rice")

    install_npm_clients()
    said = program("node", os.path.join(HERE, "manual_user.js"), str(node.port), str(node.port + MOVED_OFFSET),
                   NODE_PATH=os.path.join(INSTALLED, "node_modules"))
    assert said.splitlines() == [f"{name}: ok" for name in
                                 ("ioredis", "ioredis-5", "iovalkey", "redis", "redis-4", "redis-5")], said
    assert_nothing_was_denied(node)
    assert_denied(node, "shop", (*DANGEROUS, "SET price:tea 0", "GET other"))


def test_the_reader(cluster):
    """The manual logs this user in with a certificate."""
    node = cluster.nodes[0]
    node.ask("SET", "sales", 7)
    create_user(node, "reports", ">PASSWORD")
    login = {"username": "reports", "password": "PASSWORD"}
    with redis.Redis(port=node.port, client_name="reports", **login) as client:
        assert client.ping() and client.info() and client.keys("sale*") == [b"sales"]
        assert client.pipeline().get("sales").execute() == [b"7"]
        assert client.eval("return redis.call('GET', 'sales')", 0) == b"7"
    with redis.RedisCluster("127.0.0.1", node.port + MOVED_OFFSET, **login) as client:
        assert client.get("sales") == b"7"
    assert_nothing_was_denied(node)
    assert_denied(node, "reports", (*DANGEROUS, "SET sales 0", "XREADGROUP GROUP g c STREAMS s >"))


def test_the_dynamodb_application(cluster):
    node = cluster.nodes[0]
    for name in ("Orders", "Prices", "Salaries"):
        Client(node).create(name, ["id"], {"id": "S"}, buckets=1)
    create_user(node, "orders")
    key_id, secret = (word.decode() for word in node.ask("GRAMME.ACCESSKEY", "CREATE", "orders"))
    api = boto3.client("dynamodb", endpoint_url=f"http://127.0.0.1:{node.dynamodb_port}", region_name="local",
                       aws_access_key_id=key_id, aws_secret_access_key=secret)
    key = {"Key": item(id="1")}
    assert api.list_tables()["TableNames"] == ["Orders", "Prices"] and api.describe_table(TableName="Orders")
    api.transact_write_items(TransactItems=[
        {"ConditionCheck": {"TableName": "Prices", **key, "ConditionExpression": "attribute_not_exists(id)"}},
        {"Put": {"TableName": "Orders", "Item": item(id="1")}}])
    assert api.delete_item(TableName="Orders", **key, ReturnValues="ALL_OLD")["Attributes"] == item(id="1")
    for denied in (lambda: api.delete_item(TableName="Prices", **key), lambda: api.scan(TableName="Salaries"),
                   lambda: api.delete_table(TableName="Orders")):
        try:
            raise AssertionError(denied())
        except api.exceptions.ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDeniedException"


if __name__ == "__main__":
    SETTINGS = {"replicas": 1, "storage": "memory", "moved-port-offset": MOVED_OFFSET}
    sys.exit(harness.run_tests_on(harness.Cluster(1, dynamodb=True, settings=SETTINGS), globals()))
