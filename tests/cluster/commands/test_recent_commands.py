"""Commands and options that need several nodes' keys, or that came after Redis 7.0, with their expected replies."""

import shlex
import sys
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import ReplyError

ABC_DIGEST = "78af5f94892f3950"
SETTINGS = {"shards": 2, "partitions": 16, "deadline-ms": 20000, "keyspace": "strict: consistency linearizable"}


def plain(reply):
    if isinstance(reply, list):
        return [plain(item) for item in reply]
    return f"-{reply}" if isinstance(reply, ReplyError) else reply.decode() if isinstance(reply, bytes) else reply


def alone(connection, *words):
    connection.send(harness.encode(*words))
    return plain(connection.read_reply(errors_raise=False))


def in_multi(connection, *words):
    connection.command("MULTI")
    queued = alone(connection, *words)
    connection.command("INCR", "user:transactions")
    replies = alone(connection, "EXEC")
    return replies[0] if queued == "QUEUED" else queued


def in_script(connection, *words):
    return alone(connection, "EVAL", "return redis.pcall(unpack(ARGV))", 0, *words)


def expect(connection, steps, run=alone):
    """An expected error need only be the start of the real one."""
    for line, expected in steps:
        reply = run(connection, *shlex.split(line))
        is_error = isinstance(expected, str) and expected.startswith("-")
        assert str(reply).startswith(expected) if is_error else reply == expected, (run.__name__, line, reply)


def expect_everywhere(cluster, steps):
    for database, run in enumerate((alone, alone, in_multi, in_script)):
        with cluster.nodes[database % 3].connect() as connection:
            connection.command("SELECT", database)
            expect(connection, steps, run)


def test_writes_that_compare(cluster):
    expect_everywhere(cluster, [
        ("set k a ifeq ''", None), ("delex k ifne a", 0), ("digest k", None), ("set k a ifne b", "OK"),
        ("set k b ifeq A", None), ("set k b ifeq x get", "a"), ("set k b IfEq a get exat 99999999999", "a"),
        ("set k abc ifeq b keepttl", "OK"), ("expiretime k", 99999999999), ("digest k", ABC_DIGEST),
        (f"set k c ifdne {ABC_DIGEST}", None), ("set k c ifdeq 12", "-ERR must be exactly 16"),
        (f"set k 1 ifdeq {ABC_DIGEST.upper()}", "OK"), ("ttl k", -1), ("incr k", 2), ("delifeq k 1", 0),
        ("set k v ifeq 2 nx", "-ERR syntax"), ("set k v ifeq", "-ERR syntax"), ("delex k if 2", "-ERR Invalid cond"),
        ("delifeq k 2", 1), ("set k abc", "OK"), ("delex k ifne abc", 0), (f"delex k ifdeq {ABC_DIGEST}", 1),
        ("sadd k m", 1), ("set k v ifne m", "-WRONGTYPE"), ("delifeq k m", "-WRONGTYPE"), ("digest k", "-WRONGTYPE"),
        ("delex k ifeq m", "-ERR Key should be of string type"), ("delex k", 1)])
    with cluster.nodes[0].connect() as connection:
        assert "together are longer" in alone(connection, "SET", "k", "a" * 9_000_000, "IFEQ", "b" * 9_000_000)


def test_one_of_several_comparing_clients_wins(cluster):
    def advance(node):
        replies = harness.replies(node, [harness.encode("SET", "turn", n + 1, "IFEQ", n) for n in range(100)])
        return [n for n, reply in enumerate(replies) if reply == "OK"]

    harness.replies(cluster.nodes[0], [harness.encode("SET", "turn", 0)])
    with ThreadPoolExecutor() as pool:
        assert sorted(sum(pool.map(advance, cluster.nodes), [])) == list(range(100))


def test_a_full_keyspace_lets_a_lock_be_released(cluster):
    """The refused value is a longer one, because SET IFEQ may renew a lock as long as its record does not grow."""
    with cluster.nodes[0].connect() as connection:
        expect(connection, [("set full:lock me", "OK"), ("gramme.keyspace set full: maxmemory 1", "OK")])
        harness.wait_until(lambda: all(node.info()["gramme_cache_full"] == "1" for node in cluster.nodes), "it is full")
        expect(connection, [(f"set full:lock {'other' * 20} ifeq me", "-BUSY the node is full"),
                            ("delex full:lock ifeq me", 1), ("gramme.keyspace del full:", "OK")])


