#!/usr/bin/python3
"""Generated commands to redis-server and to Gramme, side by side: the replies must be the same, errors included,
but for what is documented to differ.

Usage: differential.py [--commands N] [--seed S] [--nodes N] [--scripts] [--tiny] [--linearizable]
                       [--reference PROGRAM]

  --commands N  so many, 50,000 unless told
  --seed S      of the first batch; a batch that differs says its seed
  --nodes N     of Gramme, 1 unless told: commands of one batch go to one of them, the next batch to another
  --scripts     commands on keys are sent by scripts, several together
  --tiny        tree nodes are tiny, so that a few elements make a deep tree
  --linearizable
                all keys are linearizable
  --reference PROGRAM
                any redis-server or valkey-server: compare those commands of generated_recent.py that it has

Each batch is one connection's, begins with no keys, and is sent in one go, in RESP2 or RESP3. It ends with a look
at everything there is. Commands on collections are made in generated_collections.py; what may differ, and why, stands
in same_replies.py. servers.py chooses the redis-server, and redis_versions.py adapts the test if that is not 7.4.
"""

import argparse
import random
import sys
import time

import redis_versions
from generated_collections import PAYLOADS as COLLECTIONS, FORMS, SCORES, WAITING, cleared_away, look_at
from generated_recent import RECENT, UNRELEASED, sort_patterns
from same_replies import differences, harness, read_reply
from servers import MOVED_OFFSET, REDIS, RedisCluster, Reference

BATCH = 400
# Gramme refuses a MULTI block that has one of these between its commands on keys.
OUTSIDE_TRANSACTIONS = {"DBSIZE", "KEYS", "SCAN", "RANDOMKEY", "FUNCTION", "SCRIPT"}
PATIENCE_S = 60
NEVER_MS = 10_000_000  # what expires, expires long after the test or has expired already

KEYS = ["a", "b", "c", "{t}1", "{t}2", "", "k\x00\r\n", "Key", "key"]
PATTERNS = ["*", "?", "k*", "[a-b]", "[^a]", "K*", "\\*", "{t}?", "*y", "", "a", "[b-a]", "k\x00*"]
VALUES = ["", "0", "1", "-1", "10", "007", " 1", "1.5", "value", "9223372036854775807", "x" * 44, "x" * 45, "y" * 300,
          "\x00\xff", "-", "3 "]
FRACTIONS = ["0", "1", "-1", "0.1", "2.5", "-0.30", "1e3", "5.0e-2", "3.", ".5", "1e18", "-1e-18", "inf", "nan", "x", "",
             " 1", "0x10", "1e400", "1e4000", "1e-5000", "100000000000000000000.5"]
FIELDS = ["u1", "u2", "u4", "u8", "u16", "u31", "u63", "i1", "i5", "i8", "i16", "i32", "i64", "u64", "i65", "i0", "x8", "u"]
NUMBERS = ["0", "1", "-1", "2", "3", "5", "-3", "100", "-100", "44", "x", "", "1.0", "9223372036854775807",
           "-9223372036854775808", "9223372036854775808", " 1", "+1", "01"]


# Of "12345", "", "-7", "x", "abcabc..." compressed, and of a list.
PAYLOADS = ["\x00\xc190\n\x00\x9d\x94\xea'\x93\xfc\b\xb9", "\x00\x00\n\x00]\x9b\\@\x0f\x7f\xa2\xda",
            "\x00\xc0\xf9\n\x00^&\xd10\xd7\xa2B\xab", "\x00\x01x\n\x00\"\x80\x86_\xbd\xe8H\xd0",
            "\x00\xc3\x0b@x\x03abca\xe0i\x02\x01bc\n\x00\xc4\x94\xa1p*\xe2>\x06"]


# Commands, each behind the number of its words.
SCRIPT = """
local replies, at = {}, 1
while ARGV[at] do
    local count = tonumber(ARGV[at])
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
    at = at + count + 1
end
replies[#replies + 1] = 'scripted'
return replies
"""


