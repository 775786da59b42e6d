"""Commands for keys of any type, on short and long streams, compared with Redis. They run alone, in MULTI and in
scripts, through a replica of the stream and through a node that is not one."""

import sys

from servers import MOVED_OFFSET, RedisCluster, harness

FILL = "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-1', 'field', ('x'):rep(100) .. i) end"
CALL = "return redis.call(unpack(ARGV))"
LENGTHS = (3, 400)  # within the header, and a tree of several levels
# S is the stream. T is a key of another slot, and U is a key of the stream's slot.
STORIES = (
    "TYPE S; EXISTS S S; TOUCH S; TTL S; PTTL S; OBJECT ENCODING S; GET S; MGET S; LPUSH S a; HSET S a b; INCR S; "
    "SETNX S v; SET S v NX; SET S v GET; GETDEL S; GETEX S; STRLEN S; SUNION S; SORT S; PERSIST S",
    "EXPIREAT S 4000000000; XADD S 900-1 a b; XTRIM S MAXLEN 2; EXPIRETIME S; EXPIREAT S 3900000000 GT; EXPIRETIME S; "
    "PERSIST S; TTL S",
    "EXPIREAT S 4000000000; DEL S; XADD S 1-1 a b",
    "PEXPIREAT S 1; EXISTS S; XADD S 1-1 a b",
    "UNLINK S T; UNLINK S; XADD S NOMKSTREAM 1-1 a b",
    "DEL S; HSET S a b; TYPE S; HGETALL S; EXPIREAT S 4000000000; EXPIRETIME S; DEL S; INCR S; DEL S; XADD S 1-1 a b",
    "SET S v XX; GET S; XADD S 1-1 a b; APPEND S w; DEL S; XADD S 1-1 a b",
    "EXPIREAT S 4000000000; SET S v KEEPTTL; GET S",
    "MSET S v T w; GET S",
    "SADD T a b; SUNIONSTORE S T; SCARD S",
    "SINTERSTORE S T",
    "EXPIREAT S 4000000000; RENAME S T; XADD T 2-1 a b; XADD T 900-1 a b; RENAMENX T U; RENAME U S; RENAME S S",
    "XADD T 900-1 a b; RENAMENX T S; RENAME T S",
    "SET T v; RENAME T S; GET S",
    "RPUSH T a b; COPY T S REPLACE; LRANGE S 0 -1",
    "XADD S 900-1 a b; XDEL S 900-1; COPY S T; COPY S U; COPY S T; XDEL S 2-1; COPY S T REPLACE; XADD T 800-1 a b",
    "XTRIM S MAXLEN 0; COPY S T; XADD T 1-1 a b; XADD S 1-1 a b",
    "XDEL S 2-1 2-1 77-1; XTRIM S MINID 3; XADD S MAXLEN 100 900-* a b; XREVRANGE S + - COUNT 2; "
    "XREAD COUNT 2 STREAMS S T 350 0; XREAD STREAMS S $",
    "SET T v; XREAD STREAMS T x; XREAD STREAMS S T x 0; XREAD STREAMS S T 0 x; XREAD STREAMS S >; XREAD STREAMS S T 0",
)


def ask(client, *words):
    """Only the code of an error counts, because Redis adds the script's hash to its text."""
    def plain(reply):
        if isinstance(reply, list):
            return [plain(item) for item in reply]
        return str(reply).split()[0] if isinstance(reply, harness.ReplyError) else reply

    client.send(harness.encode(*words))
    return plain(client.read_reply(errors_raise=False))


def alone(client, commands):
    return [ask(client, *command) for command in commands]


def in_multi(client, commands):
    return alone(client, [["MULTI"], *commands, ["EXEC"]])


def in_scripts(client, commands):
    return [ask(client, "EVAL", CALL, 0, *command) for command in commands]


def states(client, keys):
    return [ask(client, command, key, *rest) for key in keys
            for command, *rest in (["TYPE"], ["EXPIRETIME"], ["XLEN"], ["XRANGE", "-", "+"])]


def clients_and_keys(cluster, name):
    """Yields a client of Gramme, a client of Redis and three keys, for each length and each kind of node."""
    for length in LENGTHS:
        for place in (0, 1):
            stream = f"{name}:{length}:{place}"
            node = cluster.replicas_and_others(stream)[place][-1]
            with node.connect() as ours, cluster.redis.connect() as theirs:
                for client in (ours, theirs):
                    client.command("EVAL", FILL, 1, stream, length)
                yield ours, theirs, {"S": stream, "T": f"other:{stream}", "U": f"{{{stream}}}near"}


