"""A backup in the middle of a bucket's split."""

import sys

from backup.test_backup import Folder, address, gramme
from dynamodb.test_dynamodb_data import ALONE, SMALL
from harness import Cluster, run_tests, wait_until
from support.dynamodb_client import Client, canonical, item


def test_the_parent_counts_until_the_hand_over():
    with Folder() as folder, Cluster(3, settings=SMALL, dynamodb=True) as old, \
            Cluster(1, settings=ALONE, dynamodb=True) as new:
        *running, stopped = old.nodes
        client = Client(running[0])
        client.create("orders", ["id"], {"id": "N"}, buckets="auto")
        client.put_all("orders", [item(id=number) for number in range(50)])
        stopped.stop()  # the hand-over waits for it
        client.tag("orders", {"gramme:split-bytes": "1"})
        wait_until(lambda: client.buckets("orders")[0].get("Percent") == 100, "the child has its copy")
        items = [item(id=number, changed=1) for number in range(10, 60)]
        client.put_all("orders", items)
        for number in range(10):
            client.DeleteItem(TableName="orders", Key=item(id=number))
        assert canonical(client.items("Scan", TableName="orders", ConsistentRead=True)) == canonical(items)
        for node in running:
            assert gramme("backup", f"{node.host}:{node.port}", f"{folder}/{node.id}").returncode == 0
        done = gramme("restore", *(f"{folder}/{node.id}" for node in running), "--into", address(new),
                      "--accept-missing")
        assert done.returncode == 0, done
        assert canonical(Client(new.nodes[0]).items("Scan", TableName="orders")) == canonical(items)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