class Generator:
    held = {}  # names of elements that there are from the start, by type
    takes_more_since_7_0 = ("ZRANK", "ZREVRANK")
    varies_arity = True
    look_at = staticmethod(look_at)

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.now_ms = int(time.time() * 1000)
        # A few types, each mostly under keys of its own: so commands meet what they are for, and now and then what not.
        kinds = self.random.sample(["string", *FORMS], self.random.randint(1, 3))
        others = [kind for kind in FORMS if kind != ("zset" if "geo" in kinds else "geo")]
        others = [kind for kind in others if kind != "log" or "string" not in kinds]
        kinds = [kind for kind in kinds if kind in ("string", *others)]
        self.homes = {kind: self.random.sample(KEYS, 3) for kind in ["string", *FORMS]}
        self.last_id = 0
        self.has_equal_scores = "geo" not in kinds and self.random.random() < 0.3
        self.scores = ["1"] if self.has_equal_scores else SCORES
        self.forms = {"any": self.any_keys(), "string": {**self.strings(), **self.bits()}}
        self.forms.update({kind: make(self) for kind, make in FORMS.items()})
        self.kinds = [*kinds, *kinds, *kinds, "any", self.any(["any", *others])]

    def any(self, words):
        return self.random.choice(words)

    def key(self, kind="string"):
        return self.any(self.homes[kind]) if kind is not None and self.random.random() < 0.9 else self.any(KEYS)

    def value(self):
        return self.any(VALUES)

    def number(self):
        return self.any(NUMBERS)

    def time(self, unit_ms, absolute):
        """Long, past, or nonsense; now and then the bounds of what fits."""
        draw = self.random.random()
        if draw < 0.15:
            return self.any(["", "x", "1.0", " 7", "01", "0", "-5", "9223372036854775807", "-9223372036854775807",
                             str(9223372036854775 - self.random.randrange(10**6)), "9223372036854775808"])
        ms = NEVER_MS + self.random.randrange(10**6) * 60_000  # no two are equal
        if self.random.random() < 0.15:
            ms = -NEVER_MS
        return str((ms + (self.now_ms if absolute else 0)) // unit_ms)

    def case(self, word):
        return word.lower() if self.random.random() < 0.3 else word

    def expiry_option(self):
        option = self.any(["EX", "PX", "EXAT", "PXAT"])
        unit = 1000 if option.startswith("EX") else 1
        return [self.case(option), self.time(unit, option.endswith("AT"))]

    def set_options(self):
        words = []
        while self.random.random() < 0.45 and len(words) < 5:
            draw = self.random.random()
            words += self.expiry_option() if draw < 0.4 else [self.case(self.any(["NX", "XX", "GET", "KEEPTTL", "FOO"]))]
        return words

    def pairs(self):
        words = []
        for _ in range(self.random.randint(1, 3)):
            words += [self.key(), self.value()]
        return words

    def keys(self, kind="string"):
        return [self.key(kind) for _ in range(self.random.randint(1, 4))]

    def bit(self):
        return self.number() if self.random.random() < 0.2 else str(self.random.randint(0, 400))

    def part(self, unit_needs):
        """Of a value, for BITCOUNT and BITPOS."""
        words = [str(self.random.randint(-50, 50)) if self.random.random() < 0.8 else self.number()
                 for _ in range(self.random.randint(0, 2))]
        if len(words) >= unit_needs and self.random.random() < 0.6:
            words.append(self.case(self.any(["BIT", "BYTE", "BIT", "FOO"])))
        return words

    def field_number(self):
        """But the least one: Redis computes how far a field is from it, which overflows."""
        number = self.number()
        return "-200" if number == "-9223372036854775808" else number

    def field_steps(self):
        words = []
        for _ in range(self.random.randint(0, 4)):
            place = [self.any(FIELDS[:13] if self.random.random() < 0.95 else FIELDS),
                     "#" + str(self.random.randint(-2, 50)) if self.random.random() < 0.3 else self.bit()]
            words += self.any([
                ["GET", *place],
                ["SET", *place, self.field_number()],
                ["INCRBY", *place, self.field_number()],
                ["OVERFLOW", self.any(["WRAP", "SAT", "FAIL", "FAIL", "SAT", "WRAP", "FOO"])],
            ])
        return words

    def lcs_options(self):
        words = []
        for _ in range(self.random.randint(0, 3)):
            words += self.any([["IDX"], ["IDX"], ["LEN"], ["WITHMATCHLEN"], ["MINMATCHLEN", self.number()]])
        return words

    def payload(self):
        """What DUMP gives, sealed by redis-server 7.0; now and then it was damaged."""
        payload = self.any(PAYLOADS if self.random.random() < 0.5 else COLLECTIONS)
        if self.random.random() < 0.1:
            payload = payload[:-1] + self.any(["", "x", "yz"])
        return payload

    def restore_options(self):
        words = []
        while self.random.random() < 0.4:
            words += self.any([["REPLACE"], ["REPLACE"], ["ABSTTL"], ["IDLETIME", self.number()], ["FREQ", self.number()],
                               ["FOO"]])
        return words

    def restore(self):
        options = self.restore_options()
        absolute = "ABSTTL" in options
        time_left = self.any(["0", "0", "0", "x", "-1", self.time(1, absolute)])
        return [self.key(), time_left if len(time_left) < 16 else "0", self.payload(), *options]

    def copy_options(self):
        return self.any([[], [], ["REPLACE"], ["REPLACE"], ["DB", "0"], ["DB", self.number()], ["FOO"], ["DB"],
                         ["DB", "3", "REPLACE"]])

    def expire_options(self):
        return [self.case(self.any(["NX", "XX", "GT", "LT", "BAR"]))
                for _ in range(self.any([0, 0, 0, 1, 1, 2]))]

    def strings(self):
        key, draw = self.key, self.any
        return {
            "SET": lambda: [key(), self.value(), *self.set_options()],
            "GET": lambda: [key()],
            "SETNX": lambda: [key(), self.value()],
            "SETEX": lambda: [key(), self.time(1000, False), self.value()],
            "PSETEX": lambda: [key(), self.time(1, False), self.value()],
            "GETSET": lambda: [key(), self.value()],
            "GETDEL": lambda: [key()],
            "GETEX": lambda: [key(), *draw([[], self.expiry_option(), ["PERSIST"], ["PERSIST", "EX", "5"], ["FOO"]])],
            "STRLEN": lambda: [key()],
            "MGET": self.keys,
            "MSET": self.pairs,
            "APPEND": lambda: [key(), self.value()],
            "INCR": lambda: [key()],
            "DECR": lambda: [key()],
            "INCRBY": lambda: [key(), self.number()],
            "DECRBY": lambda: [key(), self.number()],
            "INCRBYFLOAT": lambda: [key(), draw(FRACTIONS)],
            "MSETNX": self.pairs,
            "LCS": lambda: [key(), key(), *self.lcs_options()],
            "SETRANGE": lambda: [key(), self.number() if self.random.random() < 0.5 else str(self.random.randint(0, 60)),
                                 self.value()],
            "GETRANGE": lambda: [key(), self.number(), self.number()],
            "SUBSTR": lambda: [key(), self.number(), self.number()],
        }

    def bits(self):
        key, draw = self.key, self.any
        return {
            "SETBIT": lambda: [key(), self.bit(), draw(["0", "1", "1", "1", "2", "x"])],
            "GETBIT": lambda: [key(), self.bit()],
            "BITCOUNT": lambda: [key(), *self.part(2)],
            "BITPOS": lambda: [key(), draw(["0", "1", "0", "1", "2", "x"]), *self.part(2)],
            "BITFIELD": lambda: [key(), *self.field_steps()],
            "BITFIELD_RO": lambda: [key(), *self.field_steps()],
            "BITOP": lambda: [self.case(draw(["AND", "OR", "XOR", "NOT", "NOT", "FOO"])), key(),
                              *self.keys()[:self.random.randint(1, 4)]],
        }

    def any_keys(self):
        """Commands on keys, whatever they hold."""
        def key():
            return self.key(None)

        draw = self.any
        return {
            "RENAME": lambda: [key(), key()],
            "RENAMENX": lambda: [key(), key()],
            "COPY": lambda: [key(), key(), *self.copy_options()],
            "MOVE": lambda: [key(), draw(["0", "3", "x", "16", "-1"])],
            "DUMP": lambda: [key()],
            "RESTORE": self.restore,
            "DEL": lambda: self.keys(None),
            "UNLINK": lambda: self.keys(None),
            "EXISTS": lambda: self.keys(None),
            "TOUCH": lambda: self.keys(None),
            "TYPE": lambda: [key()],
            "TTL": lambda: [key()],
            "PTTL": lambda: [key()],
            "EXPIRETIME": lambda: [key()],
            "PEXPIRETIME": lambda: [key()],
            "EXPIRE": lambda: [key(), self.time(1000, False), *self.expire_options()],
            "PEXPIRE": lambda: [key(), self.time(1, False), *self.expire_options()],
            "EXPIREAT": lambda: [key(), self.time(1000, True), *self.expire_options()],
            "PEXPIREAT": lambda: [key(), self.time(1, True), *self.expire_options()],
            "PERSIST": lambda: [key()],
            "DBSIZE": lambda: [],
            "KEYS": lambda: [draw(PATTERNS)],
            "SCAN": lambda: ["0", "COUNT", "1000", *draw([[], ["MATCH", draw(PATTERNS)], ["FOO"], ["COUNT"],
                                                          ["TYPE", draw(["string", "hash", "zset", "ZSET", "x"])]])],
            "RANDOMKEY": lambda: [],
            "OBJECT": lambda: [draw(["ENCODING", "REFCOUNT", "IDLETIME", "FREQ", "FOO"]), key()],
            "ECHO": lambda: [self.value()],
            "PING": lambda: draw([[], [self.value()]]),
            "SELECT": lambda: [draw(["0", "x", ""])],
        }

    def command(self):
        """Alone, or with what it needs in front or behind."""
        kind = self.any(self.kinds)
        name = self.any(list(self.forms[kind]))
        words = self.forms[kind][name]()
        draw_arity = self.random.random() if self.varies_arity else 1
        if draw_arity < 0.015:
            words = words[:-1]
        elif draw_arity < 0.03 and name not in WAITING:
            extra = self.value()
            words = words if name in self.takes_more_since_7_0 else [*words, extra]
        command = [self.case(name), *words]
        if name in WAITING and len(words) > 2:
            key = words[2 if name.endswith("MPOP") else 0]
            return [[WAITING[name], key, "1", "m"], command]
        after = cleared_away(command)
        return [command] if after is None else [command, after]

    def batch(self):
        commands = []
        while len(commands) < BATCH:
            if self.random.random() < 0.02:
                inner = [command for _ in range(self.random.randint(0, 5)) for command in self.command()]
                inner.sort(key=lambda command: command[0].upper() in OUTSIDE_TRANSACTIONS)
                commands += [["MULTI"], *inner, [self.any(["EXEC", "EXEC", "EXEC", "DISCARD"])]]
            else:
                commands += self.command()
        commands = redis_versions.comparable(commands)
        for key in KEYS:
            commands += [["TYPE", key], ["PTTL", key], ["GET", key], *self.look_at(key)]
        return commands + [["KEYS", "*"], ["DBSIZE"]]


class RecentGenerator(Generator):
    takes_more_since_7_0 = ()

    def __init__(self, seed, reference, makers=(*RECENT, *UNRELEASED)):
        super().__init__(seed)
        self.reference = reference
        self.varies_arity = reference.has(redis=(8, 8), valkey=(9, 0))  # earlier ones word these errors differently
        self.forms = {make: forms for make in makers if (forms := make(self))}
        self.kinds = self.random.choices(list(self.forms), k=2)
        if reference.name == "valkey" and any("HSETEX" in self.forms[kind] for kind in self.kinds):
            self.varies_arity = False  # Gramme has Redis' errors for a malformed HSETEX
        if sort_patterns in self.kinds:  # Redis' SORT fails if an earlier command has left a range error in errno
            self.kinds = [sort_patterns]
            self.varies_arity = False  # an extra element could be " 1", which only Redis 7 sorts as a number

    @staticmethod
    def look_at(key):
        """Redis 8 reports features in XINFO that Gramme does not have."""
        return [command for command in look_at(key) if command[0] != "XINFO"]


# --- the run ----------------------------------------------------------------------------------------------------------

def ask(port, commands):
    """The replies; the last one may be that there was none."""
    encoded = b"".join(harness.encode(*[word.encode("latin-1") for word in command]) for command in commands)
    replies = []
    with harness.Resp(port, PATIENCE_S) as connection:
        connection.send(encoded)
        try:
            while len(replies) < len(commands):
                replies.append(read_reply(connection.file))
        except TimeoutError:
            replies.append(f"no answer in {PATIENCE_S} s")
    return replies


def ask_unless_refused(port, commands):
    """Returns None if the node asks for a retry, as it does when it cannot list its keys yet."""
    replies = ask(port, commands)
    errors = [str(reply) for reply in replies if isinstance(reply, harness.ReplyError)]
    return None if any(error.startswith(("BUSY this node", "NOQUORUM some nodes")) for error in errors) else replies


def keys_of(port, commands):
    """Those of each command; of some that have none an error."""
    with harness.Resp(port, PATIENCE_S) as connection:
        connection.send(b"".join(harness.encode("COMMAND", "GETKEYS", *[word.encode("latin-1") for word in command])
                                 for command in commands))
        found = [connection.read_reply(errors_raise=False) for _ in commands]
    return [[key.decode("latin-1") for key in keys] if isinstance(keys, list) else [] for keys in found]


def in_scripts(port, commands):
    """The commands in the order in which they are sent, and what is sent. Of twenty each, those of one key alone are one
    script's, and so are the others in their order: these name none of their keys, or some, or all."""
    commands = [command for command in commands if command[0] not in ("MULTI", "EXEC", "DISCARD")
                and not redis_versions.differs_in_scripts(command[0])]
    keys = keys_of(port, commands)
    ordered, sent = [], []
    for first in range(0, len(commands), 20):
        groups = {}
        for at in range(first, min(first + 20, len(commands))):
            is_alone = len(set(keys[at])) == 1 and commands[at][0] not in ("MOVE", "COPY") and first % 40 == 0
            groups.setdefault(keys[at][0] if is_alone else "several" if keys[at] else at, []).append(at)
        for key, group in groups.items():
            ordered.append([commands[at] for at in group])
            words = [word for at in group for word in [str(len(commands[at])), *commands[at]]]
            named = sorted({key for at in group for key in keys[at]})
            named = named[:first // 40 % 3 * len(named) // 2] if key == "several" else [key]
            sent.append(commands[key] if isinstance(key, int) else ["EVAL", SCRIPT, str(len(named)), *named, *words])
    return ordered, sent


def told_by_scripts(ordered, replies):
    """One reply for each command."""
    told = []
    for group, reply in zip(ordered, replies):
        is_script = isinstance(reply, list) and len(reply) == len(group) + 1 and reply[-1] == b"scripted"
        told += reply[:-1] if is_script else [reply] * len(group)
    return told


def compare(seed, redis_port, gramme_port, by_scripts=False, reference=None):
    """What differs in one batch, as lines."""
    commands = (RecentGenerator(seed, reference) if reference else Generator(seed)).batch()
    before = [["HELLO", str(2 + seed // 3 % 2)], ["FLUSHALL"]]
    ordered, sent = in_scripts(redis_port, commands) if by_scripts else ([[command] for command in commands], commands)
    theirs = ask(redis_port, before + sent)[len(before):]
    ours = harness.wait_until(lambda: ask_unless_refused(gramme_port, before + sent), "it is served")[len(before):]
    if by_scripts:
        commands = [command for group in ordered for command in group]
        theirs, ours = told_by_scripts(ordered, theirs), told_by_scripts(ordered, ours)
    return len(commands), [f"seed {seed}, command {at}: {command}\n    gramme {our!r}\n    redis  {their!r}"
                           for at, command, our, their in differences(commands, ours, theirs)]


def become_cache(gramme, policy):
    """After many evictions, every missing key might be an evicted one. The budget is then lifted."""
    for words in (["maxmemory-policy", policy, "maxmemory", "100kb"], ["maxmemory", "1gb"]):
        request = harness.encode("CONFIG", "SET", *words)
        harness.wait_until(lambda: harness.replies(gramme.nodes[0], [request]) == ["OK"], "the budget is set")
        harness.replies(gramme.nodes[0], [harness.encode("SET", key, "v", "EX", 999) for key in range(8000)])


def run(count, seed, nodes, by_scripts=False, is_tiny=False, most_told=20, policy=None, program=None,
        is_linearizable=False):
    """The number of commands, and lines that tell of differences."""
    reference = Reference(program) if program else None
    sent, told = 0, []
    settings = {"storage": "memory", "partitions": 16, "answers-for": "cluster", "moved-port-offset": MOVED_OFFSET}
    settings.update(harness.LINEARIZABLE if is_linearizable else {})
    with harness.Cluster(nodes, start=False, settings=settings, room=MOVED_OFFSET, timeouts=harness.PATIENT) as gramme:
        for node in gramme.nodes if is_tiny else ():
            node.environment["GRAMME_TINY_TREE_NODES"] = "1"
        gramme.start()
        gramme.wait_in_sync()
        if policy:
            become_cache(gramme, policy)
        redis = RedisCluster(1, program or REDIS)
        try:
            while sent < count and len(told) < most_told:
                port = gramme.nodes[seed % nodes].port
                commands, lines = compare(seed, redis.nodes[0].port, port, by_scripts, reference)
                sent += commands
                told += lines
                seed += 1
        finally:
            redis.close()
    return sent, told[:most_told]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commands", type=int, default=50_000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--scripts", action="store_true")
    parser.add_argument("--tiny", action="store_true")
    parser.add_argument("--linearizable", action="store_true")
    parser.add_argument("--reference")
    arguments = parser.parse_args()
    began = time.monotonic()
    sent, told = run(arguments.commands, arguments.seed, arguments.nodes, arguments.scripts, arguments.tiny,
                     program=arguments.reference, is_linearizable=arguments.linearizable)
    for line in told:
        print(line)
    print(redis_versions.report())
    print(f"{sent} commands in {time.monotonic() - began:.1f} s, {len(told)} replies that differ and are not documented")
    return 1 if told else 0


if __name__ == "__main__":
    sys.exit(main())
