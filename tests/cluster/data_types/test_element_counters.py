"""Increments of hash fields and sorted set members stay exact across restarts and diverged replicas."""

import sys

from harness import Cluster, ReplyError, run_tests, wait_until

SETTINGS = {"exchange-period-ms": 1000, "read-quorum": 1}
RESTARTS = 3
STEP = 1.5
SCRIPT = "return redis.call('HINCRBYFLOAT', KEYS[1], 'scripted', ARGV[1])"
# All keys share a slot, so they have the same replicas.
HASHES = ("{k}small", "{k}large")
BOARD = "{k}board"
ELEMENTS = 3 * len(HASHES) + 1


def fill_large_hash(client):
    for batch in range(3):
        client.command("HSET", "{k}large", *(word for i in range(400) for word in (f"{batch}:{i}", "x" * 200)))


def increment_all(node):
    with node.connect() as client:
        client.command("ZINCRBY", BOARD, STEP, "member")
        for key in HASHES:
            client.command("HINCRBYFLOAT", key, "plain", STEP)
            client.command("EVAL", SCRIPT, 1, key, STEP)
            client.command("MULTI")
            client.command("HINCRBYFLOAT", key, "queued", STEP)
            client.command("HGET", key, "queued")
            client.command("EXEC")


def values_at(node):
    with node.connect() as client:
        values = [value for key in HASHES for value in client.command("HMGET", key, "plain", "scripted", "queued")]
        return [float(value or 0) for value in [*values, client.command("ZSCORE", BOARD, "member")]]


def expect_increments(cluster, count):
    wait_until(lambda: all(values_at(node) == [count * STEP] * ELEMENTS for node in cluster.nodes),
               f"every node shows {count} increments of each element")


def serves_with(node, member_count):
    try:
        if node.info("cluster").get("gramme_members_reachable") != str(member_count):
            return False
        with node.connect() as client:
            client.command("EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "{k}probe")
        return True
    except (OSError, ReplyError):
        return False


def wait_connected(nodes):
    wait_until(lambda: all(serves_with(node, len(nodes)) for node in nodes),
               f"{len(nodes)} nodes take writes, and reach each other but no other node")


def run_only(cluster, nodes):
    for node in cluster.nodes:
        if node not in nodes and node.is_running():
            assert node.stop() == 0
    for node in nodes:
        if not node.is_running():
            node.start()
    wait_connected(nodes)


def restart(cluster, node):
    assert node.stop() == 0
    run_only(cluster, cluster.nodes)


def test_increments_stay_exact():
    with Cluster(4, settings=SETTINGS) as cluster:
        wait_connected(cluster.nodes)
        (first, second, third), (fallback,) = cluster.replicas_and_others(BOARD)
        with first.connect() as client:
            fill_large_hash(client)
        for _ in range(RESTARTS):
            increment_all(first)
            restart(cluster, first)
        expect_increments(cluster, RESTARTS)

        # The two sides take turns, so neither sees the other's increments, as in a network partition.
        for side in ([first, fallback], [second, third]):
            run_only(cluster, side)
            increment_all(side[0])
        run_only(cluster, cluster.nodes)
        expect_increments(cluster, RESTARTS + 2)

        increment_all(first)
        expect_increments(cluster, RESTARTS + 3)


def test_a_field_with_a_name_longer_than_a_tree_node():
    name = b"n" * 3000
    with Cluster(1, settings={"replicas": 1}) as cluster, cluster.nodes[0].connect() as client:
        fill_large_hash(client)
        client.command("HSET", "{k}large", name, 1)
        for _ in range(24):
            client.command("HINCRBYFLOAT", "{k}large", name, STEP)
        reply = client.command("HGETALL", "{k}large")
        assert dict(zip(reply[::2], reply[1::2])).get(name) == b"37"
        assert client.command("HLEN", "{k}large") == 1201


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