def test_monitor_shows_exec_as_it_was_typed(cluster):
    with cluster.nodes[0].connect() as monitor, cluster.nodes[0].connect() as connection:
        monitor.command("MONITOR")
        expect(connection, [("multi", "OK"), ("ping", "QUEUED"), ("Exec", ["PONG"])])
        assert [monitor.read_reply().split()[-1] for _ in range(3)] == ['"multi"', '"ping"', '"Exec"']


def test_sort_with_patterns(cluster):
    expect_everywhere(cluster, [
        ("rpush ids 1 2 3", 3), ("mset w1 30 w2 -4 h3 text", "OK"), ("hset h1 f b", 1), ("hset h2 f a", 1),
        ("sort ids by w*", ["2", "3", "1"]), ("sort_ro ids by w* desc limit 0 2", ["1", "3"]),
        ("sort ids by h*->f alpha get # get h*->f get h*", ["3", None, "text", "2", "a", None, "1", "b", None]),
        ("sort ids desc limit 1 1 get w* get none", ["-4", None]), ("sort ids by w* by none", ["1", "2", "3"]),
        ("sort ids by h*->f", "-ERR One or more scores"), ("sort w1 by w*", "-WRONGTYPE"),
        ("sort_ro ids by w* store out", "-ERR syntax"), ("sort ids store first by w* get w* store out", 3),
        ("lrange out 0 -1", ["-4", "", "30"]), ("sort none by w* store out", 0), ("exists out first", 0),
        (f"sort ids get {'x' * 65536}* limit 0 1", [None]),
        ("sort ids by w* store ids", 3), ("lrange ids 0 -1", ["2", "3", "1"])])


def test_sort_reads_more_keys_than_it_has_in_flight(cluster):
    numbers = range(700)
    with cluster.nodes[0].connect() as connection:
        connection.command("SADD", "many", *numbers)
        connection.command("MSET", *[word for n in numbers for word in (f"weight:{n}", -n)])
        for run in (alone, in_multi):
            reply = run(connection, "SORT", "many", "BY", "weight:*", "GET", "weight:*")
            assert reply == [str(-n) for n in reversed(numbers)]
        assert "needs more memory" in alone(connection, "SORT", "many", *["GET", "x" * 60000 + "*"] * 10)
        assert "131072 keys" in alone(connection, "SORT", "many", *["GET", "w*"] * 200, "STORE", "too-many")


def test_a_user_must_be_able_to_read_all_that_a_pattern_can_name(cluster):
    with cluster.nodes[0].connect() as connection:
        expect(connection, [("acl setuser sorter on nopass +@all ~user:* ~one? %W~log:* '~star\\*'", "OK"),
                            ("rpush user:ids 1", 1), ("set user:1 ada", "OK"), ("auth sorter any", "OK")])
        for run, denied in ((alone, "-NOPERM"), (in_multi, "-NOPERM"), (in_script, "-ERR The user")):
            expect(connection, [("sort user:ids get user:*", ["ada"]), ("sort user:ids get user:* store log:1", 1),
                                ("set log:2 a ifeq b", denied), ("georadius user:g 0 0 1 m storedist x", denied)], run)
            expect(connection, [(f"sort_ro user:ids get # {option}", denied)
                                for option in ("get *", "by user*", "get one*", "get log:*", "get star*")], run)


def test_georadius_stores(cluster):
    expect_everywhere(cluster, [
        ("geoadd places 13 38 store 14 38 far", 2), ("georadius places 13 38 500 km store near count 1", 1),
        ("geohash near far", [None]), ("georadiusbymember places store 1 km", ["store"]),
        ("georadiusbymember places far 500 km store unused storedist near", 2), ("zscore near far", "0"),
        ("georadius places 0 0 1 m store near withdist", "-ERR STORE option in GEORADIUS is not compatible"),
        ("georadius places 0 0 1 m store near", 0), ("exists near unused", 0),
        ("command getkeys georadius places 0 0 1 m store near", ["places", "near"])])


