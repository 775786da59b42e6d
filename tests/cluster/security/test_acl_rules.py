"""ACL rules: no command shows a value to a user who may not read its key, and rules may name all of Redis' commands."""

import contextlib
import functools
import os
import subprocess
import sys

from harness import WAIT_SECONDS, Cluster, ReplyError, Resp, die_with_parent, encode, free_ports, run_tests, wait_until
from monitoring.test_http_port import login as http_login, state
from support.command_examples import ON_KEYS, WITHOUT_KEYS

MARK = "hush"
# Two states of a key that have the same type, size and number of elements, and differ only in their contents.
SECRETS = ({"text": f"{MARK}-alpha", "number": 1111, "degrees": 11},
           {"text": f"{MARK}-omega", "number": 7777, "degrees": 33})
TYPES = {
    "string": "SET {key} {text}",
    "counter": "INCRBY {key} {number}",
    "hash": "HSET {key} m {number} {text} {text}",
    "set": "SADD {key} m {text}",
    "sorted set": "ZADD {key} {number} m 5000 {text}",
    "list": "RPUSH {key} {text} m {text}",
    "stream": "XADD {key} 1-1 m {text}; XGROUP CREATE {key} g 0; XGROUP CREATE {key} streams 0; "
              "XCLAIM {key} g c 0 1-1 FORCE",
    "geo": "GEOADD {key} {degrees} {degrees} m 0 0 n",
    "hyperloglog": "PFADD {key} {text}",
}
USERS = {"writer": ("%W~secret:*", "~own:*"), "outsider": ("~own:*",), "reader": ("%R~*",)}
SCRIPT = "return redis.call('dump', KEYS[1])"
# Their replies hold versions or times, which differ from run to run. They are only searched for the mark.
UNREPEATABLE = ("gramme.put", "gramme.del", "gramme.hset", "memory usage")
# No example of these can succeed.
ALWAYS_FAIL = ("object freq", "object idletime", "gramme.restore")

WAYS = {
    "alone": lambda words: [words],
    "in a transaction": lambda words: [["UNWATCH"], ["MULTI"], ["SET", "own:other", "v"], words, ["EXEC"]],
    "in a script": lambda words: [["EVAL", "return redis.call(unpack(ARGV))", 0, *words]],
}


@contextlib.contextmanager
def node_with_users():
    """A node, a connection with all rights, and the values of the examples' placeholders."""
    settings = {"replicas": 1, "storage": "memory", "partitions": 16}
    with Cluster(1, settings=settings) as cluster, cluster.nodes[0].connect() as admin:
        for name, keys in USERS.items():
            admin.command("ACL", "SETUSER", name, "on", "nopass", "+@all", "&*", *keys)
        admin.command("SET", "own:other", "v")
        admin.command("FUNCTION", "LOAD", "#!lua name=rights\nredis.register_function{function_name='read', "
                      f"flags={{'no-writes'}}, callback=function(KEYS, ARGV) {SCRIPT} end}}")
        yield cluster.nodes[0], admin, {"SCRIPT": SCRIPT, "SHA": admin.command("SCRIPT", "LOAD", SCRIPT),
                                        "PAYLOAD": admin.command("DUMP", "own:other")}


def login(node, user):
    connection = node.connect()
    connection.command("AUTH", user, "any")
    return connection


def pipeline(connection, commands):
    connection.send(b"".join(encode(*words) for words in commands))
    return [connection.read_reply(errors_raise=False) for _ in commands]


def fill(admin, keys, secret):
    """`keys` maps each key to its type."""
    replies = pipeline(admin, [command.format(key=key, **secret).split() for key, kind in keys.items()
                               for command in TYPES[kind].split(";")])
    assert not any(isinstance(reply, ReplyError) for reply in replies), replies


def observe(admin, user, way, example, placeholders):
    """Runs the example on a key of each type, once for each secret. Returns what the user can learn in each run: the
    replies, and the contents of the keys that were not there before."""
    keys = [{"KEY": f"secret:{n}", "OWN": f"own:{n}", "NEW": f"own:new:{n}"} for n in range(len(TYPES))]
    commands = [[{**placeholders, **names}.get(word, word) for word in example] for names in keys]
    runs = []
    for secret in SECRETS:
        admin.command("DEL", *[key for names in keys for key in names.values()])
        fill(admin, {names["KEY"]: kind for names, kind in zip(keys, TYPES)}, secret)
        if "OWN" in example:
            fill(admin, {names["OWN"]: kind for names, kind in zip(keys, TYPES)}, {**SECRETS[0], "text": "open-alpha"})
        replies = pipeline(user, [step for words in commands for step in way(words)])
        runs.append((replies, pipeline(user, [["DUMP", names["NEW"]] for names in keys if "NEW" in example])))
    return runs


def reveals(example, runs):
    first, second = map(repr, runs)
    return MARK in first + second or (first != second and not " ".join(example).startswith(UNREPEATABLE))


def test_every_command_has_an_example():
    with node_with_users() as (_, admin, _):
        names = {name.decode() for name in admin.command("COMMAND", "LIST")}
        needed = {name for name in names - {name.split("|")[0] for name in names if "|" in name} if "|help" not in name}
        on_keys = {"|".join(example[:size]) for example in ON_KEYS for size in (1, 2)}
        without_keys = {"|".join(example[:size]) for example in WITHOUT_KEYS for size in (1, 2)}
        has_keys = {name for name in needed if admin.command("COMMAND", "INFO", name)[0][8]}
        missing = (has_keys - on_keys) | (needed - on_keys - without_keys)
        assert not missing, f"add examples to command_examples.py: {sorted(missing)}"


