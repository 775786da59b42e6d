"""What the DynamoDB API shows to a user: items only with read access, and only the tables that the user may use."""

import json
import sys

from harness import Cluster, run_tests_on, wait_until
from support.dynamodb_client import Client, item, values

MARK = "number-4111"
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
STORED = item(id="1", card=MARK)
KEY = {"TableName": "audit", "Key": item(id="1")}
PUT = {"TableName": "audit", "Item": item(id="1")}
COPY = {**KEY, "UpdateExpression": "SET twin = card"}
ON_FAILURE = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
FAILS = {"ConditionExpression": "attribute_not_exists(id)", **ON_FAILURE}
FAILING_STATEMENTS = ("UPDATE audit SET a = 1 WHERE id = '1' AND a = 2", "DELETE FROM audit WHERE id = '1' AND a = 2",
                      "INSERT INTO audit VALUE {'id': '1'}")
RETURNING_STATEMENTS = (*(f"UPDATE audit SET card = 1 WHERE id = '1' RETURNING {what} OLD *"
                          for what in ("ALL", "MODIFIED")),
                        *(f"UPDATE audit SET twin = card WHERE id = '1' RETURNING {what} NEW *"
                          for what in ("ALL", "MODIFIED")),
                        "DELETE FROM audit WHERE id = '1' RETURNING ALL OLD *")
OTHER_WRITE = {"Put": {"TableName": "audit", "Item": item(id="2")}}

# Each of these writes shows the stored item to a user with all rights.
REVEALING_WRITES = [
    ("PutItem", {**PUT, "ReturnValues": "ALL_OLD"}),
    ("DeleteItem", {**KEY, "ReturnValues": "ALL_OLD"}),
    ("UpdateItem", {**KEY, "ReturnValues": "ALL_NEW"}),
    ("UpdateItem", {**KEY, "UpdateExpression": "REMOVE card", "ReturnValues": "UPDATED_OLD"}),
    *(("UpdateItem", {**COPY, "ReturnValues": choice}) for choice in ("ALL_OLD", "ALL_NEW", "UPDATED_NEW")),
    ("PutItem", {**PUT, **FAILS}),
    ("PutItem", {**PUT, "Expected": {"id": {"Exists": False}}, **ON_FAILURE}),
    ("UpdateItem", {**COPY, **FAILS}),
    ("DeleteItem", {**KEY, **FAILS}),
    *(("TransactWriteItems", {"TransactItems": [OTHER_WRITE, {kind: {**fields, **FAILS}}]})
      for kind, fields in (("Put", PUT), ("Update", COPY), ("Delete", KEY), ("ConditionCheck", KEY))),
    *(("ExecuteStatement", {"Statement": text}) for text in RETURNING_STATEMENTS),
    *(("BatchExecuteStatement", {"Statements": [{"Statement": text}]}) for text in RETURNING_STATEMENTS),
    *(("ExecuteStatement", {"Statement": text, **ON_FAILURE}) for text in FAILING_STATEMENTS),
    *(("BatchExecuteStatement", {"Statements": [{"Statement": text, **ON_FAILURE}]}) for text in FAILING_STATEMENTS),
    *(("ExecuteTransaction", {"TransactStatements": [{"Statement": text, **ON_FAILURE}]})
      for text in FAILING_STATEMENTS),
]


def user(node, *rules):
    """Returns a function that calls an operation as a user with these rules, and returns the text of the reply."""
    name = str(abs(hash(rules)))
    node.ask("ACL", "SETUSER", name, "on", "nopass", *rules, "+gramme.dynamodb")
    connection = node.connect()
    connection.command("AUTH", name, "any")
    return lambda operation, **fields: connection.command("GRAMME.DYNAMODB", operation, json.dumps(fields))[1].decode()


def create(api, name, **more):
    api.create(name, ["id"], {"id": "S"}, buckets=1, **more)


def back_up(api, table):
    arn = api.CreateBackup(TableName=table, BackupName="daily")["BackupDetails"]["BackupArn"]
    wait_until(lambda: "AVAILABLE" in str(api.DescribeBackup(BackupArn=arn)), "the backup is complete")
    return arn


def test_a_write_returns_the_item_only_to_a_reader(cluster):
    node = cluster.nodes[0]
    api = Client(node)
    create(api, "audit")
    readers = [user(node, *rules) for rules in (["~dynamodb:audit", "+@read", "+@write"],
                                                ["%W~dynamodb:*", "+@write", "(%R~dynamodb:audit +@read)"])]
    writers = [user(node, *rules) for rules in (["%W~dynamodb:audit", "+@all"],
                                                ["~dynamodb:audit", "+@write"],
                                                ["%W~dynamodb:audit", "~dynamodb:other", "+@read", "+@write"],
                                                ["~*", "+@all", "-dynamodb|getitem"])]
    for operation, fields in REVEALING_WRITES:
        api.PutItem(TableName="audit", Item=STORED)
        for writer in writers:
            reply = writer(operation, **fields)
            assert "AccessDenied" in reply and MARK not in reply, (operation, fields, reply)
        assert api.items("Scan", TableName="audit", ConsistentRead=True) == [STORED], (operation, fields)
        for reader in readers:
            api.PutItem(TableName="audit", Item=STORED)
            assert MARK in reader(operation, **fields), (operation, fields)

    api.PutItem(TableName="audit", Item=STORED)
    writer = writers[0]
    assert writer("UpdateItem", **COPY, ReturnValues="NONE", ReturnValuesOnConditionCheckFailure="NONE") == "{}"
    failed = writer("PutItem", **PUT, ConditionExpression="attribute_not_exists(id)")
    invalid = writer("UpdateItem", **KEY, UpdateExpression="ADD card :one", ExpressionAttributeValues=values(one=1))
    assert "ConditionalCheckFailed" in failed and "Validation" in invalid and MARK not in failed + invalid

    # Another user has run the transaction before, so that a repetition would skip its conditions.
    transaction = {"TransactItems": [{"Update": {**COPY, **ON_FAILURE}}], "ClientRequestToken": "once"}
    api.TransactWriteItems(**transaction)
    assert "AccessDenied" in writer("TransactWriteItems", **transaction)


