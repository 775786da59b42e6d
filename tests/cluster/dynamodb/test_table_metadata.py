"""Tags, settings, item collection metrics, and the descriptions of features that only AWS has."""

import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, run_tests_on
from support.dynamodb_client import Client, definitions, index, item

CREATION_TAGS = {"gramme:buckets": "8"}


def create(client, name):
    client.create(name, ["id"], {"id": "S"})
    return client.DescribeTable(TableName=name)["Table"]["TableArn"]


def tag_list(tags):
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def tags_of(client, arn):
    return {tag["Key"]: tag["Value"] for tag in client.ListTagsOfResource(ResourceArn=arn)["Tags"]}


def test_tags_are_added_replaced_and_removed_through_any_node(cluster):
    first, second, third = map(Client, cluster.nodes)
    arn = create(first, "tagged")
    first.PutItem(TableName="tagged", Item=item(id="a"))
    second.TagResource(ResourceArn=arn, Tags=tag_list({"team": "a", "Team": "b", "empty": ""}))
    third.TagResource(ResourceArn=arn, Tags=tag_list({"team": "c"}))
    assert tags_of(first, arn) == {**CREATION_TAGS, "team": "c", "Team": "b", "empty": ""}
    first.UntagResource(ResourceArn=arn, TagKeys=["team", "team", *map(str, range(60)), *CREATION_TAGS])
    assert tags_of(second, arn) == {"Team": "b", "empty": ""}
    assert second.GetItem(TableName="tagged", Key=item(id="a")) == {"Item": item(id="a")}
    third.DeleteTable(TableName="tagged")
    assert tags_of(first, create(second, "tagged")) == CREATION_TAGS


def test_concurrent_tags_are_all_kept(cluster):
    client = Client(cluster.nodes[0])
    arn = create(client, "contended")
    tags = {f"key{number}": "v" for number in range(6)}
    with ThreadPoolExecutor(len(tags)) as pool:
        list(pool.map(lambda node, tag: Client(node).TagResource(ResourceArn=arn, Tags=[tag]),
                      cluster.nodes * 2, tag_list(tags)))
    assert tags_of(client, arn) == CREATION_TAGS | tags


def test_the_limits_of_tags_count_characters(cluster):
    client = Client(cluster.nodes[0])
    arn = create(client, "limits")
    longest = {f"{number:𠮷>128}": "𠮷" * 256 for number in range(48)}
    client.TagResource(ResourceArn=arn, Tags=tag_list(longest))
    for tags in ({"": "v"}, {"é" * 129: "v"}, {"k": "v" * 257}, {"k": None}, {"50th": "", "51st": ""}):
        assert client.error_of("TagResource", ResourceArn=arn, Tags=tag_list(tags)).name == "ValidationException"
    client.TagResource(ResourceArn=arn, Tags=tag_list({"50th": ""}))
    assert tags_of(Client(cluster.nodes[1]), arn) == {**CREATION_TAGS, **longest, "50th": ""}


def test_tags_need_the_arn_of_a_table(cluster):
    client = Client(cluster.nodes[0])
    arn = create(client, "named")
    for operation, fields in {"TagResource": {"Tags": tag_list({"k": "v"})}, "UntagResource": {"TagKeys": ["k"]},
                              "ListTagsOfResource": {}}.items():
        assert client.error_of(operation, ResourceArn=arn + "2", **fields).name == "ResourceNotFoundException"
        for wrong in (None, "", "named", arn + "/index/other"):
            assert client.error_of(operation, ResourceArn=wrong, **fields).name == "ValidationException"


def test_item_collection_metrics_need_a_local_index(cluster):
    def metrics(operation, **fields):
        return operation(ReturnItemCollectionMetrics="SIZE", **fields).get("ItemCollectionMetrics")

    client = Client(cluster.nodes[0])
    schema = (["id", "at"], {"id": "S", "at": "N", "rank": "N"})
    client.create("global", *schema, GlobalSecondaryIndexes=[index("by_rank", "rank")])
    client.create("local", *schema, GlobalSecondaryIndexes=[index("by_rank", "rank")],
                  LocalSecondaryIndexes=[index("ranked", "id", "rank")])
    a, b = (item(id=name, at=1) for name in "ab")
    of_a, of_b = ({"ItemCollectionKey": item(id=name), "SizeEstimateRangeGB": [0, 1]} for name in "ab")
    for operation, field in ((client.PutItem, "Item"), (client.UpdateItem, "Key"), (client.DeleteItem, "Key")):
        assert metrics(operation, TableName="local", **{field: a}) == of_a
        assert metrics(operation, TableName="global", **{field: a}) is None
        assert operation(TableName="local", ReturnItemCollectionMetrics="NONE", **{field: a}) == {}
    writes = [{"PutRequest": {"Item": a}}, {"DeleteRequest": {"Key": b}}, {"PutRequest": {"Item": a | item(at=2)}}]
    assert metrics(client.BatchWriteItem, RequestItems={"global": writes, "local": writes}) == {"local": [of_a, of_b]}
    assert metrics(client.TransactWriteItems, TransactItems=[
        {"ConditionCheck": {"TableName": "local", "Key": a, "ConditionExpression": "attribute_exists(id)"}},
        {"Put": {"TableName": "local", "Item": b}}, {"Put": {"TableName": "global", "Item": b}}]) == {"local": [of_b]}
    error = client.error_of("PutItem", TableName="local", Item=a, ReturnItemCollectionMetrics="ALL")
    assert error.name == "ValidationException"


