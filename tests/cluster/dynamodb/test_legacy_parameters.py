"""The parameters that DynamoDB had before expressions, which older SDKs and object mappers still send."""

import sys

from harness import Cluster, run_tests_on
from support.dynamodb_client import ApiError, Client, item, typed

# The attribute `v` of each item, by its sort key. The item "absent" has no such attribute.
STORED = {"negative": -3, "nine": 9, "ten": 10, "text": "10 apples", "set": {"a", "apple"}, "list": ["apple", 9],
          "null": None, "map": {"apple": 1}}
ALL = {*STORED, "absent"}
MATCHES = [
    ("EQ", [10], {"ten"}),
    ("EQ", [{"apple", "a"}], {"set"}),
    ("EQ", [{"apple": 1}], {"map"}),
    ("NE", [10], ALL - {"ten"}),
    ("LT", [10], {"negative", "nine"}),
    ("LE", [-3], {"negative"}),
    ("GT", [9], {"ten"}),
    ("GE", ["10 apples"], {"text"}),
    ("NULL", [], {"absent"}),
    ("NOT_NULL", [], ALL - {"absent"}),
    ("CONTAINS", ["apple"], {"text", "set", "list"}),
    ("CONTAINS", [9], {"list"}),
    ("NOT_CONTAINS", ["apples"], ALL - {"text", "absent"}),
    ("BEGINS_WITH", ["1"], {"text"}),
    ("IN", [-3, 10, 11], {"negative", "ten"}),
    ("BETWEEN", [9, 10], {"nine", "ten"}),
    ("BETWEEN", [-20, -3], {"negative"}),
]


def condition(operator, *operands):
    return {"ComparisonOperator": operator, "AttributeValueList": [typed(each) for each in operands]}


def action(name, value):
    return {"Action": name, "Value": typed(value)}


def key(name):
    return item(id="a", name=name)


PARTITION = {"id": condition("EQ", "a")}


def filled_table(cluster, table):
    client = Client(cluster.nodes[0])
    client.create(table, ["id", "name"], {"id": "S", "name": "S"})
    client.put_all(table, [key("absent"), *(key(name) | item(v=value) for name, value in STORED.items())])
    return client


def names(items):
    return {each["name"]["S"] for each in items}


def succeeds(operation, **fields):
    try:
        operation(**fields)
    except ApiError as error:
        assert error.name == "ConditionalCheckFailedException", error
        return False
    return True


def test_each_operator_in_scans_queries_and_conditional_writes(cluster):
    client = filled_table(cluster, "operators")
    for operator, operands, matching in MATCHES:
        test = {"v": condition(operator, *operands)}
        scanned = names(client.items("Scan", TableName="operators", ScanFilter=test))
        queried = names(client.items("Query", TableName="operators", KeyConditions=PARTITION, QueryFilter=test))
        written = {name for name in ALL
                   if succeeds(client.UpdateItem, TableName="operators", Key=key(name), Expected=test)}
        assert scanned == queried == written == matching, (test, scanned, queried, written)


def test_key_conditions_and_the_conditional_operator(cluster):
    client = filled_table(cluster, "ranges")
    for test, matching in [(condition("BEGINS_WITH", "n"), {"negative", "nine", "null"}),
                           (condition("BETWEEN", "list", "map"), {"list", "map"}),
                           (condition("GT", "ten"), {"text"}), (condition("LE", "absent"), {"absent"})]:
        assert names(client.items("Query", TableName="ranges", KeyConditions={"name": test, **PARTITION})) == matching
    both = {"v": condition("GT", 0), "name": condition("BEGINS_WITH", "te")}
    assert names(client.items("Scan", TableName="ranges", ScanFilter=both)) == {"ten"}
    assert names(client.items("Scan", TableName="ranges", ScanFilter=both, ConditionalOperator="OR")) == {
        "nine", "ten", "text"}
    assert names(client.items("Scan", TableName="ranges", ScanFilter={})) == ALL
    found = client.items("Query", TableName="ranges", KeyConditions={"name": both["name"], **PARTITION},
                         QueryFilter={"v": both["v"], "w": condition("NOT_NULL")}, ConditionalOperator="OR")
    assert names(found) == {"ten"}, "OR must not apply to the key conditions"


