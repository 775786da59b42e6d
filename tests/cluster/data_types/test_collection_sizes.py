"""A collection follows the same rules at every size, and the cost of a write does not grow with it."""

import sys

from harness import Cluster, run_tests, wait_until
from support.links import LinkedCluster

SIZES = {"small": 1, "large": 200}  # elements of 2,000 bytes
VALUE = "x" * 2000


def wait_until_each_reaches(cluster, count):
    for node in cluster.nodes:
        node.wait_reachable(count)


def key_of_first_two(cluster, prefix):
    """A key that has two of its three replicas on the first two nodes."""
    keys = (f"{prefix}:{number}" for number in range(1000))
    return next(key for key in keys if cluster.replicas_and_others(key)[1][0].index >= 2)


def test_the_side_with_one_replica_adds_to_what_the_other_side_has_replaced():
    with LinkedCluster(4, settings={"exchange-period-ms": 1000}) as cluster:
        clients = [node.connect() for node in cluster.nodes]
        left, right = clients[0], clients[2]
        keys = {(size, fate): key_of_first_two(cluster, f"{size}:{fate}")
                for size in SIZES for fate in ("expired", "replaced", "list")}
        for (size, fate), key in keys.items():
            words = [word for number in range(SIZES[size]) for word in (f"old {number}", VALUE)]
            left.command(*(["RPUSH", key, *words[1::2]] if fate == "list" else ["HSET", key, *words]))
            wait_until(lambda: all(replica.get("elements") == SIZES[size]
                                   for replica in cluster.nodes[0].explain([key])[0]), "each replica has it")
        cluster.links.cut([0, 1], [2, 3])
        wait_until_each_reaches(cluster, 2)
        for size in SIZES:
            assert left.command("PEXPIRE", keys[size, "expired"], 100) == 1
            assert left.command("SET", keys[size, "replaced"], "text") == "OK"
            wait_until(lambda: left.command("EXISTS", keys[size, "expired"]) == 0, "the key expires")
            for fate in ("expired", "replaced"):
                assert right.command("HSET", keys[size, fate], "new", 1) == 1
            for count, client in enumerate(clients[2:] * 2, 1):
                assert client.command("RPUSH", keys[size, "list"], "new") == SIZES[size] + count
        cluster.links.heal()
        wait_until_each_reaches(cluster, 4)
        for (size, fate), key in keys.items():
            command, wanted = ("LLEN", SIZES[size] + 4) if fate == "list" else ("HKEYS", [b"new"])
            wait_until(lambda: len({replica.get("context") for replica in cluster.nodes[0].explain([key])[0]}) == 1,
                       f"the replicas of {key} agree")
            assert [client.command(command, key) for client in clients] == [wanted] * 4, key


def test_one_zadd_writes_little_of_a_sorted_set():
    def written_bytes():
        total = 0
        for node in cluster.nodes:
            with open(f"/proc/{node.process.pid}/io", encoding="ascii") as file:
                total += int(dict(line.split(":") for line in file)["wchar"])
        return total

    writes = 200
    with Cluster(3) as cluster, cluster.nodes[0].connect() as client:
        client.command("ZADD", "board", *[word for number in range(1000) for word in (number, f"player:{number}")])
        before = written_bytes()
        for number in range(writes):
            client.command("ZADD", "board", 1000 + number, f"player:{number}")
        bytes_each = (written_bytes() - before) // writes
        print(f"     {bytes_each} bytes to disks and sockets for each ZADD")
        assert bytes_each < 20_000


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
