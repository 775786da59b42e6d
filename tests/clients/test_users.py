#!/usr/bin/python3
"""Users of Redis and of Gramme: generated rules lead to the same rights, bad ones to the same errors, and who logs in
is told the same."""

import random
import re
import sys

import differential
from differential import harness
from redis_versions import acl_reply_of_7_0, has_other_keys, leave_out, report
from servers import RedisCluster

SETTINGS = {"storage": "memory", "partitions": 16}
SHA = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"  # of x
NO_HASH = ["#" + SHA[1:], "#" + SHA.upper(), "!12", "<none"]
PATTERNS = ["*", "a*", "?", "{t}*", "[ab]", "\\*", "k", "", "[^a]*", "*y*"]
NAMES = ["get", "SET", "del", "config", "config|get", "CONFIG|set", "client", "client|id", "object|encoding", "select|0",
         "select|", "nosuch", "config|nosuch", "config|get|x", "@nosuch", "", "ping", "multi", "info", "hset", "migrate",
         "zadd", "lpush", "sort", "scan", "eval", "dbsize", "mget", "rename", "command", "wait", "keys", "@", "swapdb"]
WORDS = ["on", "off", "OFF", "nopass", "resetpass", "reset", "allkeys", "resetkeys", "allchannels", "resetchannels",
         "allcommands", "nocommands", "sanitize-payload", "foo", "", "on off", "%~a", "%RR~a", "%X~a"]


class Rules:
    def __init__(self, seed, categories):
        self.random = random.Random(seed)
        self.categories = categories

    def any(self, words):
        return self.random.choice(words)

    def one(self):
        draw = self.random.random()
        if draw < 0.25:
            sign = self.any(["~", "%R~", "%W~", "%rw~", "%RW~"])
            return sign + self.any(PATTERNS if sign == "~" else PATTERNS[1:])  # "%RW~*" is "~*" here
        if draw < 0.35:
            return "&" + self.any(PATTERNS)
        if draw < 0.55:
            return self.any("+-") + "@" + self.any([*self.categories, "all"])
        if draw < 0.85:
            return self.any("+-") + self.any(NAMES)
        if draw < 0.9:
            return self.any([">x", "#" + SHA, "<x", "!" + SHA, *NO_HASH])
        return self.any(WORDS)


def plain(reply):
    """Errors are told with their words."""
    if isinstance(reply, list):
        return [plain(item) for item in reply]
    return f"-{reply}" if isinstance(reply, harness.ReplyError) else reply


def ask(connection, *words):
    connection.send(harness.encode(*[word.encode("latin-1") for word in words]))
    return plain(connection.read_reply(errors_raise=False))


def of_user(connection):
    """What GETUSER tells, but for how passwords are kept and how rules of commands are written."""
    fields = ask(connection, "ACL", "GETUSER", "joe")
    user = dict(zip(fields[::2], fields[1::2]))
    return sorted({*user[b"flags"]} - {b"sanitize-payload"}), len(user[b"passwords"]), user[b"keys"], user[b"channels"]


def without_password(reply):
    """Redis repeats any rule that it refuses, and Gramme only one that is about commands, keys or channels."""
    return re.sub(r"(?<=modifier ')(?![-+~%&(]).*(?=': )", "(redacted)", reply) if isinstance(reply, str) else reply


def both(redis, gramme, question):
    """The two answers, if they differ."""
    right, ours = without_password(acl_reply_of_7_0(question(redis))), question(gramme)
    return [] if ours == right else [f"    gramme {ours!r}\n    redis  {right!r}"]


def may_differ(command):
    """To empty the store one needs all keys here. There an empty name matches no pattern, and a command that may have
    sources and has none may be run on any target."""
    has_no_sources = command[0].upper() in ("PFMERGE", "SDIFFSTORE") and len(command) == 2
    return command[0] in ("FLUSHALL", "FLUSHDB") or "" in command or has_no_sources


def is_denied_for_reading(gramme, command):
    """Redis lets a user who may only write run these, though they return values (docs/operations/security.md)."""
    words = [word.upper() for word in command]
    returns_values = words[0] in ("XCLAIM", "XAUTOCLAIM") or (words[0] == "ZADD" and "INCR" in words)
    if not returns_values or not str(ask(gramme, "ACL", "DRYRUN", "joe", *command)).endswith("' key\""):
        return False
    may_read = "' key" not in str(ask(gramme, "ACL", "DRYRUN", "joe", "GET", command[1]))
    return not may_read and leave_out("a write that returns values")