def test_expected_values(cluster):
    client = filled_table(cluster, "expected")
    insert = {"TableName": "expected", "Item": key("new") | item(v=1), "Expected": {"id": {"Exists": False}}}
    assert [succeeds(client.PutItem, **insert) for _ in range(2)] == [True, False]
    for expected, holds in [({"Value": typed(2)}, False), ({"Value": typed(1), "ComparisonOperator": "GT"}, False),
                            ({"Value": typed(1), "Exists": True}, True), ({"Value": typed(1)}, False)]:
        assert succeeds(client.DeleteItem, TableName="expected", Key=key("new"), Expected={"v": expected}) == holds


def test_attribute_updates(cluster):
    client = filled_table(cluster, "updates")
    for name, change, result in [
        ("ten", action("ADD", -4), item(v=6)),
        ("ten", {"Value": typed("x")}, item(v="x")),
        ("ten", {"Action": "DELETE"}, {}),
        ("new", action("ADD", 3), item(v=3)),
        ("map", action("PUT", [1]), item(v=[1])),
        ("list", action("ADD", [9]), item(v=["apple", 9, 9])),
        ("set", action("ADD", {"a", "b"}), item(v={"a", "apple", "b"})),
        ("set", action("DELETE", {"a", "b", "c"}), item(v={"apple"})),
        ("set", action("DELETE", {"apple"}), {}),
    ]:
        client.UpdateItem(TableName="updates", Key=key(name), AttributeUpdates={"v": change})
        assert client.GetItem(TableName="updates", Key=key(name)) == {"Item": key(name) | result}, change


def test_deleting_attributes_creates_no_item(cluster):
    client = filled_table(cluster, "removals")
    changes = {"v": {"Action": "DELETE"}, "w": action("DELETE", {"a"})}
    removal = {"TableName": "removals", "AttributeUpdates": changes}
    assert client.UpdateItem(**removal, Key=key("new"), ReturnValues="ALL_NEW") == {}
    assert succeeds(client.UpdateItem, **removal, Key=key("new"), Expected={"v": condition("NE", 10)})
    assert not succeeds(client.UpdateItem, **removal, Key=key("new"), Expected={"v": condition("EQ", 10)})
    error = client.error_of("UpdateItem", **removal, Key=key("ten"), Expected={"v": condition("NE", 10)})
    assert error.name == "ConditionalCheckFailedException" and "Item" not in error.body
    assert client.UpdateItem(**removal, Key=key("nine"), Expected={"v": condition("NE", 10)}) == {}
    assert client.GetItem(TableName="removals", Key=key("nine")) == {"Item": key("nine")}
    client.UpdateItem(TableName="removals", Key=key("mixed"), AttributeUpdates={**changes, "x": action("PUT", 1)})
    client.UpdateItem(TableName="removals", Key=key("modern"), UpdateExpression="REMOVE v")
    assert names(client.items("Scan", TableName="removals")) == ALL | {"mixed"}


def test_attribute_names_are_not_paths(cluster):
    client = filled_table(cluster, "names")
    literal = {"v.apple": typed(2), "#a[0]": typed(3)}
    reply = client.UpdateItem(TableName="names", Key=key("map"), Expected={"v.apple": {"Exists": False}},
                              AttributeUpdates={name: {"Value": value} for name, value in literal.items()},
                              ReturnValues="UPDATED_NEW")
    assert reply == {"Attributes": literal}
    wanted = {"AttributesToGet": [*literal, "missing"]}
    assert client.GetItem(TableName="names", Key=key("map"), **wanted) == {"Item": literal}
    batch = client.BatchGetItem(RequestItems={"names": {"Keys": [key("map")], **wanted}})
    assert batch["Responses"] == {"names": [literal]}
    assert client.items("Scan", TableName="names", ScanFilter={"name": condition("EQ", "map")}, **wanted) == [literal]


