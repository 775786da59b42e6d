"""A script that was loaded or evaluated through one node is called by its name through any other, on any connection, with
nodes down; a name that nobody knows is answered soon."""

import hashlib
import sys

from harness import Cluster, ReplyError, encode, read_reply, run_tests, wait_until

SETTINGS = {"shards": 2, "deadline-ms": 20000}
NOBODY = "f" * 40


def name_of(text):
    return hashlib.sha1(text.encode()).hexdigest()


def ask(node, *words):
    """On a connection of its own: any of the node's threads may get it."""
    with node.connect() as connection:
        return connection.command(*words)


def is_unknown(node, name):
    try:
        ask(node, "EVALSHA", name, 0)
    except ReplyError as error:
        return str(error) == "NOSCRIPT No matching script. Please use EVAL."
    return False


def test_known_through_every_node():
    with Cluster(3, settings=SETTINGS) as cluster:
        first, *others = cluster.nodes
        loaded = ask(first, "SCRIPT", "LOAD", "return ARGV[1]")
        ask(first, "EVAL", "return {KEYS[1], ARGV[1]}", 1, "k", "v")
        evaluated = name_of("return {KEYS[1], ARGV[1]}")
        for node in cluster.nodes:
            for _ in range(4):
                assert ask(node, "SCRIPT", "EXISTS", evaluated, NOBODY, "x", loaded) == [1, 0, 0, 1]
            for _ in range(4):
                assert ask(node, "EVALSHA", loaded, 0, "told") == b"told"
                assert ask(node, "EVALSHA_RO", evaluated.upper(), 1, "k", "v") == [b"k", b"v"]
            assert is_unknown(node, NOBODY)
        assert ask(others[0], "SCRIPT", "FLUSH") == "OK"
        for node in cluster.nodes * 4:
            assert ask(node, "SCRIPT", "EXISTS", evaluated, loaded) == [0, 0]
            assert is_unknown(node, loaded) and is_unknown(node, evaluated)


def test_what_is_not_kept():
    settings = {"shards": 2, "replicas": 1, "storage": "memory", "memory-limit": "256mb"}
    with Cluster(1, settings=settings) as cluster, cluster.nodes[0].connect() as connection:
        def last_reply(*commands):
            connection.send(b"".join(encode(*command) for command in commands))
            return [connection.read_reply(errors_raise=False) for _ in commands][-1]

        for text, keys in ("return (", 0), ("#!lua flags=none\nreturn 1", 0), ("return 1", 5):
            assert last_reply(("EVAL", text, keys), ("EVAL_RO", text, keys), ("MULTI",), ("GET", "k"),
                              ("EVAL", text, keys), ("EXEC",), ("SCRIPT", "EXISTS", name_of(text))) == [0]
        assert last_reply(("EVAL", "error()", 0), ("SCRIPT", "EXISTS", name_of("error()"))) == [1]

        # Eight scripts fill the share of loaded ones. Later ones still load, and evict each other.
        texts = [f"return {number} --" + "x" * 1000000 for number in range(20)]
        assert last_reply(*(("SCRIPT", "LOAD", text) for text in texts)) == name_of(texts[-1]).encode()
        assert last_reply(("SCRIPT", "EXISTS", *map(name_of, texts[:9]))) == [1] * 8 + [0]
        assert last_reply(("EVALSHA", name_of(texts[-1]), 0)) == 19


def test_with_a_node_down():
    """What was loaded outlives the node that was asked to."""
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, third = cluster.nodes
        loaded = ask(first, "SCRIPT", "LOAD", "return 7")
        wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0" for node in cluster.nodes),
                   "the owners have met, and any two can tell of a key")
        first.kill()
        ask(second, "EVAL", "return 8", 0)
        for _ in range(4):
            assert ask(third, "EVALSHA", loaded, 0) == 7
            assert ask(third, "EVALSHA", name_of("return 8"), 0) == 8
        first.start()
        cluster.wait_ready(nodes=[first])
        assert ask(first, "EVALSHA", loaded, 0) == 7  # it has forgotten, and asks


def test_with_a_silent_node():
    """Nobody waits for it until it counts as unreachable, which here comes before the deadline."""
    with Cluster(3, settings={**SETTINGS, "deadline-ms": 100000}) as cluster:
        first, second, third = cluster.nodes
        ask(first, "EVAL", "return 9", 0)
        third.pause()
        assert is_unknown(second, NOBODY)
        assert ask(second, "SCRIPT", "EXISTS", name_of("return 9")) == [1]
        loaded = ask(second, "SCRIPT", "LOAD", "return 10")
        third.resume()
        assert "event=peer-silent" not in second.log_text()
        assert ask(first, "EVALSHA", loaded, 0) == 10


def test_in_its_place_among_others():
    """A name that is looked up first keeps its order in a pipeline and in a transaction."""
    with Cluster(3, settings=SETTINGS) as cluster:
        first, second, _ = cluster.nodes
        texts = [f"return {{{number}, redis.call('incr', KEYS[1])}}" for number in range(4)]
        for text in texts:
            ask(first, "EVAL", text, 1, "other")
        names = [name_of(text) for text in texts]
        commands = [("SET", "k", 0), ("EVALSHA", names[0], 1, "k"), ("GET", "k"), ("EVALSHA", NOBODY, 1, "k"),
                    ("EVALSHA", names[1], 1, "k"), ("INCR", "k"), ("MULTI",), ("EVALSHA", names[2], 1, "k"),
                    ("EVALSHA", NOBODY, 1, "k"), ("EVALSHA", names[3], 1, "k"), ("EXEC",), ("GET", "k")]
        with second.connect() as connection:
            connection.send(b"".join(encode(*command) for command in commands))
            told = [read_reply(connection.file, errors_raise=False) for _ in commands]
        assert told[:3] == ["OK", [0, 1], b"1"], told
        assert isinstance(told[3], ReplyError) and told[4:6] == [[1, 2], 3], told
        assert told[10][0] == [2, 4] and isinstance(told[10][1], ReplyError) and told[10][2] == [3, 5], told
        assert told[11] == b"5", told


def test_data_in_keys():
    """A script may pass data in KEYS. An element that is too long for a key is not locked, wherever it stands."""
    with Cluster(3, settings=SETTINGS) as cluster:
        for number, node in enumerate(cluster.nodes * 2):
            key, data = f"n{number}", str(number) + "x" * 69999
            assert ask(node, "EVAL", "return redis.call('INCRBY', KEYS[1], #KEYS[2])", 2, key, data) == 70000
            assert ask(node, "EVAL", "return redis.call('INCRBY', KEYS[2], #KEYS[1])", 2, data, key) == 140000
            assert ask(node, "EVAL", "return #KEYS[1]", 1, data) == 70000
            assert "the key is longer" in ask(node, "EVAL", "return redis.pcall('GET', KEYS[1]).err", 1, data).decode()
            with node.connect() as connection:
                for command in [("MULTI",), ("INCR", key), ("EVAL", "return #KEYS[2]", 2, key, data)]:
                    connection.command(*command)
                assert connection.command("EXEC") == [140001, 70000]
                for command in [("CLIENT", "TRACKING", "ON"), ("SELECT", 1)]:
                    connection.command(*command)
                script = "redis.call('GET', KEYS[1]) return #KEYS[2]"
                assert connection.command("EVAL_RO", script, 2, key, data[:65530]) == 65530


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