def test_the_features_of_aws_are_described_as_off(cluster):
    node = cluster.nodes[1]
    client = Client(node)
    arn = create(client, "plain")
    for operation, reply in {
        "DescribeContinuousBackups": {"ContinuousBackupsDescription": {
            "ContinuousBackupsStatus": "ENABLED",
            "PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "DISABLED"}}},
        "DescribeContributorInsights": {"TableName": "plain", "ContributorInsightsStatus": "DISABLED"},
        "DescribeKinesisStreamingDestination": {"TableName": "plain", "KinesisDataStreamDestinations": []},
    }.items():
        assert [getattr(client, operation)(TableName=name) for name in ("plain", arn)] == [reply, reply]
        missing = "Table" if operation == "DescribeContinuousBackups" else "Resource"
        assert client.error_of(operation, TableName="missing").name == f"{missing}NotFoundException"
        assert client.error_of(operation).name == "ValidationException"
    assert client.DescribeEndpoints()["Endpoints"][0]["Address"] == f"{node.host}:{node.dynamodb_port}"
    assert node.ask("GRAMME.DYNAMODB", "DescribeEndpoints", "{}")[0] == 200
    assert client.DescribeLimits()["TableMaxWriteCapacityUnits"] == 40000
    error = client.error_of("ImportTable")
    assert error.name == "UnknownOperationException" and "does not support ImportTable" in error.message


def test_the_features_of_aws_can_be_turned_off_but_not_on(cluster):
    client = Client(cluster.nodes[0])
    arn = create(client, "off")
    described = client.DescribeContributorInsights(TableName="off")
    assert client.UpdateContributorInsights(TableName="off", ContributorInsightsAction="DISABLE") == described
    error = client.error_of("UpdateContributorInsights", TableName="off", ContributorInsightsAction="ENABLE")
    assert "does not support" in error.message
    for field, off, on in (("VectorIndexUpdates", [], [{"Delete": {"IndexName": "similar"}}]),
                           ("GlobalTableSettingsReplicationMode", "DISABLED", "ENABLED")):
        client.UpdateTable(TableName="off", **{field: off})
        assert f"does not support {field}" in client.error_of("UpdateTable", TableName="off", **{field: on}).message
    assert client.DeleteResourcePolicy(ResourceArn=arn) == {}
    assert client.error_of("GetResourcePolicy", ResourceArn=arn).name == "PolicyNotFoundException"


def test_capacity_settings_are_reported_back(cluster):
    def settings(units):
        return {"OnDemandThroughput": {"MaxReadRequestUnits": units, "MaxWriteRequestUnits": units + 1},
                "WarmThroughput": {"ReadUnitsPerSecond": units + 2, "WriteUnitsPerSecond": units + 3}}

    def reported():
        table = client.DescribeTable(TableName="warm")["Table"]
        return [[*part.get("OnDemandThroughput", {}).values(), *part["WarmThroughput"].values()]
                for part in (table, *table["GlobalSecondaryIndexes"])]

    client = Client(cluster.nodes[0])
    client.create("warm", ["id"], {"id": "S"}, GlobalSecondaryIndexes=[index("same", "id") | settings(5)],
                  **settings(1))
    assert reported() == [[1, 2, 3, 4, "ACTIVE"], [5, 6, 7, 8, "ACTIVE"]]
    client.UpdateTable(TableName="warm", OnDemandThroughput={"MaxReadRequestUnits": 9}, GlobalSecondaryIndexUpdates=[
        {"Update": {"IndexName": "same", "WarmThroughput": {"WriteUnitsPerSecond": 9}}}])
    assert reported() == [[9, 2, 3, 4, "ACTIVE"], [5, 6, 7, 9, "ACTIVE"]]
    assert "PAY_PER_REQUEST" in client.error_of("UpdateTable", TableName="warm", GlobalSecondaryIndexUpdates=[
        {"Update": {"IndexName": "same", "ProvisionedThroughput": {"ReadCapacityUnits": 1}}}]).message
    for change in {"Delete": {"IndexName": "same"}}, {"Create": index("same", "id")}:
        client.await_active("warm")
        client.UpdateTable(TableName="warm", AttributeDefinitions=definitions(id="S"),
                           GlobalSecondaryIndexUpdates=[change])
    assert reported()[1] == [12000, 4000, "ACTIVE"]


def test_encryption_is_reported_only_if_the_operator_has_declared_it(cluster):
    def reported(client):
        return client.DescribeTable(TableName="secret")["Table"].get("SSEDescription")

    plain, _, declared = map(Client, cluster.nodes)
    plain.create("secret", ["id"], {"id": "S"}, SSESpecification={"Enabled": True})
    assert reported(plain) is None and reported(declared)["Status"] == "ENABLED"
    arn = "arn:aws:kms:local:000000000000:key/7"
    for key in arn, "7":
        plain.UpdateTable(TableName="secret", SSESpecification={"Enabled": True, "KMSMasterKeyId": key})
        assert reported(declared) == {"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": arn}
    plain.UpdateTable(TableName="secret", SSESpecification={"Enabled": False})
    assert reported(declared) is None


if __name__ == "__main__":
    DECLARATION = {"dynamodb-encrypted-disks": "yes-i-know"}
    sys.exit(run_tests_on(Cluster(3, dynamodb=True, node_settings={2: DECLARATION}), globals()))