def test_commands_on_keys_reveal_no_value():
    with (node_with_users() as (node, admin, placeholders), login(node, "writer") as writer,
          login(node, "outsider") as outsider):
        tries = [("writer", writer, way) for way in WAYS] + [("outsider", outsider, "alone")]
        leaks, revealing = [], set()
        for example in ON_KEYS:
            text = " ".join(example)
            runs = observe(admin, admin, WAYS["alone"], example, placeholders)
            works = any(not isinstance(reply, ReplyError) for reply in runs[0][0])
            assert works or text.startswith(ALWAYS_FAIL), f"the example '{text}' fails on every type: {runs[0][0]}"
            if reveals(example, runs):
                revealing.add(text)
            leaks += [f"{text} ({name}, {way})" for name, user, way in tries
                      if reveals(example, observe(admin, user, WAYS[way], example, placeholders))]
        assert {"get KEY", "getbit KEY 44", "geohash KEY m", "bitop OR NEW KEY", "zadd KEY INCR 0 m"} <= revealing
        assert not leaks, "\n".join(leaks)


def test_a_write_only_user_can_write():
    with node_with_users() as (node, _, _), login(node, "writer") as writer:
        assert writer.command("SET", "secret:s", "get") == "OK"
        assert writer.command("ZADD", "secret:z", "NX", 1, "incr") == 1


def received(node, user, words, write_secrets):
    """All that a new connection receives after sending the command, while another client writes secrets."""
    write_secrets()
    with login(node, user) as connection:
        connection.send(encode(*words))
        text = connection.file.readline()
        write_secrets()
        with contextlib.suppress(ConnectionError):
            connection.send(encode("QUIT"))
            text += connection.file.read()
        return text.decode(errors="replace")


def test_commands_without_keys_reveal_no_value():
    with node_with_users() as (node, admin, placeholders):
        admin.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
        write_secrets = functools.partial(admin.command, "SET", "secret:0", MARK)

        def revealing(user, examples):
            names = {**placeholders, "KEY": "secret:0"}
            return [" ".join(example) for example in examples
                    if MARK in received(node, user, [names.get(word, word) for word in example], write_secrets)]

        assert revealing("reader", [["monitor"], ["slowlog", "get"]]) == ["monitor", "slowlog get"]
        for user in ("writer", "outsider"):
            assert not (leaks := revealing(user, WITHOUT_KEYS)), (user, leaks)


def test_the_page_shows_slow_values_only_to_readers_of_all_keys():
    with node_with_users() as (node, admin, _):
        admin.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
        admin.command("SET", "secret:0", MARK)

        def slow_commands(user):
            return [entry["words"] for entry in state(node, http_login(user, "any"))["slow"]]

        wait_until(lambda: ["SET", "secret:0", MARK] in slow_commands("reader"), "the page shows the command")
        assert ["SET"] in slow_commands("writer") and MARK not in repr(slow_commands("writer"))


def test_a_monitor_is_closed_when_its_user_loses_keys():
    with node_with_users() as (node, admin, _), login(node, "reader") as reader:
        assert reader.command("MONITOR") == "OK"
        admin.command("ACL", "SETUSER", "reader", "resetkeys", "%R~own:*")
        assert reader.closed_within(WAIT_SECONDS)


def redis_command_names(folder):
    port = free_ports(1)
    names = []

    def ask():
        with contextlib.suppress(OSError), Resp(port) as connection:
            names.extend(name.decode() for name in connection.command("COMMAND", "LIST"))
            names.extend("@" + name.decode() for name in connection.command("ACL", "CAT"))
        return names

    with subprocess.Popen(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", folder,
                           "--logfile", os.devnull], preexec_fn=die_with_parent) as server:
        try:
            wait_until(ask, "redis-server answers")
            with Resp(port) as connection:
                return names if b"redis_version:7.0." in connection.command("INFO", "server") else None
        finally:
            server.kill()


def test_rules_may_name_every_command_of_redis_7_0():
    with node_with_users() as (node, admin, _):
        # Later versions of Redis have more commands; with those only these few are tried.
        names = redis_command_names(node.cluster.folder) or ["save", "module|load", "MEMORY|stats", "cluster|failover"]
        for sign in "+-":
            assert admin.command("ACL", "SETUSER", "copied", "reset", *[sign + name for name in names]) == "OK"
        admin.command("ACL", "SETUSER", "copied", "reset", "on", "nopass", "+memory|stats", "+debug|object", "+cluster",
                      "-cluster|failover")
        assert admin.command("ACL", "DRYRUN", "copied", "CLUSTER", "INFO") == "OK"
        for words in (("MEMORY", "HELP"), ("DEBUG", "SLEEP", 0)):
            assert admin.command("ACL", "DRYRUN", "copied", *words) != "OK"
        for rule in ("-memory|nosuch", "-debug|object", "+cluster|failover|force"):
            assert isinstance(pipeline(admin, [["ACL", "SETUSER", "copied", rule]])[0], ReplyError), rule


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