def compare_stories(cluster, run):
    differences = []
    for number, story in enumerate(STORIES):
        for ours, theirs, keys in clients_and_keys(cluster, f"{run.__name__}:{number}"):
            commands = [[keys.get(word, word) for word in text.split()] for text in story.split(";")]
            got, wanted = (run(client, commands) + states(client, keys.values()) for client in (ours, theirs))
            differences += [f"{keys['S']}, reply {place}: {str(a)[:400]}, but Redis says {str(b)[:400]}"
                            for place, (a, b) in enumerate(zip(got, wanted)) if a != b]
    assert not differences, "\n".join(differences)


def test_commands_alone(cluster):
    compare_stories(cluster, alone)


def test_commands_in_multi(cluster):
    compare_stories(cluster, in_multi)


def test_commands_in_scripts(cluster):
    compare_stories(cluster, in_scripts)


def test_dump_restore_and_move(cluster):
    for run in (alone, in_scripts):
        for ours, theirs, keys in clients_and_keys(cluster, f"dump:{run.__name__}"):
            stream, other = keys["S"], keys["T"]
            payloads = [run(client, [["DUMP", stream]])[0] for client in (theirs, ours)]
            got, wanted = (run(client, [["RESTORE", other, 0, payload], ["RESTORE", stream, 0, payload],
                                        ["XADD", stream, "900-1", "a", "b"], ["RESTORE", stream, 0, payload, "REPLACE"],
                                        ["MOVE", other, 1]]) +
                           states(client, keys.values()) + [ask(client, "SELECT", 1)] + states(client, keys.values())
                           for client, payload in zip((ours, theirs), payloads))
            assert got == wanted, (stream, str(got)[:400], str(wanted)[:400])


def test_watch_sees_changes(cluster):
    for ours, _, keys in clients_and_keys(cluster, "watch"):
        stream = keys["S"]
        with cluster.nodes[0].connect() as other:
            for change, runs in ((["XLEN"], True), (["XADD", "*", "a", "b"], False), (["XDEL", "2-1"], False),
                                 (["XDEL", "2-1"], True), (["EXPIRE", 1000], False), (["DEL"], False)):
                ours.command("WATCH", stream)
                other.command(change[0], stream, *change[1:])
                assert (in_multi(ours, [["SET", keys["T"], "v"]])[-1] is not None) == runs, (stream, change)


def test_a_blocked_reader_gets_the_next_entry(cluster):
    for ours, _, keys in clients_and_keys(cluster, "blocked"):
        for number, run in enumerate((alone, in_multi, in_scripts), 900):
            ours.send(harness.encode("XREAD", "BLOCK", 20000, "STREAMS", keys["S"], f"{number - 1}-1"))
            harness.wait_until(lambda: any(node.info("clients")["blocked_clients"] != "0" for node in cluster.nodes),
                               "the reader is blocked")
            with cluster.nodes[0].connect() as writer:
                run(writer, [["XADD", keys["S"], f"{number}-1", "a", "b"], ["SET", keys["T"], "v"]])
            assert ours.read_reply() == [[keys["S"].encode(), [[b"%d-1" % number, [b"a", b"b"]]]]]


def test_a_stream_is_one_key(cluster):
    for ours, _, keys in clients_and_keys(cluster, "listed"):
        stream = keys["S"]
        length = ours.command("XLEN", stream)
        assert 100 * length < ours.command("MEMORY", "USAGE", stream) < 1000 * length
        assert ask(ours, "GRAMME.GET", stream) == "WRONGTYPE"
        harness.wait_until(lambda: ours.command("KEYS", stream) == [stream.encode()], "KEYS lists the stream")
        cursor, found = ours.command("SCAN", 0, "TYPE", "stream", "MATCH", stream, "COUNT", 1000)
        while cursor != b"0":
            cursor, more = ours.command("SCAN", cursor, "TYPE", "stream", "MATCH", stream, "COUNT", 1000)
            found += more
        assert found == [stream.encode()]


def test_a_flush_removes_streams(cluster):
    for flush in ("FLUSHDB", "FLUSHALL"):
        for ours, _, keys in clients_and_keys(cluster, flush):
            ours.command(flush)
            assert states(ours, [keys["S"]]) == ["none", -2, 0, []]
            assert ours.command("XADD", keys["S"], "1-1", "a", "b") == b"1-1"
            assert ours.command("XRANGE", keys["S"], "-", "+") == [[b"1-1", [b"a", b"b"]]]
            harness.wait_until(lambda: ours.command("DBSIZE") == 1, "DBSIZE counts the new stream")


def main():
    with RedisCluster(1) as redis:
        harness.keep_between_tests(redis)
        settings = {"storage": "memory", "answers-for": "cluster", "moved-port-offset": MOVED_OFFSET,
                    "deadline-ms": 10000}
        cluster = harness.Cluster(4, settings=settings, room=MOVED_OFFSET)
        cluster.redis = redis.nodes[0]
        return harness.run_tests_on(cluster, globals())


if __name__ == "__main__":
    sys.exit(main())
