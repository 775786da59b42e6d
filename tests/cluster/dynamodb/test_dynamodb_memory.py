"""DynamoDB requests share the node's memory budget. Each test needs more than memory-limit if they do not."""

import contextlib
import http.client
import json
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from dynamodb.test_dynamodb_data import attempt, call, create, describe, index, item, put, strings
from harness import Cluster, run_tests, wait_until
from limits.test_memory_bounds import peak_mib_of

SETTINGS = {"replicas": 1, "shards": 2, "partitions": 16, "memory-limit": "256mb", "deadline-ms": 60000}
TEXT = "x" * 390000
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
SIGNATURE = ("AWS4-HMAC-SHA256 Credential=any/20260101/local/dynamodb/aws4_request, SignedHeaders=host, Signature="
             + "0" * 64)


@contextlib.contextmanager
def bounded_node(settings=()):
    with Cluster(1, settings=SETTINGS | dict(settings), dynamodb=True) as cluster:
        yield cluster.nodes[0]
        peak = peak_mib_of(cluster.nodes[0])
        print(f"     peak {peak} MiB")
        assert peak < 256


def send_at_once(node, operation, requests):
    """The node is paused until all requests have been sent, so they must be short. Returns the replies."""
    def receive(connection):
        with contextlib.closing(connection):
            return json.load(connection.getresponse())

    headers = {"X-Amz-Target": "DynamoDB_20120810." + operation, "X-Amz-Date": "20260101T000000Z",
               "Authorization": SIGNATURE}
    connections = [http.client.HTTPConnection("127.0.0.1", node.dynamodb_port, timeout=120) for _ in requests]
    for connection in connections:
        connection.request("GET", "/")
        connection.getresponse().read()
    node.process.send_signal(signal.SIGSTOP)
    for connection, request in zip(connections, requests):
        connection.request("POST", "/", json.dumps(request), headers)
    node.process.send_signal(signal.SIGCONT)
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(receive, connections))


def increment(number):
    return {"TableName": "files", "Key": item(number), "UpdateExpression": "ADD n :n",
            "ExpressionAttributeValues": {":n": {"N": "1"}}}


def buckets(count):
    return [{"Key": "gramme:buckets", "Value": str(count)}]


def exceeds_memory(reply):
    return reply["__type"].endswith("ValidationException") and "script-memory-limit" in reply["message"]


def test_stacks_take_no_huge_pages():
    with mock.patch.dict(os.environ, MALLOC_CONF="thp:always"), bounded_node() as node:
        create(node, "small")
        requests = [{"TableName": "small", "Item": item(n)} for n in range(500)]
        assert send_at_once(node, "PutItem", requests) == [{}] * 500


def test_short_updates_of_large_items_wait_for_memory():
    with bounded_node() as node:
        create(node, "files", Tags=buckets(64), StreamSpecification=STREAM, AttributeDefinitions=strings("id", "shop"),
               GlobalSecondaryIndexes=[index("by-shop", "shop")])
        for number in range(32):
            put(node, "files", [item(number, shop="a", text=TEXT)])
        assert send_at_once(node, "UpdateItem", [increment(n) for n in range(32)]) == [{}] * 32
        status, reply = attempt(node, "TransactWriteItems", TransactItems=[{"Update": increment(n)} for n in range(32)])
        assert status == 400 and exceeds_memory(reply), reply
        for number in range(32):
            found = call(node, "GetItem", TableName="files", Key=item(number), ProjectionExpression="n")
            assert found == {"Item": {"n": {"N": "1"}}}
        wait_until(lambda: describe(node, "files")["GlobalSecondaryIndexes"][0]["ItemCount"] == 32, "the index is full")


def test_large_items_in_one_bucket():
    with bounded_node({"dynamodb-strict-transaction-size": "yes"}) as node:
        create(node, "files", Tags=buckets(1))
        put(node, "files", [item(n, text=TEXT) for n in range(16)])
        keys = [item(n) for n in range(16)]
        read = {"RequestItems": {"files": {"Keys": keys, "ConsistentRead": True, "ProjectionExpression": "id"}}}
        for reply in send_at_once(node, "BatchGetItem", [read] * 80):
            assert "Responses" in reply and len(reply["Responses"]["files"]) == 16, reply

        gets = [{"Get": {"TableName": "files", "Key": key}} for key in keys]
        assert len(call(node, "TransactGetItems", TransactItems=gets[:10])["Responses"]) == 10
        assert attempt(node, "TransactGetItems", TransactItems=gets[:11])[1]["__type"].endswith("ValidationException")
        call(node, "BatchWriteItem", RequestItems={"files": [{"DeleteRequest": {"Key": key}} for key in keys]})
        assert describe(node, "files")["ItemCount"] == 0, "the limit of a transaction does not apply to a batch"


def actions(kind, count, **fields):
    return {"TransactItems": [{kind: {"TableName": "files", "Key": item(n), **fields}} for n in range(count)]}


def test_short_transactions_on_large_items_are_limited_only_by_memory():
    for count in 1, 64:
        with bounded_node() as node:
            create(node, "files", Tags=buckets(count))
            for number in range(100):
                put(node, "files", [item(number, text=TEXT)])
            updates = {"TransactItems": [{"Update": increment(n)} for n in range(12)]}
            checks = actions("ConditionCheck", 40, ConditionExpression="attribute_exists(id)")
            assert send_at_once(node, "TransactWriteItems", [updates, checks] * 4) == [{}] * 8
            gets = actions("Get", 12, ProjectionExpression="n")
            assert send_at_once(node, "TransactGetItems", [gets] * 16) == [
                {"Responses": [{"Item": {"n": {"N": "4"}}}] * 12}] * 16
            assert all(map(exceeds_memory, send_at_once(node, "TransactWriteItems", [actions("Delete", 100)] * 4)))
            call(node, "TransactWriteItems", **actions("Delete", 20), ClientRequestToken="once")
            call(node, "ExecuteTransaction",
                 TransactStatements=[{"Statement": f"DELETE FROM files WHERE id = '{n}'"} for n in range(20, 40)])
            assert describe(node, "files")["ItemCount"] == 60


def test_any_node_can_delete_large_items_of_a_table_with_a_stream():
    with Cluster(3, settings={**SETTINGS, "replicas": 3, "memory-limit": "512mb"}) as cluster:
        create(cluster.nodes[0], "files", Tags=buckets(4), StreamSpecification=STREAM)
        for node in cluster.nodes:
            put(node, "files", [item(n, text=TEXT[:300000]) for n in range(15)])
            call(node, "TransactWriteItems", **actions("Delete", 100))
            assert call(node, "Scan", TableName="files", ConsistentRead=True)["Count"] == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