def test_a_writer_reads_no_copy_of_a_table(cluster):
    node = cluster.nodes[0]
    api = Client(node)
    create(api, "cards", StreamSpecification=STREAM)
    create(api, "own")
    api.UpdateContinuousBackups(TableName="cards",
                                PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
    api.PutItem(TableName="cards", Item=STORED)
    backup = back_up(api, "cards")
    stream = api.DescribeTable(TableName="cards")["Table"]["LatestStreamArn"]
    shard = {"StreamArn": stream, "ShardIteratorType": "TRIM_HORIZON",
             "ShardId": api.DescribeStream(StreamArn=stream)["StreamDescription"]["Shards"][0]["ShardId"]}
    writer = user(node, "%W~dynamodb:cards", "~dynamodb:own*", "+@all")
    for operation, fields in (
            ("GetShardIterator", shard),
            ("GetRecords", api.GetShardIterator(**shard)),
            ("Scan", {"TableName": "own", "GrammeBackupArn": backup}),
            ("RestoreTableFromBackup", {"BackupArn": backup, "TargetTableName": "own-copy"}),
            ("RestoreTableToPointInTime",
             {"SourceTableName": "cards", "TargetTableName": "own-copy", "UseLatestRestorableTime": True}),
            ("ListTagsOfResource", {"ResourceArn": stream.partition("/stream/")[0]}),
            ("DescribeBackup", {"BackupArn": backup})):
        assert "AccessDenied" in writer(operation, **fields), operation
    renamed = backup.replace("table/cards", "table/own")
    assert "BackupNotFound" in writer("RestoreTableFromBackup", BackupArn=renamed, TargetTableName="own-copy")
    assert "own-copy" not in api.ListTables()["TableNames"]

    # The buckets of a table are keys that no database of the Redis port has.
    with node.connect() as admin:
        for database in range(16):
            admin.command("SELECT", database)
            assert admin.command("KEYS", "*") == []


def pages(call, operation, field, cursor, limit):
    """The names of the tables on each page."""
    found, start = [], {}
    while True:
        page = json.loads(call(operation, Limit=limit, **start))
        found.append([each if isinstance(each, str) else each["TableName"] for each in page[field]])
        if f"LastEvaluated{cursor}" not in page:
            return found
        start = {f"ExclusiveStart{cursor}": page[f"LastEvaluated{cursor}"]}
        assert "hidden" not in str(start)


def test_lists_have_only_what_the_user_may_use(cluster):
    node = cluster.nodes[0]
    api = Client(node)
    for name in ("a-hidden", "b-read", "c-hidden", "d-written", "n-read", "z-hidden"):
        create(api, name, StreamSpecification=STREAM)
        back_up(api, name)
    for number in range(105):  # more than one page of the catalogue
        create(api, f"m-hidden-{number}")
    app = user(node, "%R~dynamodb:*-read", "%W~dynamodb:d-written", "+@read", "+@write", "(~* +get)")

    assert pages(app, "ListTables", "TableNames", "TableName", 100) == [["b-read", "d-written", "n-read"]]
    assert pages(app, "ListTables", "TableNames", "TableName", 3) == [["b-read", "d-written", "n-read"]]
    assert pages(app, "ListTables", "TableNames", "TableName", 2) == [["b-read", "d-written"], ["n-read"]]
    for limit in (1, 100):
        for listing in (("ListBackups", "BackupSummaries", "BackupArn"), ("ListStreams", "Streams", "StreamArn")):
            assert sum(pages(app, *listing, limit), []) == ["b-read", "n-read"], (listing, limit)
    assert json.loads(app("ListBackups", TableName="a-hidden")) == {"BackupSummaries": []}
    assert "AccessDenied" in app("ListStreams", TableName="a-hidden")
    assert "AccessDenied" in app("ListTables", GrammeAllTables=True)

    assert json.loads(user(node, "+dynamodb|listtables")("ListTables")) == {"TableNames": []}
    reader = user(node, "%R~dynamodb:*", "+dynamodb|listtables")
    assert "a-hidden" in reader("ListTables", GrammeAllTables=True)
    first, second = (json.loads(reader("ListTables", **start))
                     for start in ({}, {"ExclusiveStartTableName": api.ListTables()["TableNames"][-1]}))
    assert len(first["TableNames"]) == 100 and second["TableNames"][-1] == "z-hidden"


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(1, dynamodb=True, settings={"replicas": 1, "storage": "memory"}), globals()))
