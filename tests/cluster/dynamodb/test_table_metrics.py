"""What an operator sees of DynamoDB requests: metrics by table and operation, and the slow log."""

import json
import re
import sys

from dynamodb.test_dynamodb_data import call, create, index, item, put, strings
from dynamodb.test_dynamodb_port import connect, signed_headers
from harness import Cluster, run_tests, wait_until

SETTINGS = {"replicas": 1, "storage": "memory", "shards": 2, "partitions": 16}
REQUESTS = "gramme_dynamodb_request_duration_seconds_count"
ERRORS = "gramme_dynamodb_request_errors_total"


def send(connection, operation, **fields):
    headers = {**signed_headers(connection.port), "X-Amz-Target": "DynamoDB_20120810." + operation}
    connection.request("POST", "/", json.dumps(fields), headers)
    connection.getresponse().read()


def get(node, path):
    connection = connect(node.http_port)
    connection.request("GET", path)
    return connection.getresponse().read().decode()


def series(node, name):
    """Returns the values other than 0 by their labels, once every shard has reported."""
    text = wait_until(lambda: "\ngramme_silent_shards 0" in (read := get(node, "/metrics")) and read, "shards report")
    return {" ".join(re.findall('"(.*?)"', labels)): int(value)
            for labels, value in re.findall(name + r"{(.*)} ([1-9]\d*)", text)}


def test_requests_count_for_their_tables():
    with Cluster(1, dynamodb=True, settings=SETTINGS) as cluster:
        node = cluster.nodes[0]
        create(node, "orders")
        create(node, "prices")
        get(node, "/tables/orders")  # the status page's own requests do not count
        for _ in range(4):
            client = connect(node.dynamodb_port)
            send(client, "PutItem", TableName="orders", Item=item(1), ConditionExpression="attribute_not_exists(id)")
            get(node, "/metrics")
        send(client, "PutItem", TableName="arn:aws:dynamodb:any:000000000000:table/orders")
        send(client, "PutItem", TableName="missing", Item=item(1))
        send(client, "ExecuteStatement", Statement="SELECT * FROM prices")
        send(client, "MadeUp")
        node.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
        send(client, "BatchGetItem", RequestItems={name: {"Keys": [item(1), item(2)]} for name in ("orders", "prices")})
        expected = {"orders CreateTable": 1, "prices CreateTable": 1, "orders PutItem": 5, "(none) PutItem": 1,
                    "prices ExecuteStatement": 1, "(none) (unknown)": 1,
                    "orders BatchGetItem": 1, "prices BatchGetItem": 1}
        assert series(node, REQUESTS) == expected
        assert series(node, ERRORS) == {"orders PutItem condition": 3, "orders PutItem client": 1,
                                        "(none) PutItem client": 1, "(none) (unknown) client": 1}

        node.ask("CONFIG", "SET", "slowlog-log-slower-than", 10 ** 9)
        send(client, "BatchGetItem")
        entry, = (entry for entry in node.ask("SLOWLOG", "GET", -1) if entry[3][0] == b"BatchGetItem")
        assert entry[3][1:3] == [b"orders", b"prices"] and entry[3][3].startswith(b'{"RequestItems"')
        assert entry[4:6] == [b"127.0.0.1:%d" % client.sock.getsockname()[1], b"default"]


def test_buckets_are_reported_until_their_table_is_deleted():
    with Cluster(1, settings={**SETTINGS, "shards": 4}) as cluster:
        node = cluster.nodes[0]
        for table in "idle", "orders":
            create(node, table, Tags=[{"Key": "gramme:buckets", "Value": "1"}], AttributeDefinitions=strings("id", "g"),
                   GlobalSecondaryIndexes=[index("by-g", "g")])
        put(node, "idle", [item(1)])
        put(node, "orders", [item(1), item(2, g=1)])
        items = {"idle  0": 1, "orders  0": 2, "orders by-g 0": 1}
        wait_until(lambda: series(node, "gramme_dynamodb_bucket_items") == items, "a sweep has measured them")
        assert series(node, "gramme_dynamodb_bucket_bytes")["orders  0"] == 8
        assert series(node, "gramme_dynamodb_bucket_copied_percent") == dict.fromkeys(items, 100)
        call(node, "DeleteTable", TableName="orders")
        wait_until(lambda: series(node, "gramme_dynamodb_bucket_items") == {"idle  0": 1}, "one table is left")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
