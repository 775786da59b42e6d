"""Every parameter in service_model.txt is read or refused. To find out, each gets a value that fits no parameter, in an
otherwise valid request. The error must name the parameter."""

import json
import pathlib
import re
import sys
import time

from harness import Cluster, run_tests_on, wait_until
from support.dynamodb_client import ApiError, Client, definitions, index, item, key_schema, typed

UNFIT = 1e99
EMPTY_LISTS = {"ListBulkOperations": "BulkOperationsSummaryList",
               "ListContributorInsights": "ContributorInsightsSummaries", "ListExports": "ExportSummaries",
               "ListGlobalTables": "GlobalTables", "ListImports": "ImportSummaryList"}
NEVER_FOUND = {"DescribeExport": "Export", "DescribeImport": "Import", "DescribeGlobalTable": "GlobalTable",
               "DescribeGlobalTableSettings": "GlobalTable"}
ONLY_FOR_ENABLING = {"ContributorInsightsMode"}  # and enabling is refused


def structures():
    text = pathlib.Path(__file__).with_name("service_model.txt").read_text("utf-8")
    for path, members in re.findall(r"(?m)^([\w.*]+):(.*(?:\n .*)*)", text):
        yield path.split("."), members.split()


def table_requests(table):
    units = {"ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}}
    capacity = {"OnDemandThroughput": {}, "WarmThroughput": {}}
    settings = {**units, **capacity, "SSESpecification": {}, "StreamSpecification": {"StreamEnabled": False},
                "AttributeDefinitions": definitions(id="S", at="N"), "BillingMode": "PROVISIONED"}
    name, arn = {"TableName": "model"}, {"ResourceArn": table["TableArn"]}
    tags = {"Tags": [{"Key": "k", "Value": "v"}]}
    new_index = {**index("new", "at"), **units, **capacity}
    changes = ({"Create": new_index}, {"Update": {"IndexName": "old", **units, **capacity}},
               {"Delete": {"IndexName": "old"}})
    return {
        "CreateTable": [{**name, **settings, **tags, "KeySchema": key_schema("id", "at"),
                         "GlobalSecondaryIndexes": [new_index], "LocalSecondaryIndexes": [index("local", "id", "at")]}],
        "UpdateTable": [{**name, **settings, "GlobalSecondaryIndexUpdates": [change]} for change in changes],
        "UpdateTimeToLive": [{**name, "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}],
        "UpdateContributorInsights": [{**name, "ContributorInsightsAction": "DISABLE"}],
        "TagResource": [arn | tags],
        **dict.fromkeys(["UntagResource", "ListTagsOfResource", "GetResourcePolicy", "DeleteResourcePolicy"], [arn]),
        **dict.fromkeys(["DeleteTable", "DescribeTable", "DescribeTimeToLive", "DescribeContinuousBackups",
                         "DescribeContributorInsights", "DescribeKinesisStreamingDestination"], [name]),
        **dict.fromkeys(["ListTables", "ListStreams", "GetRecords", "DescribeLimits", "DescribeEndpoints"], [{}]),
        "DescribeStream": [{"StreamArn": table["LatestStreamArn"], "ShardFilter": {}}],
        "GetShardIterator": [{"StreamArn": table["LatestStreamArn"], "ShardId": "s", "ShardIteratorType": "LATEST"}],
    }


def backup_requests(client):
    recovery = {"TableName": "model", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    creation, target = {"TableName": "model", "BackupName": "first"}, {"TargetTableName": "restored"}
    client.UpdateContinuousBackups(**recovery)
    arn = {"BackupArn": client.CreateBackup(**creation)["BackupDetails"]["BackupArn"]}
    wait_until(lambda: client.ListBackups()["BackupSummaries"][0]["BackupStatus"] == "AVAILABLE", "a backup")
    return {"UpdateContinuousBackups": [recovery], "CreateBackup": [creation], "DescribeBackup": [arn],
            "DeleteBackup": [arn], "ListBackups": [{}], "RestoreTableFromBackup": [target | arn],
            "RestoreTableToPointInTime": [{**target, "SourceTableName": "model", "RestoreDateTime": time.time()}]}


def item_requests():
    name = {"TableName": "model"}
    key, put = {**name, "Key": item(id="a")}, {**name, "Item": item(id="a")}
    equal = {"ComparisonOperator": "EQ", "AttributeValueList": [typed("a")]}
    expected = {"Expected": {"v": equal}}
    select, delete = ({"Statement": f"{verb} FROM model WHERE id = 'a'"} for verb in ("SELECT *", "DELETE"))
    query = {**name, "KeyConditions": {"id": equal}}
    actions = {"Put": put, "Delete": key, "Update": {**key, "UpdateExpression": "REMOVE v"},
               "ConditionCheck": {**key, "ConditionExpression": "attribute_exists(v)"}}
    writes = ({"PutRequest": {"Item": item(id="a")}}, {"DeleteRequest": {"Key": item(id="a")}})
    return {
        "GetItem": [key], "PutItem": [put, put | expected], "DeleteItem": [key, key | expected],
        "UpdateItem": [key, {**key, **expected, "AttributeUpdates": {"v": {"Action": "DELETE"}}}],
        "Query": [query, {**query, "QueryFilter": {"v": equal}}], "Scan": [name, {**name, "ScanFilter": {"v": equal}}],
        "BatchGetItem": [{"RequestItems": {"model": {"Keys": [item(id="a")]}}}],
        "BatchWriteItem": [{"RequestItems": {"model": [write]}} for write in writes],
        "TransactGetItems": [{"TransactItems": [{"Get": key}]}],
        "TransactWriteItems": [{"TransactItems": [{kind: action}]} for kind, action in actions.items()],
        "ExecuteStatement": [select, delete], "BatchExecuteStatement": [{"Statements": [select]}],
        "ExecuteTransaction": [{"TransactStatements": [delete]}],
    }


def complaint(client, operation, request, path, member):
    """Empty if the request succeeds, or lacks the path."""
    inner = request = json.loads(json.dumps(request))
    for step in path:
        if step == "*":
            step = 0 if isinstance(inner, list) else next(iter(inner))
        elif step not in inner:
            return ""
        inner = inner[step]
    inner[member] = UNFIT
    try:
        reply = getattr(client, operation)(**request)
    except ApiError as error:
        return error.message
    return str(reply["Responses"][0].get("Error")) if operation == "BatchExecuteStatement" else ""


def test_no_parameter_is_dropped(cluster):
    client = Client(cluster.nodes[0])
    client.create("model", ["id"], {"id": "S"}, GlobalSecondaryIndexes=[index("old", "id")],
                  StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
    requests = table_requests(client.DescribeTable(TableName="model")["Table"]) | item_requests()
    requests |= backup_requests(client)
    dropped = []
    for (operation, *path), members in structures():
        if operation in EMPTY_LISTS:
            assert getattr(client, operation)() == {EMPTY_LISTS[operation]: []}
        elif operation in NEVER_FOUND:
            assert client.error_of(operation).name == f"{NEVER_FOUND[operation]}NotFoundException"
        elif operation not in requests:
            assert f"does not support {operation}" in client.error_of(operation).message
        else:
            dropped += [(operation, *path, member) for member in members if member not in ONLY_FOR_ENABLING and not any(
                member in complaint(client, operation, request, path, member) for request in requests[operation])]
    assert not dropped, dropped


def test_acl_rules_can_name_every_operation(cluster):
    for (operation, *_), _ in structures():
        assert cluster.nodes[0].ask("ACL", "SETUSER", "limited", f"-dynamodb|{operation}") == "OK", operation


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(1, dynamodb=True), globals()))
