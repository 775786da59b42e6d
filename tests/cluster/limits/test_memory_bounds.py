"""No command, transaction or reply takes a node past its memory-limit: it is done within the limit, or refused with
nothing written. Each test has a node of its own, because the kernel keeps only one peak for a process."""

import contextlib
import itertools
import re
import resource
import sys

from harness import Cluster, ReplyError, encode, run_tests, wait_until

MIB = 2**20
LIMIT_MIB = 320
SETTINGS = {"replicas": 1, "storage": "memory", "memory-limit": f"{LIMIT_MIB}mb", "deadline-ms": 60000}


def status_mib_of(node, field):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return int(re.search(rf"{field}:\s+(\d+)", status.read())[1]) // 1024


def peak_mib_of(node):
    return status_mib_of(node, "VmHWM")


@contextlib.contextmanager
def bounded_node(**settings):
    with Cluster(1, settings={**SETTINGS, **settings}) as cluster:
        node = cluster.nodes[0]
        # If the bound is broken, the test fails without taking the machine's memory.
        resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (8 * LIMIT_MIB * MIB,) * 2)
        resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
        with node.connect(120) as client:
            yield node, client
            assert client.command("PING") == "PONG"
        peak_mib = peak_mib_of(node)
        print(f"     peak {peak_mib} MiB")
        assert peak_mib <= LIMIT_MIB, peak_mib


def pipeline(client, commands):
    client.send(b"".join(encode(*words) for words in commands))
    return [client.read_reply(errors_raise=False) for _ in commands]


def expect_refusal(client, phrase, *commands):
    reply = pipeline(client, commands)[-1]
    assert isinstance(reply, ReplyError) and phrase in str(reply), (commands[-1][:2], str(reply)[:200])


def test_a_long_transaction_or_pipeline_on_one_stream():
    entries = [["XADD", "events", "*", "item", number] for number in range(3000)]
    with bounded_node(storage="rocksdb", durability="none") as (_, client):
        assert len(pipeline(client, [["MULTI"], *entries, ["EXEC"]])[-1]) == len(entries)
        pipeline(client, entries[:500])
        assert client.command("XLEN", "events") == 3500


def test_a_transaction_that_its_coordinators_replay():
    fields = [["HSET", "fields", number, "x"] for number in range(1800)]
    with bounded_node() as (_, client):
        replies = pipeline(client, [["WATCH", "other"], ["MULTI"], *fields, ["EXEC"]])
        assert replies[-1] == [1] * len(fields), str(replies[-1])[:200]
        assert client.command("HLEN", "fields") == len(fields)


def test_replies_that_repeat_a_value():
    streams = ["STREAMS", *["stream"] * 4000, *[0] * 4000]
    requests = [[["HMGET", key, *["f"] * 20000]] for key in ("small", "large")]
    requests += [[["HRANDFIELD", key, -20000, "WITHVALUES"]] for key in ("small", "large")]
    requests += [[["XREAD", *streams]], [["XREAD", "BLOCK", 1, *streams]], [["COMMAND", "INFO", *["set"] * 400000]],
                 [["WATCH", "w"], ["MULTI"], ["SET", "w", 1], *[["HGET", "small", "f"]] * 20000, ["EXEC"]]]
    for commands in requests:
        with bounded_node() as (_, client):
            client.command("HSET", "small", "f", b"x" * 100000)
            client.command("HSET", "large", "f", b"x" * 100000, "g", b"y" * 100000)
            client.command("XADD", "stream", "*", "f", b"x" * 500000)
            expect_refusal(client, "longer than 64 MiB", *commands)
            assert client.command("EXISTS", "w") == 0


def test_scripts_that_make_much_from_little():
    keys = [f"key{number}" for number in range(200)]
    scripts = ("for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, 1e7, 'x') end",
               "local s = ('x'):rep(1e6) for i = 1, 2000 do redis.call('SET', KEYS[1], s) end",
               "local s = ('x'):rep(1e6) redis.call('SET', KEYS[1], 1) while true do redis.call('PUBLISH', 1, s) end")
    with bounded_node() as (_, client):
        for script in scripts:
            expect_refusal(client, "needs more memory", ["EVAL", script, len(keys), *keys])
            assert client.command("EXISTS", *keys) == 0


def test_a_script_that_locks_most_of_the_data():
    keys = [f"key{number}" for number in range(70)]
    with bounded_node() as (_, client):
        for key in keys:
            client.command("SETRANGE", key, MIB, "x")
        expect_refusal(client, "needs more memory", ["EVAL", "return 1", len(keys), *keys])
        lengths = [["STRLEN", key] for key in keys]
        assert "needs more memory" in str(pipeline(client, [["MULTI"], *lengths, ["EXEC"]])[-1])
        assert pipeline(client, lengths) == [MIB + 1] * len(keys)