def differences(redis, gramme, seed, categories):
    """Of one user, whose rules are changed again and again."""
    rules = Rules(seed, categories)
    commands = [command for command in differential.Generator(seed).batch() if not may_differ(command)]
    for server in (redis, gramme):
        server.command("ACL", "DELUSER", "joe")
        server.command("ACL", "SETUSER", "joe")
    for _ in range(12):
        change = [rules.one() for _ in range(rules.random.randint(1, 3))]
        told = both(redis, gramme, lambda server: ask(server, "ACL", "SETUSER", "joe", *change))
        told += both(redis, gramme, of_user)
        for command in rules.random.sample(commands, 8):
            if has_other_keys(command) or is_denied_for_reading(gramme, command):
                continue
            if not str(ask(redis, "ACL", "DRYRUN", "joe", *command)).startswith("-"):
                found = both(redis, gramme, lambda server: ask(server, "ACL", "DRYRUN", "joe", *command))
                told += [f"    {command}\n{line}" for line in found]
        if told:
            lines = [line.decode("latin-1") for line in ask(gramme, "ACL", "LIST")]
            yield "\n".join([f"seed {seed}: {change}", *lines, *told])
            return


def test_generated_rules_give_the_same_rights():
    with harness.Cluster(1, settings=SETTINGS) as gramme:
        redis = RedisCluster(1)
        try:
            with redis.nodes[0].connect() as theirs, gramme.nodes[0].connect() as ours:
                categories = [name.decode() for name in theirs.command("ACL", "CAT")]
                told = [line for seed in range(60) for line in differences(theirs, ours, seed, categories)]
            print(f"     {report()}")
            assert not told, "\n".join(told[:10])
        finally:
            redis.close()


CONVERSATION = """
> ACL SETUSER s on nopass +get ~a* (+set +mget ~b*) ( +mget +eval ~c* %R~a* ) (+publish &news) () | ACL SETUSER s (+get
> ACL SETUSER s (on) | ACL SETUSER s (+nosuch) | ACL SETUSER s ((+get)) | ACL SETUSER s ) | ACL SETUSER s (&* &a)
> ACL DRYRUN s MGET a c d | ACL DRYRUN s MGET b b2 a | ACL SETUSER t (+get %R~a &b) () | ACL GETUSER t
AUTH s x | GET a1 | GET b1 | SET a1 1 | SET b1 1 | MGET b1 | PUBLISH news 1 | PUBLISH other 1 | DEL a1
EVAL return(redis.call('mget','b1')) 0 | EVAL return(redis.acl_check_cmd('get','b1')) 0
> ACL SETUSER s clearselectors
SET b1 1 | GET a1 | RESET
> ACL DELUSER s t | DEL b1
> ACL SETUSER joe on >x ~a* %R~r* %W~w* &ch* +@all -config -keys
AUTH joe x | GET b | GET a | GET w1 | SET r1 x | SET w1 x | SET w1 x GET | EXISTS w1 | CONFIG GET x | KEYS *
SUBSCRIBE foo | SUBSCRIBE ch1 foo | PUBLISH foo x | PSUBSCRIBE ch1* | SORT a1 STORE r1 | COPY w1 a1 | BITFIELD r1 GET u8 0
BITFIELD r1 SET u8 0 1 | ACL WHOAMI | MULTI | GET zz | GET a | EXEC | MULTI | GET a
> ACL SETUSER joe resetkeys
EXEC | GET a | EVAL return(redis.call('get','zz')) 0 | EVAL return(redis.pcall('get','zz')) 0
EVAL return(redis.pcall('config','get','x')) 0 | EVAL return(redis.pcall('publish','zz','x')) 0
> ACL DRYRUN joe GET foo | ACL DRYRUN joe GET | ACL DRYRUN joe NOSUCH x | ACL DRYRUN zz GET x | ACL DRYRUN joe PUBLISH zz x
> AUTH p | AUTH default p | AUTH joe p | AUTH a b c | AUTH nosuch b | HELLO 3 AUTH joe p | HELLO 2 AUTH joe | HELLO 9
> ACL DELUSER default | ACL DELUSER nosuch | ACL CAT nosuch | ACL WHOAMI x | ACL GENPASS 0 | ACL GENPASS a | ACL GETUSER zz
> CONFIG SET requirepass p
RESET | PING | NOSUCH | GET | GET a | HELLO | HELLO 3 | HELLO 3 AUTH default q | HELLO x | AUTH q | AUTH default q | ACL WHOAMI
MULTI | EXEC | SELECT 1 | AUTH p | PING | RESET | PING | QUIT
"""


def talk(port):
    """Lines with an arrow are the administrator's."""
    replies = []
    with harness.Resp(port) as chief, harness.Resp(port) as client:
        for line in CONVERSATION.strip().split("\n"):
            connection = chief if line.startswith("> ") else client
            for command in line.removeprefix("> ").split(" | "):
                replies.append((command, ask(connection, *command.split(" "))))
        assert client.closed_within(harness.WAIT_SECONDS)
    return replies


def test_who_logs_in_is_told_the_same():
    with harness.Cluster(1, settings=SETTINGS) as gramme:
        redis = RedisCluster(1)
        try:
            told = [f"{command}\n    gramme {ours!r}\n    redis  {right!r}" for (command, ours), (_, right)
                    in zip(talk(gramme.nodes[0].port), talk(redis.nodes[0].port))
                    if ours != without_password(acl_reply_of_7_0(right))]
            assert not told, "\n".join(told)
        finally:
            redis.close()


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
