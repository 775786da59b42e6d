#!/usr/bin/python3
"""Behaviour that involves several connections, the command table or the log. Each check runs against redis-server
first, which shows that it expects the right thing, and then against three Gramme nodes."""

import select
import sys

import redis_versions
from servers import MOVED_OFFSET, RedisCluster, harness

KEYS = ["a", "b", "c", "d", "e", "f"]  # enough for every node to coordinate some


def start_gramme():
    settings = {"answers-for": "cluster", "moved-port-offset": MOVED_OFFSET}
    return harness.Cluster(nodes=3, settings=settings, room=MOVED_OFFSET)


def on_both(*checks):
    with RedisCluster(1) as reference, start_gramme() as gramme:
        for check in checks:
            for cluster in reference, gramme:
                with cluster.nodes[0].connect() as connection:
                    connection.command("FLUSHALL")
                check(cluster)


def reply_to(connection, *words):
    connection.send(harness.encode(*words))
    reply = connection.read_reply(errors_raise=False)
    return str(reply) if isinstance(reply, harness.ReplyError) else reply


def fields(flat):
    return dict(zip(flat[::2], flat[1::2]))


# ---- blocked clients ----

def block(node, *words):
    before = int(node.info("clients")["blocked_clients"])
    connection = node.connect()
    connection.send(harness.encode(*words))
    harness.wait_until(lambda: int(node.info("clients")["blocked_clients"]) > before, f"{words} blocks")
    return connection


def check_blocked_clients_outwait_another_type(cluster):
    cases = [
        (("BLPOP", "a", 0), ("RPUSH", "a", "x"), [b"a", b"x"]),
        (("BLMPOP", 0, 1, "b", "LEFT"), ("RPUSH", "b", "x"), [b"b", [b"x"]]),
        (("BLMOVE", "c", "to", "LEFT", "LEFT", 0), ("RPUSH", "c", "x"), b"x"),
        (("BZPOPMIN", "d", 0), ("ZADD", "d", 1, "x"), [b"d", b"x", b"1"]),
        (("XREAD", "BLOCK", 0, "STREAMS", "e", 0), ("XADD", "e", "1-1", "f", "v"), [[b"e", [[b"1-1", [b"f", b"v"]]]]]),
    ]
    blocked = [block(cluster.nodes[0], *command) for command, _, _ in cases]
    with cluster.nodes[-1].connect() as writer:
        for _, fill, _ in cases:
            writer.command("SADD", fill[1], "member")  # new elements wake Gramme's blocked clients
        assert not select.select([connection.socket for connection in blocked], [], [], 0.3)[0]
        assert reply_to(writer, "BLPOP", "a", 0).startswith("WRONGTYPE")
        for connection, (command, fill, expected) in zip(blocked, cases):
            writer.command("DEL", fill[1])
            writer.command(*fill)
            assert connection.read_reply() == expected, command
            connection.close()


def test_blocked_clients():
    on_both(check_blocked_clients_outwait_another_type)


# ---- the command table ----

def command_table(connection):
    entries = connection.command("COMMAND")
    return {entry[0].decode(): entry for parent in entries for entry in [parent, *parent[9]]}


def minimal_call(name, entry):
    words = name.split("|")
    return words + ["1"] * (abs(entry[1]) - len(words))


def sample_calls(name, entry):
    call = minimal_call(name, entry)
    names = name.split("|")
    if name not in ("zrank", "zrevrank"):  # Redis 7.0 lacks their option
        yield call + ["1", "1"]
        yield names + [f"word{place}" for place in range(len(call) - len(names) + 2)]
        yield names + ["2", "2", "2", "2", "2", "2"]
    if name != "pfmerge":  # Redis 7.0 runs PFMERGE without sources, but finds no key in it
        yield call


OPTION_CALLS = ["SET k v GET", "SET k v EX 1", "BITFIELD k GET u8 0", "BITFIELD k GET u8 0 SET u8 0 1",
                "SORT k STORE to", "SORT k LIMIT 0 1 STORE first STORE last", "XREAD COUNT 1 STREAMS a b 0 0",
                "EVAL script 0", "GEORADIUS k 0 0 1 m STORE to", "GEORADIUSBYMEMBER k m 1 m COUNT 1 STOREDIST to"]