def test_rank_with_score(cluster):
    expect_everywhere(cluster, [
        ("zadd z 1 a 2.5 b", 2), ("zrank z b withscore", [1, "2.5"]), ("zrevrank z b WITHSCORE", [0, "2.5"]),
        ("zrank z c withscore", None), ("zrank z b withscores", "-ERR syntax"), ("zrank z b x y", "-ERR wrong number")])


def test_the_last_entry_of_a_stream(cluster):
    expect_everywhere(cluster, [
        ("xread streams x +", None), ("xadd x 1 f a", "1-0"), ("xadd x 2 f b", "2-0"),
        ("xread count 5 streams none x + +", [["x", [["2-0", ["f", "b"]]]]]), ("xdel x 2", 1),
        ("xread streams x +", [["x", [["1-0", ["f", "a"]]]]])])
    with cluster.nodes[0].connect() as reader, cluster.nodes[1].connect() as writer:
        reader.send(harness.encode("XREAD", "BLOCK", 0, "STREAMS", "later", "+"))
        harness.wait_until(lambda: cluster.nodes[0].info("clients")["blocked_clients"] == "1", "the reader waits")
        writer.command("XADD", "later", 1, "f", "v")
        assert plain(reader.read_reply()) == [["later", [["1-0", ["f", "v"]]]]]
        expect(writer, [("xgroup create x g 0", "OK"), ("xgroup createconsumer x g c", 1)])
        assert alone(writer, "XINFO", "CONSUMERS", "x", "g")[0][::2] == ["name", "pending", "idle", "inactive"]


def test_deleting_entries_by_policy(cluster):
    entries = [[f"{n}-0", ["f", "v"]] for n in range(1, 7)]
    expect_everywhere(cluster, [
        ("xdelex q ids 2 1 x", [-1, -1]), *[(f"xadd q {name} f v", name) for name, _ in entries],
        ("xackdel q g ids 1 1", [-1]), ("xdelex q acked ids 2 6 6", [1, -1]),
        ("xgroup create q g 0", "OK"), ("xgroup create q h 0", "OK"), ("xackdel q g ids 1 1", [-1]),
        ("xreadgroup group g c streams q >", [["q", entries[:5]]]),
        ("xreadgroup group h c count 4 streams q >", [["q", entries[:4]]]),
        ("xackdel q g ids 2 1 x", "-ERR Invalid stream ID"), ("xdelex q ids 0 1", "-ERR Number of IDs"),
        ("xdelex q ids 2 1", "-ERR The `numids`"), ("xdelex q acked delref ids 1 1", "-ERR syntax"),
        ("xackdel q g acked ids 3 1 1 5", [2, -1, 2]), ("xackdel q h ids 1 1 acked", [1]),
        ("xackdel q g ids 1 2", [1]), ("xackdel q h keepref ids 1 2", [1]),
        ("xackdel q g delref ids 1 3", [1]), ("xack q h 3", 0),
        ("xdelex q ids 1 4", [1]), ("xack q g 4", 1), ("xdelex q delref ids 1 4", [-1]), ("xack q h 4", 0),
        ("xdelex q acked ids 2 5 99", [2, 2]), ("xrange q - +", [entries[4]]), ("xadd q 6-* f v", "6-1"),
        ("set text v", "OK"), ("xdelex text ids 1 1", "-WRONGTYPE")])


def test_deleting_by_policy_limits_its_lookups(cluster):
    with cluster.nodes[0].connect() as connection:
        for group in range(50):
            connection.command("XGROUP", "CREATE", "wide", group, 0, "MKSTREAM")
        assert alone(connection, "XDELEX", "wide", "DELREF", "IDS", 5000, *range(5000)) == [-1] * 5000
        assert "send fewer IDs" in alone(connection, "XDELEX", "wide", "DELREF", "IDS", 5001, *range(5001))


