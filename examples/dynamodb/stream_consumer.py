#!/usr/bin/python3
"""Prints every change of a table that has a stream.

    export AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any AWS_DEFAULT_REGION=local
    python3 examples/dynamodb/stream_consumer.py http://127.0.0.1:9001 TABLE

When a table grows, a shard closes and gets children. The consumer finishes each parent before it starts the children,
so that the changes of an item stay in order. To continue after a restart, save each shard's last SequenceNumber, and
start with AFTER_SEQUENCE_NUMBER.
"""

import json
import sys
import time
from typing import Any

import boto3  # type: ignore  # boto3 has no annotations


def shards(streams: Any, arn: str, **start: str) -> list[Any]:
    page = streams.describe_stream(StreamArn=arn, **start)["StreamDescription"]
    last = page.get("LastEvaluatedShardId")
    return [*page["Shards"], *(shards(streams, arn, ExclusiveStartShardId=last) if last else [])]


def main(endpoint: str, table: str) -> None:
    streams = boto3.client("dynamodbstreams", endpoint_url=endpoint)
    arn = streams.list_streams(TableName=table)["Streams"][0]["StreamArn"]
    iterators: dict[str, str] = {}
    finished: set[str] = set()
    while True:
        parent_of = {shard["ShardId"]: shard.get("ParentShardId") for shard in shards(streams, arn)
                     if shard["ShardId"] not in finished}
        for shard, parent in parent_of.items():
            if parent in parent_of:
                continue
            iterator = iterators.get(shard) or streams.get_shard_iterator(
                StreamArn=arn, ShardId=shard, ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
            page = streams.get_records(ShardIterator=iterator)
            for record in page["Records"]:
                print(record["eventName"], json.dumps(record["dynamodb"]["Keys"]), flush=True)
            iterators[shard] = page.get("NextShardIterator")
            if not iterators[shard]:
                finished.add(shard)
        time.sleep(0.25)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
