"""Collections of more than 1 MiB, in three nodes of Gramme and in a redis-server."""

import functools
import itertools

import redis_versions
from differential import Generator, ask
from generated_collections import SCORES
from same_replies import differences, harness, read_reply
from servers import MOVED_OFFSET, RedisCluster

COUNT = 10_500
TEXT = "x" * 90
FIELDS = [f"field {number}" for number in range(COUNT)]
MEMBERS = [f"member {number} {TEXT}" for number in range(COUNT)]
ITEMS = [f"item {number} {TEXT}" for number in range(COUNT)]
AT_ONCE = 4000  # elements in one command

# A busy machine may take longer over thousands of elements than a node waits for others as a rule.
SETTINGS = {"storage": "memory", "answers-for": "cluster", "moved-port-offset": MOVED_OFFSET, "deadline-ms": 60000}


def pairs(first, second):
    return list(itertools.chain.from_iterable(zip(first, second)))


def elements_of(kind):
    """How they are added, and the arguments, with as many words for each element."""
    return {
        "hash": lambda: ("HSET", pairs(FIELDS, ITEMS), 2),
        "set": lambda: ("SADD", MEMBERS, 1),
        "zset": lambda: ("ZADD", pairs([str(number * 7919 % COUNT) for number in range(COUNT)], MEMBERS), 2),
        "names": lambda: ("ZADD", pairs(["1"] * COUNT, MEMBERS), 2),
        "geo": lambda: ("GEOADD", [word for number, name in enumerate(MEMBERS) for word in
                                   (f"{number * 7919 % 36000 / 100 - 180:.2f}", f"{number % 170 - 85}", name)], 3),
        "list": lambda: ("RPUSH", ITEMS, 1),
    }[kind]()


def loading(kind, key=None):
    """The commands that fill a key, which is named after the type unless told."""
    verb, words, size = elements_of(kind)
    step = size * AT_ONCE
    return [[verb, key or kind, *words[at:at + step]] for at in range(0, len(words), step)]


@functools.cache
def encoded_loading(kind):
    return [harness.encode(*command) for command in loading(kind)]


class Pair:
    """Both servers, empty. What one is asked the other is asked too, and whatever differs is an error."""

    def __init__(self, node_count=3):
        self.node_count = node_count

    def __enter__(self):
        self.gramme = harness.Cluster(self.node_count, settings=SETTINGS, room=MOVED_OFFSET)
        self.redis = RedisCluster(1)
        self.nodes = [node.connect(60) for node in self.gramme.nodes]
        self.their = self.redis.nodes[0].connect(60)
        self.turns = itertools.cycle(self.nodes)
        return self

    def __exit__(self, *what):
        for connection in [*self.nodes, self.their]:
            connection.close()
        self.redis.close()
        self.gramme.__exit__(*what)

    def ours_alone(self, *words):
        """Each node in its turn."""
        connection = next(self.turns)
        connection.send(harness.encode(*words))
        return read_reply(connection.file)

    def theirs_alone(self, *words):
        self.their.send(harness.encode(*words))
        return read_reply(self.their.file)

    def ask(self, *words):
        ours, theirs = self.ours_alone(*words), self.theirs_alone(*words)
        command = [word.decode("latin-1") if isinstance(word, bytes) else str(word) for word in words]
        assert not list(differences([command], [ours], [theirs])), told(command, ours, theirs)
        return ours

    def load(self, *kinds):
        for request in itertools.chain.from_iterable(map(encoded_loading, kinds)):
            ours = next(self.turns)
            ours.send(request)
            self.their.send(request)
            assert ours.read_reply() == self.their.read_reply(), request[:100]

    def select(self, database):
        for connection in [*self.nodes, self.their]:
            assert connection.command("SELECT", database) == "OK"


def told(command, ours, theirs):
    """Not all of it: a reply may have a megabyte."""
    def short(value):
        text = repr(value).replace(TEXT, "~")
        return text if len(text) < 500 else f"{text[:500]}... ({len(text)} characters)"
    return f"{short(command)}\n    gramme {short(ours)}\n    redis  {short(theirs)}"


