"""The positions from which a consumer can read a stream."""

import json
import sys
import time

from harness import Cluster, run_tests, wait_until
from support.dynamodb_client import ApiError, Client, item

HOUR_S = 3600


class Consumer(Client):
    """Reads a new table with one shard. It uses the Redis port, where a request needs no timely signature."""

    def __init__(self, node, buckets=1):
        self.node = node
        self.create("logged", ["id"], {"id": "N"}, buckets=buckets,
                    StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        self.arn = self.DescribeTable(TableName="logged")["Table"]["LatestStreamArn"]
        (self.shard,) = self.DescribeStream(StreamArn=self.arn)["StreamDescription"]["Shards"]

    def send(self, operation, body):
        status, reply = self.node.ask("GRAMME.DYNAMODB", operation, body)
        if status != 200:
            raise ApiError(status, json.loads(reply))
        return json.loads(reply)

    def write(self, *ids):
        for number in ids:
            self.PutItem(TableName="logged", Item=item(id=number))

    def position(self, kind, **more):
        return self.GetShardIterator(StreamArn=self.arn, ShardId=self.shard["ShardId"], ShardIteratorType=kind, **more)

    def read(self, kind, **more):
        """The ids of the items, or the name of the error."""
        try:
            records = self.GetRecords(**self.position(kind, **more))["Records"]
        except ApiError as error:
            return error.name
        return [int(record["dynamodb"]["Keys"]["id"]["N"]) for record in records]


def set_clock_ahead(node, hours):
    node.stop()
    node.environment["GRAMME_CLOCK_OFFSET_MS"] = str(int(hours * HOUR_S * 1000))
    node.start()


def test_positions_in_a_stream_that_is_a_day_old():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        consumer = Consumer(node)
        children = {"StreamArn": consumer.arn,
                    "ShardFilter": {"Type": "CHILD_SHARDS", "ShardId": consumer.shard["ShardId"]}}
        assert consumer.DescribeStream(**children)["StreamDescription"]["Shards"] == []
        children["ShardFilter"]["ShardId"] += "0"
        assert consumer.error_of("DescribeStream", **children).name == "ResourceNotFoundException"
        assert consumer.read("AT_TIMESTAMP", Timestamp=1) == []
        consumer.write(1, 2)
        first, last = (record["dynamodb"]["SequenceNumber"] for record in consumer.stream_records("logged"))
        set_clock_ahead(node, 23.9)
        held = consumer.position("AFTER_SEQUENCE_NUMBER", SequenceNumber=first)

        set_clock_ahead(node, 24.05)
        wait_until(lambda: consumer.read("TRIM_HORIZON") == [], "the records are trimmed")
        start = consumer.shard["SequenceNumberRange"]["StartingSequenceNumber"]
        for newer in [], [3, 4, 5]:
            consumer.write(*newer)
            assert consumer.error_of("GetRecords", **held).name == "TrimmedDataAccessException"
            for kind, number in ("AT", first), ("AFTER", first), ("AT", last):
                assert consumer.read(f"{kind}_SEQUENCE_NUMBER", SequenceNumber=number) == "TrimmedDataAccessException"
            assert consumer.read("AFTER_SEQUENCE_NUMBER", SequenceNumber=last) == newer
            assert consumer.read("AT_SEQUENCE_NUMBER", SequenceNumber=start) == newer

        set_clock_ahead(node, 26)
        consumer.write(6, 7)
        set_clock_ahead(node, 28)
        for hours, ids in {0: [3, 4, 5, 6, 7], 25: [6, 7], 27: [], 29: "ValidationException"}.items():
            assert consumer.read("AT_TIMESTAMP", Timestamp=time.time() + hours * HOUR_S) == ids, hours


def test_a_shard_of_a_growing_table_closes_after_four_hours():
    with Cluster(1) as cluster:
        consumer = Consumer(cluster.nodes[0], "auto")
        consumer.write(1, 2)
        set_clock_ahead(cluster.nodes[0], 5)
        wait_until(lambda: "NextShardIterator" not in consumer.GetRecords(**consumer.position("LATEST")),
                   "the shard closes without a write")
        consumer.write(3)
        parent, child = consumer.DescribeStream(StreamArn=consumer.arn)["StreamDescription"]["Shards"]
        children = consumer.DescribeStream(StreamArn=consumer.arn,
                                           ShardFilter={"Type": "CHILD_SHARDS", "ShardId": parent["ShardId"]})
        assert children["StreamDescription"]["Shards"] == [child] and child["ParentShardId"] == parent["ShardId"]
        end = parent["SequenceNumberRange"]["EndingSequenceNumber"]
        (start,) = child["SequenceNumberRange"].values()
        assert end < start and consumer.read("TRIM_HORIZON") == [1, 2]
        for position in consumer.position("LATEST"), consumer.position("AFTER_SEQUENCE_NUMBER", SequenceNumber=end):
            assert consumer.GetRecords(**position) == {"Records": []}
        consumer.shard = child
        assert consumer.read("TRIM_HORIZON") == consumer.read("AT_SEQUENCE_NUMBER", SequenceNumber=start) == [3]
        assert consumer.read("AT_TIMESTAMP", Timestamp=1) == [3]

        consumer.UpdateTable(TableName="logged", StreamSpecification={"StreamEnabled": False})
        set_clock_ahead(cluster.nodes[0], 10)
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        table = consumer.UpdateTable(TableName="logged", StreamSpecification=stream)["TableDescription"]
        consumer.write(4)
        shards = consumer.DescribeStream(StreamArn=table["LatestStreamArn"])["StreamDescription"]["Shards"]
        assert len(shards) == 1, "a new stream does not inherit the closing time"


def test_the_filter_finds_both_children_of_each_split():
    with Cluster(1, settings={"shards": 4}) as cluster:
        consumer = Consumer(cluster.nodes[0], "auto")

        def shards(**fields):
            return consumer.DescribeStream(StreamArn=consumer.arn, **fields)["StreamDescription"]["Shards"]

        consumer.write(1, 2, 3, 4)
        consumer.tag("logged", {"gramme:split-bytes": "1"})
        wait_until(lambda: len(shards()) == 7, "each item has a bucket")
        for parent in (shard["ShardId"] for shard in shards()):
            assert shards(ShardFilter={"Type": "CHILD_SHARDS", "ShardId": parent}) == \
                [shard for shard in shards() if shard.get("ParentShardId") == parent]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