# These would take effect even in a run of the script that is then discarded, or need the client's connection.
REFUSED_IN_SCRIPTS = {"flushall", "flushdb", "slowlog|reset", "wait", "waitaof"}
CALL = "return redis.call(unpack(ARGV))"


def script_refusal(connection, command, call):
    reply = reply_to(connection, command, CALL, 0, *call)
    return next((text for text in ("not allowed from script", "not allowed from read-only")
                 if isinstance(reply, str) and text in reply), None)


def difference(question, ours, theirs):
    return [] if ours == theirs else [(question, ours, theirs)]


def test_the_command_table():
    with RedisCluster(1) as reference, start_gramme() as gramme:
        theirs, ours = reference.nodes[0].connect(), gramme.nodes[0].connect()
        known = command_table(theirs)
        table = {name: entry for name, entry in command_table(ours).items() if name in known and not entry[9]}
        calls = [call for name, entry in table.items() for call in sample_calls(name, entry)]
        if redis_versions.VERSION > (7, 0):  # it accepts a bare name, and flags SINTERSTORE's target as overwritten
            calls = [call for call in calls if len(call) > 1 and call[0] != "sinterstore"]
        differences = []
        for call in calls + [text.split() for text in OPTION_CALLS] + [["OBJECT", "nothing"]]:
            question = ("COMMAND", "GETKEYSANDFLAGS", *call)
            differences += difference(call, reply_to(ours, *question), reply_to(theirs, *question))
        for name in table.keys() - REFUSED_IN_SCRIPTS - set(filter(redis_versions.differs_in_scripts, table)):
            call = minimal_call(name, table[name])
            for command in "EVAL", "EVAL_RO":
                refusals = script_refusal(ours, command, call), script_refusal(theirs, command, call)
                differences += difference((command, call), *refusals)
        paused_by_one = paused_commands(gramme.nodes[0], table) ^ paused_commands(reference.nodes[0], table)
        assert not differences and not paused_by_one, (paused_by_one, differences)


def paused_commands(node, table):
    """Those that CLIENT PAUSE WRITE holds back. They are queued behind MULTI, so that none of them runs."""
    never_queued = {"multi", "exec", "discard", "watch", "quit", "reset"}
    calls = {name: minimal_call(name, entry) for name, entry in table.items() if name not in never_queued}
    calls["a script without writes"] = ["EVAL", "#!lua flags=no-writes\nreturn 1", 0]
    connections = {name: node.connect() for name in calls}
    with node.connect() as admin:
        admin.command("CLIENT", "PAUSE", 100000, "WRITE")
        for name, connection in connections.items():
            # Both arrive in one read: by the time MULTI is answered, the command has been queued or held back.
            connection.send(harness.encode("MULTI") + harness.encode(*calls[name]))
        paused = {name for name, connection in connections.items() if connection.socket.recv(4096) == b"+OK\r\n"}
        admin.command("CLIENT", "UNPAUSE")
    for connection in connections.values():
        connection.close()
    assert {"set", "publish", "eval"} <= paused and "get" not in paused, paused
    return paused


# ---- scripts ----

# The keys are not declared and INFO has to ask other threads, so Gramme runs this several times.
RESTARTING = """
redis.log(redis.LOG_WARNING, 'marker', ARGV[1])
redis.call('set', 'first', ARGV[1])
redis.pcall('get', 'secret')
redis.call('info', 'clients')
redis.call('select', 2)
return redis.call('get', 'second')
"""


def lines_until_marker(monitor, connection):
    connection.command("ECHO", "end")
    lines = []
    while not (line := monitor.read_reply()).endswith('"end"'):
        lines.append(line.split(" ", 1)[1])
    return lines


def acl_log(connection):
    entries = [fields(entry) for entry in connection.command("ACL", "LOG")]
    return sorted((entry[b"count"], entry[b"reason"], entry[b"context"], entry[b"object"], entry[b"username"])
                  for entry in entries)


def log_in(node):
    connection = node.connect()
    harness.wait_until(lambda: reply_to(connection, "AUTH", "app", "any") == "OK", "the user is known")
    return connection


