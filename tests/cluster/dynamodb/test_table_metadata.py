"""Tags, item collection metrics, and the descriptions of features that only AWS has."""

import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, run_tests_on
from support.dynamodb_client import Client, index, item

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
    first.UntagResource(ResourceArn=arn, TagKeys=["team", "team", "unknown", *CREATION_TAGS])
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
    writes = [{"PutRequest": {"Item": a}}, {"DeleteRequest": {"Key": b}}]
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
            "ContinuousBackupsStatus": "DISABLED",
            "PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "DISABLED"}}},
        "DescribeContributorInsights": {"TableName": "plain", "ContributorInsightsStatus": "DISABLED"},
        "DescribeKinesisStreamingDestination": {"TableName": "plain", "KinesisDataStreamDestinations": []},
    }.items():
        assert [getattr(client, operation)(TableName=name) for name in ("plain", arn)] == [reply, reply]
        assert client.error_of(operation, TableName="missing").name == "ResourceNotFoundException"
        assert client.error_of(operation).name == "ValidationException"
    assert client.DescribeEndpoints()["Endpoints"][0]["Address"] == f"{node.host}:{node.dynamodb_port}"
    assert node.ask("GRAMME.DYNAMODB", "DescribeEndpoints", "{}")[0] == 200
    assert client.DescribeLimits()["TableMaxWriteCapacityUnits"] == 40000
    error = client.error_of("CreateBackup", TableName="plain", BackupName="copy")
    assert error.name == "UnknownOperationException" and "does not support CreateBackup" in error.message


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, dynamodb=True), globals()))
