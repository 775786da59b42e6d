"""Limits on the sockets of a real node. The scenarios in rate_limits/ check the rates in virtual time."""

import json
import re
import socket
import sys

from backup.test_backup import Folder, address, gramme
from dynamodb.test_dynamodb_data import ALONE, create, item
from dynamodb.test_dynamodb_port import connect, signed_headers
from harness import Cluster, run_tests, wait_until


def send(connection, operation, **fields):
    headers = {**signed_headers(connection.port), "X-Amz-Target": "DynamoDB_20120810." + operation}
    connection.request("POST", "/", json.dumps({"TableName": "orders", **fields}), headers)
    return connection.getresponse().read().decode()


def test_limits_throttle_until_they_are_lifted():
    settings = {**ALONE, "storage": "memory", "dynamodb-enforce-limits": "yes"}
    with Cluster(1, dynamodb=True, settings=settings) as cluster:
        node = cluster.nodes[0]
        create(node, "orders", OnDemandThroughput={"MaxWriteRequestUnits": 1})
        client = connect(node.dynamodb_port)
        assert send(client, "PutItem", Item=item(1, text="x" * 300_000)) == "{}"  # five minutes of capacity
        assert "TableWriteMaxOnDemandThroughputExceeded" in send(client, "PutItem", Item=item(2), GrammeUnlimited=1)
        with Folder() as folder:
            for tool in ("export", "import"):
                done = gramme(tool, f"{folder}/s3", "--table", "orders", address(cluster))
                assert done.returncode == 0, done

        assert node.ask("ACL", "SETUSER", "default", "ratelimit:1") == "OK"
        wait_until(lambda: "ratelimit of 1 " in send(client, "GetItem", Key=item(2)), "the user is throttled")
        assert "TableDescription" in send(client, "UpdateTable", OnDemandThroughput={"MaxWriteRequestUnits": -1})
        assert node.ask("ACL", "SETUSER", "default", "ratelimit:0") == "OK"
        assert send(client, "PutItem", Item=item(2), ConditionExpression="attribute_not_exists(id)") == "{}"


def test_commands_of_clients_that_timed_out_are_dropped():
    with Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        assert node.ask("ACL", "SETUSER", "default", "ratelimit:1") == "OK"
        clients = [socket.create_connection(("127.0.0.1", node.port), timeout=60) for _ in range(30)]
        for client in clients:
            client.sendall(b"INCR n\r\n")
        wait_until(lambda: len(re.findall(rb" idle=[1-9]", node.ask("CLIENT", "LIST"))) >= 30, "the clients wait")
        for client in clients:
            client.close()
        assert int(node.ask("GET", "n")) < 30


def test_a_node_that_stops_runs_the_commands_that_waited_for_their_limit():
    with Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        assert node.ask("ACL", "SETUSER", "default", "ratelimit:1") == "OK"
        with socket.create_connection(("127.0.0.1", node.port), timeout=60) as client:
            client.sendall(b"INCR n\r\n" * 100)
            replies = client.makefile("rb")
            assert replies.readline() == b":1\r\n"
            node.stop()
            assert replies.read().endswith(b":100\r\n")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