def test_several_keys_with_one_ttl(cluster):
    expect_everywhere(cluster, [
        ("msetex 2 m1 a m2 b xx", 0), ("msetex 3 m1 x m2 b m1 a exat 99999999999 nx", 1), ("mget m1 m2", ["a", "b"]),
        ("msetex 2 m3 c m2 c nx", 0), ("msetex 2 m1 c m3 c xx", 0), ("mget m1 m3", ["a", None]),
        ("msetex 2 m2 d m3 d keepttl", 1), ("expiretime m2", 99999999999), ("ttl m3", -1),
        ("msetex 1 m2 e xx", 1), ("ttl m2", -1), ("msetex 1 m2 f nx", 0), ("sadd m4 x", 1),
        ("msetex 2 m4 g m2 g xx px 900000", 1), ("persist m4", 1), ("msetex 2 m1 h m2 h pxat 1", 1),
        ("exists m1 m2", 0), ("msetex 0 m1 a", "-ERR invalid numkeys"),
        ("msetex 2 m1 a m2", "-ERR wrong number of key-value"),
        ("msetex 2 m1 a m2 b ex 0", "-ERR invalid expire"), ("msetex 1 m1 a get", "-ERR syntax"),
        ("msetex 2 m1 a m2 b ex 1 keepttl", "-ERR syntax"), ("exists m1 m2", 0),
        ("msetex 2 strict:m a m5 b ex 900", 1), ("persist strict:m", 1)])


def test_new_bit_operators(cluster):
    results = {"diff": "\x08\0\0", "diff1": "\x04cc", "andor": "c\0\0", "one": "\x0c\x01c"}
    expect_everywhere(cluster, [
        ("mset b1 k b2 gb b3 acc", "OK"), ("bitop diff out b1", "-ERR BITOP DIFF must"), ("bitop one out none", 0),
        *[step for name, bits in results.items()
          for step in ((f"bitop {name} out b1 b2 none b3", 3), ("get out", bits))]])


def test_counting_sets_and_searching_polygons(cluster):
    expect_everywhere(cluster, [
        ("zadd c1 5 a 7 b", 2), ("sadd c2 a", 1), ("zunion 2 c1 c2 aggregate count withscores", ["b", "1", "a", "2"]),
        ("zinterstore c3 2 c1 c2 weights 3 4 aggregate count", 1), ("zscore c3 a", "7"),
        ("zscan c3 0 noscores", ["0", ["a"]]), ("sscan c2 0 noscores", "-ERR syntax"),
        ("geoadd area 1 1 corner 3 2 middle 9 9 outside", 3),
        ("geosearch area bypolygon 3 0 0 10 0 0 10 asc", ["middle", "corner"]),
        ("geosearchstore inside area bypolygon 3 0 0 3 0 0 3", 1),
        ("geosearch area bypolygon 4 0 0 3 0 0 3", "-ERR GEOSEARCH BYPOLYGON must"),
        ("geosearch area frommember corner bypolygon 3 0 0 3 0 0 3", "-ERR syntax")])


def test_trimming_by_policy(cluster):
    def entries(*ids):
        return [[f"{n}-0", ["f", "v"]] for n in ids]

    expect_everywhere(cluster, [
        ("xadd t acked maxlen 0 1 f v", "1-0"), ("xlen t", 0), *[(f"xadd t {n} f v", f"{n}-0") for n in range(2, 8)],
        ("xgroup create t g 0", "OK"), ("xgroup create t h 6", "OK"), ("xtrim t maxlen 0 acked", 0),
        ("xreadgroup group g c streams t >", [["t", entries(*range(2, 8))]]), ("xack t g 3 5 6 7", 4),
        ("xadd t maxlen 6 acked 8 f v", "8-0"), ("xtrim t acked minid 6", 1), ("xtrim t maxlen 0 acked", 1),
        ("xrange t - +", entries(2, 4, 7, 8)), ("xtrim t maxlen 3 keepref", 1), ("xtrim t maxlen 2 delref", 1),
        ("xack t g 4", 0), ("xack t g 2", 1), ("xtrim t maxlen 0 acked delref", "-ERR syntax"),
        ("xadd t idmp producer 1 * f v", "-ERR IDMP and IDMPAUTO are not supported")])


def claimed(reply):
    """The stream, id and earlier deliveries of each entry."""
    return [(key, name, deliveries) for key, found in reply for name, _, _, deliveries in found]