def check_effects_of_scripts_appear_once(cluster):
    node = cluster.nodes[0]
    with node.connect() as admin, node.connect() as monitor:
        admin.command("ACL", "SETUSER", "app", "on", "nopass", "~?", "~first", "~second", "+@all")
        user = log_in(node)
        admin.command("ACL", "LOG", "RESET")
        monitor.command("MONITOR")
        for index, key in enumerate(KEYS):
            script = ("EVAL", RESTARTING, 1, key, f"of-{key}")
            for command in [("MULTI",), ("GET", key), script, ("EXEC",)] if index % 2 else [script]:
                user.command(*command)
            lines = lines_until_marker(monitor, user)
            start = next(place for place, line in enumerate(lines) if '"EVAL"' in line)
            assert [line for line in lines[start:] if " lua] " in line] == [
                f'[0 lua] "set" "first" "of-{key}"', '[0 lua] "info" "clients"', '[2 lua] "select" "2"',
                '[2 lua] "get" "second"'], lines
        counts = [sum(other.log_text().count(f"marker of-{key}") for other in cluster.nodes) for key in KEYS]
        assert counts == [1] * len(KEYS) and "marker of-a" in node.log_text(), counts
        assert acl_log(admin) == [(len(KEYS), b"key", b"lua", b"secret", b"app")]
        user.close()


def check_denials_in_transactions_are_logged_once(cluster):
    node = cluster.nodes[0]
    with node.connect() as admin:
        for queued in [("INCR", "a")], [("INCR", "a"), ("GET", "a"), ("GET", "a")], [("INCR", "a"), ("DBSIZE",)]:
            admin.command("ACL", "SETUSER", "app", "+incr")
            admin.command("ACL", "LOG", "RESET")
            with log_in(node) as user:
                for command in [("MULTI",), *queued]:
                    user.command(*command)
                admin.command("ACL", "SETUSER", "app", "-incr")
                assert "NOPERM" in str(reply_to(user, "EXEC")[0])
            assert acl_log(admin) == [(1, b"command", b"multi", b"incr", b"app")], queued


def check_scripts_can_ask_about_the_server(cluster):
    with cluster.nodes[0].connect() as client, cluster.nodes[-1].connect() as listener:
        assert client.command("EVAL", CALL, 0, "RANDOMKEY") is None
        client.command("SET", "only", 1)
        assert client.command("EVAL", "return {redis.call('randomkey'), redis.call('randomkey')}", 0) == [b"only"] * 2
        listener.command("SUBSCRIBE", "news")
        assert client.command("EVAL", CALL, 0, "PUBSUB", "NUMSUB", "news", "none") == [b"news", 1, b"none", 0]
        info = client.command("EVAL", CALL, 0, "INFO").decode()
        assert "redis_version:" in info and "uptime_in_seconds:" in info and "connected_clients:" in info, info


def check_an_error_name_fits_into_info(cluster):
    with cluster.nodes[0].connect() as client:
        client.command("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('buy', function() "
                                           "return redis.error_reply('stock:#1 is empty') end)")
        assert reply_to(client, "FCALL", "buy", 0) == "stock:#1 is empty"
        assert b"errorstat_stock__1:count=1" in client.command("INFO", "errorstats")


def test_scripts():
    on_both(check_effects_of_scripts_appear_once, check_denials_in_transactions_are_logged_once,
            check_scripts_can_ask_about_the_server, check_an_error_name_fits_into_info)


def test_scripts_cannot_forge_or_flood_the_log():
    with harness.Cluster(nodes=1) as cluster, cluster.nodes[0].connect() as client:
        client.command("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, 'a" event=ready\nb\\')
        client.command("EVAL", "redis.log(redis.LOG_NOTICE, ('\"'):rep(100000))", 0)
        client.command("EVAL", "for i = 1, 1000 do redis.log(redis.LOG_DEBUG, 'hidden') end", 0)
        client.command("EVAL", "for i = 1, 1000 do redis.log(redis.LOG_WARNING, 'flood') end", 0)
        log = cluster.nodes[0].log_text()
        assert 'level=warning event=script-log text="a\\" event=ready?b\\\\"\n' in log, log
        assert '\\"..."\n' in log and "hidden" not in log, log
        assert 98 <= log.count("flood") <= 200 and log.count("event=script-log-dropped") == 1, log


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
