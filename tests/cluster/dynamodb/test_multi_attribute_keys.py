"""Global indexes whose partition key and sort key have several attributes."""

import itertools
import sys

from harness import Cluster, run_tests_on, wait_until
from support.dynamodb_client import Client, canonical, definitions, item, key_schema, values

TYPES = {"p": "S", "q": "S", "a": "N", "b": "S", "c": "N"}
# In the order of the index. Concatenated attributes would mix up the two partition keys, and sort `b` wrongly.
ROWS = [dict(id=-number, p=p, q=q, a=a, b=b, c=c) for number, ((p, q), a, b, c) in
        enumerate(itertools.product([("x", "yz"), ("xy", "z")], [-1, 9, 10], ["k", "k\0", "kk", "l"], [2, 11]))]


def wide_index(roles="HHRRR", names="pqabc"):
    schema = [{"AttributeName": name, "KeyType": "HASH" if role == "H" else "RANGE"}
              for name, role in zip(names, roles)]
    return {"IndexName": "wide", "KeySchema": schema, "Projection": {"ProjectionType": "KEYS_ONLY"}}


def query(table, condition, **operands):
    return dict(TableName=table, IndexName="wide", KeyConditionExpression="q = :q AND p = :p" + condition,
                ExpressionAttributeValues=values(p="x", q="yz", **operands))


def await_rows(client, table, rows):
    wait_until(lambda: canonical(client.items("Scan", TableName=table, IndexName="wide", Limit=20)) ==
               canonical(item(**row) for row in rows), "the index has the rows")


def test_an_index_of_a_loaded_table_is_queried_from_left_to_right(cluster):
    client = Client(cluster.nodes[0])
    client.create("loaded", ["id"], {"id": "N"})
    left_out = [dict(id=1, p="x", q="yz", a=9, b="k"), {**ROWS[0], "id": 2, "c": "text"},
                {**ROWS[0], "id": 3, "p": "x" * 1500, "q": "y" * 1500}]
    client.put_all("loaded", [item(**row, hidden=1) for row in ROWS + left_out])
    client.UpdateTable(TableName="loaded", AttributeDefinitions=definitions(**TYPES),
                       GlobalSecondaryIndexUpdates=[{"Create": wide_index()}])
    client.await_active("loaded")
    described, = client.DescribeTable(TableName="loaded")["Table"]["GlobalSecondaryIndexes"]
    assert described["KeySchema"] == wide_index()["KeySchema"]
    await_rows(client, "loaded", ROWS)
    for condition, operands, holds in [
        ("", {}, lambda a, b, c: True),
        (" AND a = :a", dict(a=9), lambda a, b, c: a == 9),
        (" AND a <= :a", dict(a=9), lambda a, b, c: a <= 9),
        (" AND b > :b AND a = :a", dict(a=9, b="k"), lambda a, b, c: a == 9 and b > "k"),
        (" AND a = :a AND begins_with(b, :b)", dict(a=9, b="k"), lambda a, b, c: a == 9 and b[0] == "k"),
        (" AND a = :a AND b = :b AND c BETWEEN :a AND :c", dict(a=9, b="k", c=11), lambda *key: key == (9, "k", 11)),
    ]:
        wanted = [item(**row) for row in ROWS if row["p"] == "x" and holds(row["a"], row["b"], row["c"])]
        request = query("loaded", condition, **operands)
        assert client.items("Query", **request, Limit=5) == wanted, condition
        assert client.items("Query", **request, Limit=5, ScanIndexForward=False) == wanted[::-1], condition
    selected = client.ExecuteStatement(Statement="SELECT * FROM loaded.wide WHERE p = 'x' AND q = 'yz' AND c = 2")
    assert selected["Items"] == [item(**row) for row in ROWS if (row["p"], row["c"]) == ("x", 2)]

    client.UpdateItem(TableName="loaded", Key=item(id=0), UpdateExpression="REMOVE b")
    for number in 1, 3:
        client.UpdateItem(TableName="loaded", Key=item(id=number), UpdateExpression="SET c = a")
    await_rows(client, "loaded", [*ROWS[1:], {**left_out[0], "c": 9}])


def test_invalid_conditions_and_items_are_refused(cluster):
    client = Client(cluster.nodes[0])
    client.create("strict", ["id"], {"id": "N", **TYPES}, GlobalSecondaryIndexes=[wide_index()])
    whole = query("strict", "")
    for request, message in [
        (query("strict", " AND b = :p"), "missed key schema element: a"),
        (query("strict", " AND a > :a AND b = :p", a=1), "not supported"),
        (query("strict", " AND a = :a AND b = :a", a=1), "type does not match"),
        ({**whole, "KeyConditionExpression": "p = :p AND b = :q"}, "missed key schema element: q"),
        ({**whole, "KeyConditionExpression": "p = :p AND q > :q"}, "not supported"),
        ({**whole, "FilterExpression": "b = :p"}, "Primary key attribute: b"),
        ({**whole, "ExclusiveStartKey": item(id=0, p="x", q="yz", a=1)}, "starting key is invalid"),
    ]:
        assert message in client.error_of("Query", **request).message, request
    for change, message in [({"c": "1"}, "Type mismatch"), ({"q": ""}, "empty"), ({"b": "k" * 1024}, "Size limit")]:
        assert message in client.error_of("PutItem", TableName="strict", Item=item(**ROWS[0] | change)).message
    client.PutItem(TableName="strict", Item=item(**ROWS[0] | {"q": "y" * 2047}))
    assert "Size limit" in client.error_of("UpdateItem", TableName="strict", Key=item(id=0),
                                           UpdateExpression="SET p = q").message


def test_only_a_global_index_has_up_to_four_attributes_in_each_key(cluster):
    client = Client(cluster.nodes[0])

    def creation(roles, names="abcdefghi", kind="Global"):
        return {"TableName": "limits", "BillingMode": "PAY_PER_REQUEST", "KeySchema": key_schema("a", "z"),
                "AttributeDefinitions": definitions(**dict.fromkeys("z" + names[:len(roles)], "B")),
                f"{kind}SecondaryIndexes": [wide_index(roles, names)]}

    for request in [*map(creation, ["HHHHH", "HRRRRR", "HRH", "RH", "HHHHRRRRR"]), creation("HRR", "abb"),
                    creation("HRR", kind="Local"), creation("HH", kind="Local"),
                    {**creation("HR"), "KeySchema": wide_index("HH", "az")["KeySchema"]}]:
        assert "keyschema" in client.error_of("CreateTable", **request).message.lower(), request
    client.CreateTable(**creation("HHHHRRRR"))
    assert len(client.DescribeTable(TableName="limits")["Table"]["AttributeDefinitions"]) == 9


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(1, dynamodb=True), globals()))