INVALID_EXPECTATIONS = [
    (condition("EQ"), "number of argument"),
    (condition("IN"), "number of argument"),
    (condition("NULL", 1), "number of argument"),
    (condition("BETWEEN", 1), "number of argument"),
    (condition("BETWEEN", 10, 9), "lower bound"),
    (condition("BETWEEN", 1, "a"), "same type"),
    (condition("BEGINS_WITH", 1), "not valid for N"),
    (condition("LT", True), "not valid for BOOL"),
    (condition("NOT_CONTAINS", {"a"}), "not valid for SS"),
    (condition("LIKE", 1), "enum value set"),
    (condition("EQ", 1) | {"Value": typed(1)}, "cannot be used together"),
    (condition("EQ", 1) | {"Exists": True}, "cannot be used together"),
    ({"AttributeValueList": [typed(1)]}, "only be used with a ComparisonOperator"),
    ({"Exists": False, "Value": typed(1)}, "Exists is false"),
    ({"Exists": True}, "Exists is true"),
    ({}, "Exists is null"),
    ({"ComparisonOperator": "EQ", "Value": {}}, "empty"),
    ({"ComparisonOperator": "LT", "Value": {"N": "x"}}, "numeric"),
    ({"ComparisonOperator": "BETWEEN", "AttributeValueList": [{}, typed(1)]}, "empty"),
]
INVALID_UPDATES = [
    ({"v": {"Action": "ADD"}}, "Only DELETE"),
    ({"v": action("ADD", "a")}, "for the type S"),
    ({"v": action("DELETE", 1)}, "for the type N"),
    ({"v": action("ADD", [1])}, "type"),
    ({"v": action("SET", 1)}, "enum value set"),
    ({"v": {"Action": "ADD", "Value": {}}}, "empty"),
    ({"v": action("DELETE", set())}, "empty"),
    ({"id": action("PUT", "b")}, "part of the key"),
    ({"": action("PUT", 1)}, "Empty attribute name"),
]


def test_invalid_parameters_change_nothing(cluster):
    client = filled_table(cluster, "invalid")
    ten = {"Key": key("ten")}
    for operation, fields, phrase in [
        *(("DeleteItem", {**ten, "Expected": {"v": each}}, phrase) for each, phrase in INVALID_EXPECTATIONS),
        *(("UpdateItem", {**ten, "AttributeUpdates": each}, phrase) for each, phrase in INVALID_UPDATES),
        ("UpdateItem", {**ten, "Expected": PARTITION, "UpdateExpression": "REMOVE v"}, "both expression"),
        ("GetItem", {**ten, "AttributesToGet": ["v", "id", "v"]}, "Duplicate"),
        ("GetItem", {**ten, "AttributesToGet": [""]}, "Empty attribute name"),
        ("GetItem", {**ten, "AttributesToGet": []}, "greater than or equal to 1"),
        ("Scan", {"ScanFilter": {"v": {}}}, "must not be null"),
        ("Scan", {"ScanFilter": dict.fromkeys(range(4097), condition("NULL"))}, "at most 4096"),
        ("Query", {"KeyConditions": {}}, "KeyConditions"),
        ("Query", {"KeyConditions": {"id": condition("GT", "a")}}, "not supported"),
        ("Query", {"KeyConditions": {**PARTITION, "name": condition("NOT_CONTAINS", "a")}}, "ondition"),
        ("Query", {"KeyConditions": PARTITION, "QueryFilter": PARTITION}, "non-primary key"),
    ]:
        error = client.error_of(operation, TableName="invalid", **fields)
        assert error.name == "ValidationException" and phrase in error.message, (fields, error)
    assert client.GetItem(TableName="invalid", **ten) == {"Item": key("ten") | item(v=10)}


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, dynamodb=True), globals()))