# --- generated commands -----------------------------------------------------------------------------------------------

# On several keys, of which one is written; and SPOP, after which the two would hold different things.
LEFT_OUT = {"SPOP", "SMOVE", "SORT", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH", "GEOSEARCHSTORE", "SINTERSTORE",
            "SUNIONSTORE", "SDIFFSTORE", "ZRANGESTORE", "ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE"}
KINDS = ["hash", "set", "zset", "list", "geo"]


class LargeGenerator(Generator):
    """Commands on collections that are there already, and stay large."""

    held = {"hash": FIELDS, "set": MEMBERS, "zset": MEMBERS, "geo": MEMBERS, "list": ITEMS}

    def __init__(self, seed):
        super().__init__(seed)
        self.homes.update({kind: [kind] for kind in KINDS})
        if self.has_equal_scores:
            self.homes["zset"] = ["names"]
        else:
            self.scores = [*SCORES, *[str(self.place()) for _ in SCORES]]
        self.kinds = KINDS
        for kind in KINDS:
            forms = {**self.forms[kind], **self.about_keys(kind)}
            self.forms[kind] = {name: form for name, form in forms.items() if name not in LEFT_OUT}
        self.forms["list"].update(self.on_items())
        self.forms["zset"].update(self.on_scores())

    def key(self, kind="string"):
        return self.any(KINDS) if self.random.random() < 0.05 else super().key(kind)

    def place(self):
        return self.random.randint(-COUNT, COUNT)

    def stretch(self, most=50):
        first = self.place()
        return [str(first), str(first + self.random.randint(-3, most))]

    def about_keys(self, kind):
        """What any type has, and does it no harm."""
        forms = self.any_keys()
        asked = {name: forms[name] for name in ("TYPE", "EXISTS", "TOUCH", "TTL", "PTTL", "PERSIST", "DBSIZE")}
        return {**asked, "OBJECT": lambda: ["ENCODING", self.key(kind)]}

    def on_items(self):
        """Far from the ends too; of what removes a stretch, a short one."""
        return {
            "LINDEX": lambda: [self.key("list"), str(self.place())],
            "LSET": lambda: [self.key("list"), str(self.place()), self.value()],
            "LRANGE": lambda: [self.key("list"), *self.stretch()],
            "LTRIM": lambda: [self.key("list"), *self.any([["1", "-2"], ["0", "-3"], ["x", "1"]])],
        }

    def on_scores(self):
        def removed():
            return [self.key("zset"), *self.any([self.stretch(5), self.stretch(5), ["x", "1"]])]

        forms = {
            "ZREVRANGE": lambda: [self.key("zset"), *self.stretch(), *self.any([[], ["WITHSCORES"]])],
            "ZREMRANGEBYRANK": removed,
            # Where all have the same score this would take all.
            "ZREMRANGEBYSCORE": lambda: [self.key("zset"), *self.any([["2", "3"], ["(5", "9"], ["1", "x"]])],
        }
        if self.has_equal_scores:
            forms["ZREMRANGEBYLEX"] = lambda: [self.key("zset"), *self.any([["[member 77", "(member 78"], ["x", "["]])]
        return forms

    def batch(self, count):
        """What is drawn by chance is never all there is, as same_replies.py takes 1000 to be."""
        commands = []
        while len(commands) < count:
            commands += self.command()
        return [["20000" if word == "1000" else word for word in command] for command in commands]


def compare(pair, seed, count):
    """What differs in a batch of about so many commands, as lines."""
    commands = redis_versions.comparable(LargeGenerator(seed).batch(count))
    sent = [["HELLO", str(2 + seed % 2)], *commands]
    ours = ask(pair.gramme.nodes[seed % 3].port, sent)[1:]
    theirs = ask(pair.redis.nodes[0].port, sent)[1:]
    return [f"seed {seed}, command {at}: {told(command, our, their)}"
            for at, command, our, their in differences(commands, ours, theirs)]
