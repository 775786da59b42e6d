"""Sends the same DynamoDB requests to earlier releases and to this build. changes.py lists what may differ."""

import json
import re
import sys

import changes
from comparison import FIRST_SEED, Comparison, Difference
from dynamodb.test_copied_layouts import check_imports
from generated_dynamodb import Generator, creation, large_requests, odd_requests
from harness import run_tests, wait_until
from support.dynamodb_client import ApiError, Client, canonical, index, item

TABLES, REQUESTS_PER_TABLE = 30, 200
READS = ("Get", "BatchGet", "TransactGet", "Query", "Scan", "List", "Describe")
# These values come from a clock, a random number or the node's address.
VARYING = re.compile(r"TableId|.*DateTime|.*StreamArn|.*StreamLabel|.*ShardId|.*ShardIterator|eventID|Address")


def comparable(value):
    if isinstance(value, dict):
        return {name: type(part).__name__ if VARYING.fullmatch(name) else comparable(part)
                for name, part in value.items()}
    return [comparable(part) for part in value] if isinstance(value, list) else value


def ask(client, operation, fields):
    """Programs depend on the code of an error, so its message is only shown."""
    body = json.dumps(fields)
    if "STREAM_ARN" in body:
        body = body.replace("STREAM_ARN", client.DescribeTable(TableName="model")["Table"]["LatestStreamArn"])
    try:
        return comparable(client.send(operation, body.encode()))
    except ApiError as error:
        return {**error.body, "__type": error.name, "status": error.status}


def differences(old, new, path=""):
    """Yields each field that differs, so that a listed change does not hide another one in the same reply."""
    if isinstance(old, dict) and isinstance(new, dict) and old.get("__type") == new.get("__type"):
        for name in sorted((old.keys() | new.keys()) - {"message", "Message"}):
            yield from differences(old.get(name), new.get(name), f"{path}.{name}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new) and not path.endswith("Items"):
        for pair in zip(old, new):
            yield from differences(*pair, path)
    elif old != new:
        yield path, old, new


class Apis(Comparison):
    def __init__(self, listed):
        super().__init__(listed)
        self.client = Client(self.new.nodes[0])
        self.old_clients = {release: Client(cluster.nodes[0]) for release, cluster in self.old.items()}
        self.clients = [self.client, *self.old_clients.values()]

    def compare(self, request, get_reply):
        """The text of a difference's request is `OPERATION FIELDS -> PATH IN THE REPLY`."""
        new = get_reply(self.client)
        for release, client in self.old_clients.items():
            for path, *values in differences(get_reply(client), new):
                self.judge(release, Difference(f"{request} -> {path}", *values))

    def send(self, operation, fields, label=""):
        self.requests += 1
        self.compare(f"{operation}{label} {json.dumps(fields)}", lambda client: ask(client, operation, fields))

    def send_and_compare_items(self, table, operation, fields):
        """A listed change can leave other items behind. They are made equal again, so that it counts only once."""
        self.send(operation, fields)
        if operation.startswith(READS):
            return
        new = self.client.items("Scan", TableName=table, ConsistentRead=True)
        for release, client in self.old_clients.items():
            old = client.items("Scan", TableName=table, ConsistentRead=True)
            extra, missing = [each for each in old if each not in new], [each for each in new if each not in old]
            if extra or missing:
                self.judge(release, Difference(f"{operation} {json.dumps(fields)} -> stored items", extra, missing))
            for each in extra:
                key = {name: each[name] for name in ("id", "pk", "sk") if name in each}
                client.DeleteItem(TableName=table, Key=key)
            client.put_all(table, missing)


def await_index(client, table):
    def rows(**fields):
        return canonical(client.items("Scan", TableName=table, ProjectionExpression="pk, sk, g", **fields))

    wait_until(lambda: rows(IndexName="by_g") == rows(FilterExpression="attribute_exists(g)"), "the index is current")


def test_generated_requests():
    with Apis(changes.OF_ITEMS) as apis:
        for seed in range(FIRST_SEED, FIRST_SEED + TABLES):
            draw = Generator(seed)
            apis.send("CreateTable", draw.creation())
            for _ in range(20):
                apis.send("PutItem", draw.action("Put"))
            for _ in range(3):
                apis.send("DeleteItem", draw.action("Delete"))
            apis.compare("GetRecords", lambda client: comparable(list(client.stream_records(draw.table))))
            for _ in range(REQUESTS_PER_TABLE):
                operation, fields = draw.request()
                for client in apis.clients if "by_g" in str(fields) else []:
                    await_index(client, draw.table)
                apis.send_and_compare_items(draw.table, operation, fields)


def test_large_items():
    with Apis(changes.OF_SIZES) as apis:
        apis.send("CreateTable", creation("large", Tags=[]))
        for operation, fields in large_requests("large"):
            apis.send_and_compare_items("large", operation, fields)


def reset(client, has_table):
    def is_empty():
        names = client.ListTables()["TableNames"]
        for name in names:
            if "__type" in ask(client, "DeleteTable", {"TableName": name}):
                ask(client, "UpdateTable", {"TableName": name, "DeletionProtectionEnabled": False})
        return not names or not client.ListTables()["TableNames"]

    wait_until(is_empty, "all tables are deleted")
    if has_table:
        client.CreateTable(**creation("model", GlobalSecondaryIndexes=[index("old", "id")]))
        client.put_all("model", [item(id=name, v="a") for name in "abc"])


def test_odd_values_of_every_parameter():
    with Apis(changes.OF_PARAMETERS) as apis:
        previous = None
        for operation, fields, parameter in odd_requests():
            for client in apis.clients:
                if operation != previous or not (operation.startswith(READS) or "Item" in operation):
                    reset(client, operation != "CreateTable")
                elif not operation.startswith(READS):
                    client.PutItem(TableName="model", Item=item(id="a", v="a"))
            apis.send(operation, fields, f" {parameter}")
            previous = operation


def test_an_imported_table_keeps_its_layout():
    with Apis([]) as apis:
        for release, client in apis.old_clients.items():
            client.CreateTable(**creation("plain", Tags=[]))
            client.CreateTable(**creation("tagged"))
            check_imports(apis.old[release].nodes[0], {"plain": "64", "tagged": "2"})


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