def test_reading_claims_idle_entries(cluster):
    for place, run in enumerate((alone, in_multi, in_script, alone)):
        first, second = (f"{'strict:' if place == 3 else ''}claim{place}{letter}" for letter in "ab")
        read = ["XREADGROUP", "GROUP", "g", "alive", "CLAIM"]
        streams = ["STREAMS", first, second, ">", ">"]
        with cluster.nodes[place % 3].connect() as connection:
            expect(connection, [(f"xgroup create {key} g 0 mkstream", "OK") for key in (first, second)])
            expect(connection, [(f"xadd {second} 1 f v", "1-0"),
                                (f"xread claim 1 streams {first} 0", "-ERR The CLAIM")])
            assert claimed(run(connection, *read, 0, *streams)) == [(second, "1-0", 0)]
            assert run(connection, *read, 10**9, *streams) is None
            assert claimed(run(connection, *read, 0, *streams)) == [(second, "1-0", 1)]
            if run is alone:  # the timeout is shorter than a turn of waiting, so only the claim's own timer helps
                assert claimed(run(connection, *read, 100, "BLOCK", 1900, *streams)) == [(second, "1-0", 2)]


def test_a_node_reports_its_zone(cluster):
    node = cluster.nodes[1]
    with node.connect() as connection:
        assert alone(connection, "HELLO")[-2:] == ["availability_zone", node.zone]
        assert alone(connection, "CONFIG", "GET", "availability-zone") == ["availability-zone", node.zone]
        for run in (alone, in_script):
            assert f"\navailability_zone:{node.zone}\r" in run(connection, "INFO", "server")


def test_the_keys_of_a_slot(cluster):
    keys = sorted(f"{{tag}}{n:01000}" for n in range(600))  # more than one answer of a replica holds
    with cluster.nodes[1].connect() as connection:
        connection.command("SELECT", 5)
        connection.command("MSET", *[word for key in keys for word in (key, "v")])
        slot = connection.command("CLUSTER", "KEYSLOT", "tag")

        def listed(*words):
            replies = []
            harness.wait_until(lambda: replies.append(alone(connection, "CLUSTER", *words)) or
                               not str(replies[-1]).startswith(("-BUSY", "-NOQUORUM")), "the keys are listed")
            return replies[-1]

        assert [listed("COUNTKEYSINSLOT", number) for number in (slot, slot + 1, 0, 16383)] == [600, 0, 0, 0]
        assert sorted(listed("GETKEYSINSLOT", slot, 1000)) == keys
        assert [len(listed("GETKEYSINSLOT", slot, count)) for count in (0, 7)] == [0, 7]
        assert listed("COUNTKEYSINSLOT", 16384) == "-ERR Invalid slot"


def test_commands_about_the_node(cluster):
    with cluster.nodes[2].connect() as connection:
        reply = alone(connection, "MEMORY", "STATS")
        assert reply[0] == "total.allocated" and reply[1] > 1_000_000 and "keys.count" in reply, reply
        expect(connection, [
            ("cluster myshardid", alone(connection, "CLUSTER", "MYID")), ("auth nobody x", "-WRONGPASS"),
            ("cluster FAILOVER", "-ERR 'cluster|failover' is not supported: Gramme has no primary"),
            ("config set maxmemory 1gb MAXMEMORY 2gb", "-ERR CONFIG SET failed")])
        assert "not allowed from script" in in_script(connection, "CLUSTER", "RESET")
        assert alone(connection, "ACL", "LOG")[0][-6::2] == ["entry-id", "timestamp-created", "timestamp-last-updated"]


def test_waitaof_confirms_only_what_is_on_disk(cluster):
    unconfirmed = [("waitaof 1 0 0", "-ERR WAITAOF cannot confirm"), ("waitaof 0 0 0", [0, 0])]
    with cluster.nodes[0].connect() as connection:
        expect(connection, [("set durable v", "OK"), ("waitaof 1 1 0", [1, 1]),
                            ("waitaof 2 0 0", "-ERR value is out of range"), ("waitaof 1 0 -1", "-ERR timeout")])
        connection.command("GRAMME.KEYSPACE", "SET", "fast:", "durability", "interval")
        expect(connection, unconfirmed)
    with harness.Cluster(1, settings={"storage": "memory"}) as volatile, volatile.nodes[0].connect() as connection:
        expect(connection, unconfirmed)


if __name__ == "__main__":
    sys.exit(harness.run_tests_on(harness.Cluster(3, settings=SETTINGS), globals()))
