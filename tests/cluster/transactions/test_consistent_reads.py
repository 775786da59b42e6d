"""A transaction that reads several keys sees one state of them, whatever their types, sizes and slots. Writers move
things between keys with scripts, and readers at another node check that the total never changes."""

import contextlib
import sys
import threading

from harness import Cluster, ReplyError, encode, run_tests_on

PADDING = "x" * 200  # 800 elements of this size make a collection with a tree of several levels


def transaction(client, commands):
    client.send(b"".join(encode(*words) for words in [["MULTI"], *commands, ["EXEC"]]))
    return [client.read_reply() for _ in range(len(commands) + 2)][-1]


@contextlib.contextmanager
def running(node, script, *keys):
    """Runs the script in a loop, with its keys in both orders. Gives the list of finished runs."""
    runs, errors, is_over = [], [], threading.Event()

    def repeat():
        try:
            with node.connect() as client:
                while not is_over.is_set():
                    order = keys if len(runs) % 6 < 3 else keys[::-1]
                    runs.append(client.command("EVAL", script, len(keys), *order))
        except Exception as error:  # reported by the test's own thread
            errors.append(error)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield runs, errors
    finally:
        is_over.set()
        thread.join()
    assert not errors, errors


def check(cluster, script, keys, commands, total_of, rounds=100):
    """Reads until both the reader and the writer have had that many turns."""
    with cluster.nodes[1].connect() as client:
        expected = total_of(transaction(client, commands))
        with running(cluster.nodes[0], script, *keys) as (runs, errors):
            reads = 0
            while (reads < rounds or len(runs) < rounds) and not errors:
                assert total_of(transaction(client, commands)) == expected, commands[:2]
                reads += 1


def total(values):
    return sum(int(value or 0) for value in values)


TRANSFER = "redis.call('DECRBY', KEYS[1], 5) redis.call('INCRBY', KEYS[2], 5)"


def test_strings_in_different_slots(cluster):
    keys = ["alice", "bob"]
    check(cluster, TRANSFER, keys, [["GET", key] for key in keys], total)
    check(cluster, TRANSFER, keys, [["MGET", *keys]], lambda replies: total(replies[0]))
    check(cluster, TRANSFER, keys, [["GET", "alice"], ["SET", "seen", 1], ["GET", "bob"]],
          lambda replies: total(replies[::2]))


def test_thousands_of_keys(cluster):
    for count in 300, 6000:
        keys = [f"account:{count}:{number}" for number in range(count)]
        check(cluster, TRANSFER, [keys[0], keys[-1]], [["GET", key] for key in keys], total, rounds=8)


def test_collections_small_and_large(cluster):
    kinds = {
        "list": ("RPUSH", "redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT')", ["LLEN"], ["LRANGE", 0, -1]),
        "set": ("SADD", "redis.call('SADD', KEYS[2], redis.call('SPOP', KEYS[1]))", ["SCARD"], ["SMEMBERS"]),
        "zset": ("ZADD", "redis.call('ZADD', KEYS[2], 1, redis.call('ZPOPMIN', KEYS[1])[1])", ["ZCARD"],
                 ["ZRANGE", 0, -1]),
    }
    for kind, (add, script, count, read_all) in kinds.items():
        for size in 10, 800:
            keys = [f"{kind}:{size}:{side}" for side in "ab"]
            with cluster.nodes[0].connect() as client:
                for key in keys:
                    elements = [[1] * (kind == "zset") + [f"{key}:{number}{PADDING}"] for number in range(size)]
                    client.command(add, key, *[word for element in elements for word in element])
            check(cluster, script, keys, [[count[0], key] for key in keys], sum, rounds=40)
            check(cluster, script, keys, [[read_all[0], key, *read_all[1:]] for key in keys],
                  lambda replies: sorted(replies[0] + replies[1]), rounds=20)


def test_a_block_of_reads_past_the_limits_fails(cluster):
    with cluster.nodes[2].connect() as client:
        for key in "long:a", "long:b":
            client.command("SET", key, b"v" * 2**20)
        assert cluster.nodes[2].info()["gramme_transactions_unisolated"] == "0"
        assert transaction(client, [["GET", "long:a"], ["GET", "long:b"]] * 10) == [b"v" * 2**20] * 20
        assert cluster.nodes[2].info()["gramme_transactions_unisolated"] == "0"
        try:
            transaction(client, [["GET", "long:a"], ["GET", "long:b"]] * 35)
            raise AssertionError("EXEC returned more than 64 MiB")
        except ReplyError as error:
            assert "the reply would be longer" in str(error), error
        assert client.command("PING") == "PONG"


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(settings={"storage": "memory", "deadline-ms": 10000, "shards": 2}), globals()))
