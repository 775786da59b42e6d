"""Memory and disk give out: what only makes things faster gives way first, and writes go on."""

import sys

from harness import Cluster, encode, replies, run_tests, wait_until
from storage.test_failing_disk import FailingDisk
from support.dynamodb_client import ApiError, Client, index, item

ALONE = {"replicas": 1}
MIB = 1024 * 1024


def write(node, numbers, size):
    """A few megabytes at a time."""
    for first in numbers[::100]:
        requests = [encode("SET", f"key{number}", str(number).zfill(size)) for number in range(first, first + 100)]
        refused = [reply for reply in replies(node, requests, 60) if reply != "OK"]
        assert not refused, (len(refused), refused[0])


def test_reading_much_leaves_room_for_writes():
    """More than the node may take is written and read, in values that lie in blocks beside others."""
    limit, count, size = 128 * MIB, 3500, 50000
    with Cluster(1, settings={**ALONE, "memory-limit": "128mb"}) as cluster:
        node = cluster.nodes[0]
        write(node, range(count), size)
        for _ in range(2):
            for first in range(0, count, 500):
                found = replies(node, [encode("GET", f"key{number}") for number in range(first, first + 500)], 60)
                assert all(value == (b"%d" % number).zfill(size) for number, value in enumerate(found, first))
            write(node, range(200), size)
        assert node.info("memory")["gramme_memory_is_short"] == "0" and "memory-short" not in node.log_text()
        print(f"     {node.resident_bytes() // MIB} of {limit // MIB} MiB")


def full_disks(cluster, count):
    disks = [FailingDisk(cluster, node) for node in cluster.nodes[:count]]
    cluster.start()
    return disks


def is_full(node):
    return node.info("persistence")["gramme_store"] == "full"


def refusal(node, *words):
    with node.connect() as connection:
        connection.send(encode(*words))
        return str(connection.read_reply(errors_raise=False))


def test_a_full_disk_refuses_values_and_takes_them_again():
    with Cluster(1, start=False, settings=ALONE) as cluster:
        node, (disk,) = cluster.nodes[0], full_disks(cluster, 1)
        write(node, range(100), 100)
        assert refusal(node, "HSET", "hash", "field", "v") == "1"
        disk.does("full")
        wait_until(lambda: is_full(node), "it knows")
        wait_until(lambda: "disk is full" in refusal(node, "SET", "key1", "v"), "it says so")
        with node.connect() as connection:
            assert connection.command("DEL", "key2") == 1, "what gives room is taken"
            assert connection.command("DEL", "hash") == 1
            assert len(connection.command("GET", "key3")) == 100
        disk.does("work")
        wait_until(lambda: "OK" in refusal(node, "SET", "key1", "v"), "it takes values again")


def test_one_full_disk_of_three_refuses_nothing():
    with Cluster(3, start=False) as cluster:
        (disk,) = full_disks(cluster, 1)
        disk.does("full")
        wait_until(lambda: is_full(cluster.nodes[0]), "it knows")
        for node in cluster.nodes:
            write(node, range(200), 100)
        disk.does("work")


def test_all_owners_are_full():
    with Cluster(4, start=False) as cluster:
        disks = full_disks(cluster, 3)
        for disk in disks:
            disk.does("full")
        for node in cluster.nodes[:3]:
            wait_until(lambda node=node: is_full(node), "it knows")

        def one_says_so():  # a node's shards learn it a moment after INFO tells it
            return any("disk is full" in refusal(cluster.nodes[number % 3], "SET", f"k{number}", "v") for number in range(30))

        wait_until(one_says_so, "a value that only full disks could take is refused in words")


def test_a_table_can_be_deleted_from_full_disks():
    def error_of(operation, **fields):
        try:
            getattr(client, operation)(TableName="old", **fields)
            return ""
        except ApiError as error:
            return str(error)

    with Cluster(3, start=False, dynamodb=True) as cluster:
        disks = full_disks(cluster, 3)
        client = Client(cluster.nodes[0])
        client.create("old", ["id"], {"id": "N", "n": "N"}, buckets=8, GlobalSecondaryIndexes=[index("by_n", "n")])
        client.put_all("old", [item(id=number, n=1) for number in range(5)])
        for disk in disks:
            disk.does("full")
        for node in cluster.nodes:
            wait_until(lambda node=node: all("disk is full" in refusal(node, "SET", f"k{n}", "v") for n in range(30)),
                       "every shard knows that its disk is full")
        assert "disk is full" in error_of("PutItem", Item=item(id=9))
        client.DeleteTable(TableName="old")
        assert error_of("DescribeTable").startswith("ResourceNotFoundException")
        for disk in disks:
            disk.does("work")
        for node in cluster.nodes:
            wait_until(lambda node=node: all(refusal(node, "SET", f"k{n}", "v") == "OK" for n in range(30)),
                       "every shard has room again")
        client.create("old", ["id"], {"id": "N"})
        assert Client(cluster.nodes[1]).items("Scan", TableName="old") == []


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
