"""Tables after the loss of a majority."""

import contextlib
import os
import shutil
import sys

from harness import DETECTING, Cluster, run_tests, wait_until
from support.dynamodb_client import ApiError, Client, index, item


def names_in(client, **fields):
    with contextlib.suppress(ApiError, OSError):
        return sorted(each["name"]["S"] for each in client.items("Scan", TableName="people", **fields))
    return None


def is_rebuilt(client, earlier_stream):
    with contextlib.suppress(ApiError, OSError):
        table = client.DescribeTable(TableName="people")["Table"]
        return table["LatestStreamArn"] != earlier_stream and table["TableStatus"] == "ACTIVE" and all(
            each["IndexStatus"] == "ACTIVE" for each in table["GlobalSecondaryIndexes"])
    return False


def test_an_index_gets_the_items_that_return_with_older_data():
    early, late = [f"early{number}" for number in range(10)], [f"late{number}" for number in range(10)]
    with Cluster(3, dynamodb=True, timeouts=DETECTING, settings={"partitions": 16}) as cluster:
        survivor, returning, lost = cluster.nodes
        client = Client(returning)
        client.create("people", ["name"], {"name": "S", "town": "S"}, GlobalSecondaryIndexes=[index("towns", "town")],
                      StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        client.await_active("people")
        client.put_all("people", [item(name=name, town=name) for name in early])
        stream = client.DescribeTable(TableName="people")["Table"]["LatestStreamArn"]
        wait_until(lambda: names_in(Client(survivor)) == early, "the survivor has the first items")
        assert survivor.stop() == 0
        client.put_all("people", [item(name=name, town=name) for name in late])
        wait_until(lambda: names_in(client, IndexName="towns") == early + late, "the index has all items")

        for node in (returning, lost):
            node.kill()
            os.rename(node.folder, node.folder + ".disk")
            cluster.write_config(node, {"empty-folder": "refill"})
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready()
        client = Client(survivor)
        wait_until(lambda: is_rebuilt(client, stream), "the index is rebuilt without the last items")
        assert names_in(client, ConsistentRead=True) == early

        assert returning.stop() == 0
        shutil.rmtree(returning.folder)
        os.rename(returning.folder + ".disk", returning.folder)
        cluster.write_config(returning, {"accept-older-data": "yes-i-know"})
        returning.start()
        wait_until(lambda: names_in(client, ConsistentRead=True) == early + late, "the items return")
        wait_until(lambda: names_in(client, IndexName="towns") == early + late, "the index has them too")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