def test_a_command_that_reads_many_large_values_from_other_nodes():
    with Cluster(2, settings=SETTINGS) as cluster:
        for node in cluster.nodes:
            with node.connect(120) as client:
                client.command("SETRANGE", "large", 2 * MIB, "x")
                assert client.command("EXISTS", *["large"] * 400) == 400
        peaks = [peak_mib_of(node) for node in cluster.nodes]
        assert max(peaks) <= LIMIT_MIB, peaks


def fill(client, command, key, count, words_of=lambda number: [number]):
    for first in range(0, count, 20000):
        client.command(command, key, *[word for number in range(first, first + 20000) for word in words_of(number)])


def test_one_command_that_adds_many_elements():
    with bounded_node() as (_, client):
        words = [number for number in range(300000) for _ in range(2)]
        expect_refusal(client, "needs more memory", ["ZADD", "scores", *words])
        assert client.command("EXISTS", "scores") == 0
        assert client.command("ZADD", "scores", *words[:200000]) == 100000


def test_commands_that_decode_many_elements():
    """Each has a node of its own, because the allocator keeps a command's freed memory for some seconds."""
    with bounded_node() as (_, client):
        fill(client, "SADD", "set", 140000)
        expect_refusal(client, "needs more memory", ["SUNION", *["set"] * 8])
    with bounded_node() as (_, client):
        fill(client, "SADD", "set", 140000)
        assert client.command("SUNIONSTORE", "result", "set") == 140000
        assert client.command("RENAME", "result", "renamed") == "OK"
    with bounded_node() as (_, client):
        fill(client, "SADD", "set", 140000)
        assert len(client.command("SUNION", "set", "set")) == 140000


def test_a_command_that_reads_many_large_collections_at_once():
    with bounded_node() as (_, client):
        fill(client, "SADD", "set", 40000, lambda number: [b"%0200d" % number])
        expect_refusal(client, "needs more memory", ["SUNION", *["set"] * 200])
        assert len(client.command("SUNION", "set", "set")) == 40000


def test_a_collection_too_large_to_read_whole_is_scanned_and_trimmed():
    with bounded_node() as (_, client):
        fill(client, "ZADD", "scores", 440000, lambda number: [number, number])
        expect_refusal(client, "needs more memory", ["SORT_RO", "scores"])
        expect_refusal(client, "needs more memory", ["ZRANGE", "scores", 0, -1])
        cursor, found = client.command("ZSCAN", "scores", 0, "COUNT", 10**9)
        assert cursor != b"0" and found
        selection = ["+inf", 400000, "BYSCORE", "REV", "LIMIT", 5, 30000]
        assert client.command("ZRANGESTORE", "top", "scores", *selection) == 30000
        assert client.command("ZRANGE", "top", 0, -1)[::29999] == [b"409995", b"439994"]
        assert client.command("ZREMRANGEBYRANK", "scores", 1, -2) == 439998
        assert client.command("ZRANGE", "scores", 0, -1) == [b"0", b"439999"]


def test_a_collection_on_disk_with_large_elements_is_not_loaded_whole():
    with bounded_node(storage="rocksdb", durability="none") as (node, client):
        for number in range(300):
            client.command("HSET", "hash", number, b"x" * MIB)
        # One command may take half of the limit, on top of what the writes still hold.
        wait_until(lambda: int(node.info()["gramme_storage_memory_bytes"]) < 30 * MIB, "the memtables are flushed")
        expect_refusal(client, "needs more memory", ["HKEYS", "hash"])
        assert len(client.command("HSCAN", "hash", 0)[1]) > 0


def test_the_cache_takes_the_free_memory_and_gives_it_up_for_a_command():
    with bounded_node(storage="rocksdb", durability="none", shards=1) as (node, client):
        fill(client, "ZADD", "scores", 440000, lambda number: [number, number])
        starts = itertools.count(0, 100)

        def write_more():
            start = next(starts)
            pipeline(client, [["SET", number, b"x" * 10000] for number in range(start, start + 100)])
            return int(node.info()["gramme_storage_buffer_bytes"])

        for _ in range(300):
            write_more()
        # The cache shrinks while the memtables fill, and grows again only with further writes.
        wait_until(lambda: write_more() > LIMIT_MIB * MIB // 4, "the cache has a quarter of the memory")
        expect_refusal(client, "needs more memory", ["ZRANGE", "scores", 0, -1])


def test_many_clients_that_do_not_read():
    with bounded_node(shards=1, **{"deadline-ms": 1000}) as (node, client), contextlib.ExitStack() as stack:
        client.command("HSET", "small", "f", b"x" * 100000)
        others = [stack.enter_context(node.connect(120)) for _ in range(30)]
        for other in others:
            other.send(encode("HMGET", "small", *["f"] * 200))
        starts = [other.file.peek(5)[:5] for other in others]
        assert set(starts) == {b"*200\r", b"-BUSY"}, starts
        assert client.command("HLEN", "small") == 1, "short replies are not refused"
        for other in others:
            other.read_reply(errors_raise=False)
        assert len(client.command("HMGET", "small", *["f"] * 200)) == 200


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
