"""Made-up commands on collections, for differential.py: of each type, how the arguments of its commands are drawn.
`draw` is its Generator."""

NAMES = ["a", "b", "c", "d", "", "\x00\r\n", "1", "2", "-7", "01", "9223372036854775807", "9223372036854775808", "Name",
         "name", "ab", "x" * 64, "y" * 65]
NUMBERS_HELD = ["1", "10", "-3", "2.5", "007", " 1", "9007199254740993", "word", ""]
SCORES = ["0", "1", "2", "3", "-1", "2.5", "-0.5", "1e3", "1e17", "123456789012", "0.1", "3.3", "-0", "+5", "3.", ".5"]
ODD_SCORES = ["inf", "-inf", "+inf", "Infinity", "nan", "x", "", " 1", "1 ", "0x10", "1e400", "5e-324", "1.5e300", "(1"]
STEPS = ["0", "1", "-1", "0.5", "-2.25", "1e3", "100"]  # whose sums are exact, in whatever way they are made
ROUNDED_STEPS = ["0.1", "-0.3", "1.7"]
WHOLE_STEPS = ["0", "1", "-1", "5", "-100", "x", "", "1.0", " 1", "+1", "01", "9223372036854775808"]
# To a field of their own: a fraction less is exact here.
LARGE_STEPS = ["1", "-1", "9223372036854775807", "-9223372036854775808"]
NAME_BOUNDS = ["-", "+", "[a", "(a", "[b", "(b", "[c", "(c", "[", "(", "[ab", "(name", "[1", "x", "", "[\x00", "a"]
PATTERNS = ["*", "?", "a*", "[a-b]", "[^a]", "N*", "", "a", "\x00*"]
IDS = ["1-1", "1-2", "2-0", "2-1", "3-0", "3-7", "5-5", "7", "9-9", "12-0"]
ODD_IDS = ["0-0", "0", "0-1", "-", "+", "$", ">", "x", "", "1-", "-1", "1-x", "1-1-1", f"{2**64 - 1}-{2**64 - 1}",
           str(2**64), "3-*", "9-*", "01-01", " 1-1", "(1-1", "(0-0", f"({2**64 - 1}-{2**64 - 1}"]
# DUMPs of {a: 1, b: x}, the sets {1, 2} and {a, b}, {a: 1, b: 2.5} by score, [a, b, a], and a stream that lost its
# first entry.
PAYLOADS = [
    "\x10\x12\x12\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x81x\x02\xff\n\x00x\x07Lk\xd9\xd7\x05\x1f",
    "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x02\x00\n\x00oy8\xb14\xeb .",
    "\x02\x02\x01b\x01a\n\x00u\xd9\x9d\x83^\xf8_e",
    "\x11\x14\x14\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x832.5\x04\xff\n\x00\xd4Ln\xa4\xf6D\xd9\xd7",
    "\x12\x01\x02\x10\x10\x00\x00\x00\x03\x00\x81a\x02\x81b\x02\x81a\x02\xff\n\x00\xf4\xa2\xf4;\x82\xf8[\xf4",
    "\x13\x01\x10\x00\x00\x00\x00\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00\x01\x1d\x1d\x00\x00\x00\n\x00\x01"
    "\x01\x00\x01\x01\x01\x81a\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81v\x02\x04\x01\xff\x01\x06\x01\x06\x01\x05"
    "\x01\x02\x00\n\x00\x91\xb8A\x84\x03|\x93v",
]
MANY = 150  # more than Redis keeps in its short form


class Draws:
    """What the types have in common."""

    def __init__(self, draw, kind):
        self.draw = draw
        self.any = draw.any
        self.kind = kind

    def chance(self, share):
        return self.draw.random.random() < share

    def key(self):
        return self.draw.key(self.kind)

    def keys(self, most=3):
        return [self.key() for _ in range(self.draw.random.randint(1, most))]

    def counted_keys(self):
        keys = self.keys()
        return [self.draw.number() if self.chance(0.05) else str(len(keys)), *keys]

    def name(self):
        if self.kind in self.draw.held and self.chance(0.8):
            return self.any(self.draw.held[self.kind])
        return self.any(NAMES[:4]) if self.chance(0.7) else self.any(NAMES)

    def names(self):
        if self.chance(0.01):
            return [f"m{number}" for number in range(MANY)]
        if self.chance(0.01):
            return [str(number) for number in range(4 * MANY)]
        return [self.name() for _ in range(self.draw.random.randint(1, 4))]

    def index(self):
        return self.draw.number() if self.chance(0.1) else str(self.draw.random.randint(-6, 6))

    def score(self):
        odd = ["x", "nan", "", " 1"] if self.draw.has_equal_scores else ODD_SCORES
        return self.any(odd) if self.chance(0.1) else self.any(self.draw.scores)

    def step(self):
        return self.any(ODD_SCORES) if self.chance(0.1) else self.any(STEPS + ROUNDED_STEPS)

    def word(self, *words):
        """One of them, seldom a wrong one."""
        return self.draw.case("FOO" if self.chance(0.03) else self.any(words))

    def options(self, *options):
        """None, some, in any order, also twice or one that there is not."""
        words = []
        while self.chance(0.4):
            option = ["FOO"] if self.chance(0.05) else self.any(options)
            words += [self.draw.case(option[0]), *option[1:]]
        return words

    def count(self):
        return ["COUNT", self.index()]

    def scan(self):
        cursor = self.any(["", "x", "-1", " 0", "18446744073709551616"]) if self.chance(0.05) else "0"
        return [self.key(), cursor, "COUNT", "100000",
                *self.options(["MATCH", self.any(PATTERNS)], ["COUNT", "100000"], ["COUNT", "0"], ["COUNT", "x"],
                               ["TYPE", "x"])]

    def by_chance(self, option):
        """HRANDFIELD and its like."""
        if self.chance(0.2):
            return [self.key()]
        count = "1000" if self.chance(0.5) else self.any(["0", "1", "2", "-3", "x", "", "-9223372036854775808"])
        return [self.key(), count,
                *(self.options([option]) if option is not None else [])]

    def end(self):
        return self.word("LEFT", "RIGHT")

    def timeout(self):
        """Commands that wait are drawn behind a push, so they seldom do."""
        return self.any(["-1", "x", "", "1e400", "nan"]) if self.chance(0.1) else self.any(["0.01", "0.001", "1e-2"])


def hashes(draw):
    of = Draws(draw, "hash")

    def fields():
        return [word for name in of.names() for word in (name, of.any(NUMBERS_HELD))]

    return {
        "HSET": lambda: [of.key(), *fields()],
        "HMSET": lambda: [of.key(), *fields()],
        "HSETNX": lambda: [of.key(), of.name(), of.any(NUMBERS_HELD)],
        "HGET": lambda: [of.key(), of.name()],
        "HMGET": lambda: [of.key(), *of.names()],
        "HDEL": lambda: [of.key(), *of.names()],
        "HEXISTS": lambda: [of.key(), of.name()],
        "HSTRLEN": lambda: [of.key(), of.name()],
        "HLEN": lambda: [of.key()],
        "HGETALL": lambda: [of.key()],
        "HKEYS": lambda: [of.key()],
        "HVALS": lambda: [of.key()],
        "HINCRBY": lambda: [of.key(), *of.any([[of.name(), of.any(WHOLE_STEPS)], ["large", of.any(LARGE_STEPS)]])],
        "HINCRBYFLOAT": lambda: [of.key(), of.name(), of.step()],
        "HRANDFIELD": lambda: of.by_chance("WITHVALUES"),
        "HSCAN": of.scan,
    }


def sets(draw):
    of = Draws(draw, "set")
    return {
        "SADD": lambda: [of.key(), *of.names()],
        "SREM": lambda: [of.key(), *of.names()],
        "SCARD": lambda: [of.key()],
        "SISMEMBER": lambda: [of.key(), of.name()],
        "SMISMEMBER": lambda: [of.key(), *of.names()],
        "SMEMBERS": lambda: [of.key()],
        "SPOP": lambda: [of.key(), *of.any([[], ["1000"], [of.index()]])],
        "SRANDMEMBER": lambda: of.by_chance(None),
        "SSCAN": of.scan,
        "SMOVE": lambda: [of.key(), of.key(), of.name()],
        "SINTER": of.keys,
        "SUNION": of.keys,
        "SDIFF": of.keys,
        "SINTERSTORE": lambda: [of.key(), *of.keys()],
        "SUNIONSTORE": lambda: [of.key(), *of.keys()],
        "SDIFFSTORE": lambda: [of.key(), *of.keys()],
        "SINTERCARD": lambda: [*of.counted_keys(), *of.options(["LIMIT", of.index()], ["LIMIT"])],
    }


# --- sorted sets ------------------------------------------------------------------------------------------------------

def _score_bound(of):
    bound = of.any(["-inf", "+inf", "(", "(-inf", of.any(ODD_SCORES)]) if of.chance(0.2) else of.any(of.draw.scores)
    return "(" + bound if of.chance(0.2) else bound


def _limit(of):
    return ["LIMIT", of.index(), of.index()]


def _range_options(of, with_scores=True):
    """Of ZRANGE and ZRANGESTORE: the ends first, of the kind that the options say."""
    kind = of.any([[], ["BYSCORE"], ["BYLEX"] if of.draw.has_equal_scores else []])
    ends = {"": of.index, "BYSCORE": lambda: _score_bound(of), "BYLEX": lambda: of.any(NAME_BOUNDS)}["".join(kind)]
    more = [_limit(of), ["REV"], ["WITHSCORES"]] if with_scores else [_limit(of), ["REV"]]
    return [ends(), ends(), *kind, *of.options(*more)]


def _added(of):
    pairs = [word for name in of.names() for word in (of.score(), name)]
    return [of.key(), *of.options(["NX"], ["XX"], ["GT"], ["LT"], ["CH"], ["CH"], ["INCR"]), *pairs]


def _combined(of, may_weigh=True):
    keys = of.counted_keys()
    weights = ["WEIGHTS", *[of.any(STEPS) if of.chance(0.9) else of.any(ODD_SCORES) for _ in keys[1:]]]
    options = [["AGGREGATE", of.word("SUM", "MIN", "MAX")], weights] if may_weigh else [["FOO"]]
    return [*keys, *of.options(*options)]


def _ranges(of):
    """Those that say in their names what they range over."""
    def ends(bound):
        return [of.key(), bound(), bound()]

    def by_score():
        return ends(lambda: _score_bound(of))

    def by_name():
        return ends(lambda: of.any(NAME_BOUNDS))

    forms = {
        "ZRANGE": lambda: [of.key(), *_range_options(of)],
        "ZRANGESTORE": lambda: [of.key(), of.key(), *_range_options(of, with_scores=False)],
        "ZREVRANGE": lambda: [*ends(of.index), *of.options(["WITHSCORES"])],
        "ZRANGEBYSCORE": lambda: [*by_score(), *of.options(["WITHSCORES"], _limit(of))],
        "ZREVRANGEBYSCORE": lambda: [*by_score(), *of.options(["WITHSCORES"], _limit(of))],
        "ZCOUNT": by_score,
        "ZREMRANGEBYRANK": lambda: ends(of.index),
        "ZREMRANGEBYSCORE": by_score,
    }
    by_names = {
        "ZRANGEBYLEX": lambda: [*by_name(), *of.options(_limit(of))],
        "ZREVRANGEBYLEX": lambda: [*by_name(), *of.options(_limit(of))],
        "ZLEXCOUNT": by_name,
        "ZREMRANGEBYLEX": by_name,
    }
    # Redis leaves open what a range of names is where scores differ.
    return {**forms, **(by_names if of.draw.has_equal_scores else {})}


def sorted_sets(draw):
    of = Draws(draw, "zset")
    forms = {
        "ZADD": lambda: _added(of),
        "ZREM": lambda: [of.key(), *of.names()],
        "ZCARD": lambda: [of.key()],
        "ZSCORE": lambda: [of.key(), of.name()],
        "ZMSCORE": lambda: [of.key(), *of.names()],
        "ZRANK": lambda: [of.key(), of.name()],
        "ZREVRANK": lambda: [of.key(), of.name()],
        "ZPOPMIN": lambda: [of.key(), *of.any([[], [of.index()]])],
        "ZPOPMAX": lambda: [of.key(), *of.any([[], [of.index()]])],
        "ZMPOP": lambda: [*of.counted_keys(), of.word("MIN", "MAX"), *of.options(of.count())],
        "BZMPOP": lambda: [of.timeout(), *of.counted_keys(), of.word("MIN", "MAX"), *of.options(of.count())],
        "BZPOPMIN": lambda: [*of.keys(), of.timeout()],
        "BZPOPMAX": lambda: [*of.keys(), of.timeout()],
        "ZRANDMEMBER": lambda: of.by_chance("WITHSCORES"),
        "ZSCAN": of.scan,
        "ZINTERCARD": lambda: [*of.counted_keys(), *of.options(["LIMIT", of.index()], ["LIMIT"])],
        "ZDIFF": lambda: [*_combined(of, may_weigh=False), *of.options(["WITHSCORES"])],
        "ZDIFFSTORE": lambda: [of.key(), *_combined(of, may_weigh=False)],
        **_ranges(of),
    }
    changes = {
        "ZINCRBY": lambda: [of.key(), of.step(), of.name()],
        "ZUNION": lambda: [*_combined(of), *of.options(["WITHSCORES"])],
        "ZINTER": lambda: [*_combined(of), *of.options(["WITHSCORES"])],
        "ZUNIONSTORE": lambda: [of.key(), *_combined(of)],
        "ZINTERSTORE": lambda: [of.key(), *_combined(of)],
    }
    return {**forms, **({} if draw.has_equal_scores else changes)}


# --- places, and putting in order -------------------------------------------------------------------------------------

def places(draw):
    """Apart from other sorted sets: what a search finds of scores that are no places, Redis leaves open."""
    of = Draws(draw, "geo")

    def degrees(most):
        if of.chance(0.03):
            return of.any(["x", "", "nan", "inf", "181", "-85.06", "1e400", " 1"])
        return f"{draw.random.uniform(-most, most):.4f}"

    def place():
        return [degrees(180), degrees(85)]

    def distance():
        return of.any(["-1", "0", "x", "", "1e300"]) if of.chance(0.05) else f"{10 ** draw.random.uniform(0, 4.3):.1f}"

    def unit():
        return of.word("km", "km", "KM", "m", "mi", "ft")

    def told():
        """In an order only with the distances: equal ones may stand either way."""
        order = of.any([[], ["ASC"], ["DESC"], ["COUNT", of.index()], ["COUNT", of.index(), "DESC"]])
        return [*of.options(["WITHCOORD"], ["WITHHASH"]), *([*order, "WITHDIST"] if order else [])]

    def search():
        middle = of.any([["FROMMEMBER", of.name()], ["FROMLONLAT", *place()]])
        area = of.any([["BYRADIUS", distance(), unit()], ["BYBOX", distance(), distance(), unit()]])
        return of.any([middle + area, area + middle])

    return {
        "GEOADD": lambda: [of.key(), *of.options(["NX"], ["XX"], ["CH"]),
                           *[word for name in of.names()[:5] for word in (*place(), name)]],
        "GEOPOS": lambda: [of.key(), *of.names()],
        "GEOHASH": lambda: [of.key(), *of.names()],
        "GEODIST": lambda: [of.key(), of.name(), of.name(), *of.any([[], [unit()]])],
        "GEOSEARCH": lambda: [of.key(), *search(), *told()],
        "GEOSEARCHSTORE": lambda: [of.key(), of.key(), *search(),
                                   *of.any([[], ["STOREDIST"], ["COUNT", "2"], ["WITHDIST"]])],
        "GEORADIUS": lambda: [of.key(), *place(), distance(), unit(), *told()],
        "GEORADIUSBYMEMBER": lambda: [of.key(), of.name(), distance(), unit(), *told()],
        "ZREM": lambda: [of.key(), *of.names()],
        "ZRANGE": lambda: [of.key(), of.index(), of.index(), *of.options(["WITHSCORES"])],
        "ZPOPMIN": lambda: [of.key()],
        "GEORADIUS_RO": lambda: [of.key(), *place(), distance(), unit(), *told()],
        "GEORADIUSBYMEMBER_RO": lambda: [of.key(), of.name(), distance(), unit(), *told()],
    }


def sorting(draw, kind):
    """SORT of any type; patterns are in generated_recent.py."""
    of = Draws(draw, kind)

    def options():
        return of.options(["ALPHA"], ["ALPHA"], ["ASC"], ["DESC"], ["LIMIT", of.index(), of.index()],
                          ["GET", "#"], ["GET", "x"], ["LIMIT"])

    return {
        "SORT": lambda: [of.key(), *options(), *of.any([[], [], ["ALPHA", "STORE", of.key()]])],
        "SORT_RO": lambda: [of.key(), *options()],
    }


# --- lists and streams ------------------------------------------------------------------------------------------------

def lists(draw):
    of = Draws(draw, "list")

    def rank():
        """But the least number, which Redis turns round: it overflows."""
        number = of.index()
        return "-200" if number == "-9223372036854775808" else number

    return {
        "LPUSH": lambda: [of.key(), *of.names()],
        "RPUSH": lambda: [of.key(), *of.names()],
        "LPUSHX": lambda: [of.key(), *of.names()],
        "RPUSHX": lambda: [of.key(), *of.names()],
        "LLEN": lambda: [of.key()],
        "LPOP": lambda: [of.key(), *of.any([[], [], [of.index()]])],
        "RPOP": lambda: [of.key(), *of.any([[], [], [of.index()]])],
        "LINDEX": lambda: [of.key(), of.index()],
        "LSET": lambda: [of.key(), of.index(), of.name()],
        "LRANGE": lambda: [of.key(), of.index(), of.index()],
        "LTRIM": lambda: [of.key(), of.index(), of.index()],
        "LREM": lambda: [of.key(), of.index(), of.name()],
        "LINSERT": lambda: [of.key(), of.word("BEFORE", "AFTER"), of.name(), of.name()],
        "LPOS": lambda: [of.key(), of.name(),
                         *of.options(["RANK", rank()], of.count(), ["MAXLEN", of.index()], ["RANK"])],
        "LMPOP": lambda: [*of.counted_keys(), of.end(), *of.options(of.count())],
        "BLMPOP": lambda: [of.timeout(), *of.counted_keys(), of.end(), *of.options(of.count())],
        "BLPOP": lambda: [*of.keys(), of.timeout()],
        "BRPOP": lambda: [*of.keys(), of.timeout()],
        "LMOVE": lambda: [of.key(), of.key(), of.end(), of.end()],
        "BLMOVE": lambda: [of.key(), of.key(), of.end(), of.end(), of.timeout()],
        "RPOPLPUSH": lambda: [of.key(), of.key()],
        "BRPOPLPUSH": lambda: [of.key(), of.key(), of.timeout()],
    }


def streams(draw):
    of = Draws(draw, "stream")

    def an_id():
        return of.any(ODD_IDS) if of.chance(0.15) else of.any(IDS)

    def first():
        return of.any(["-", "-", an_id()])

    def last():
        return of.any(["+", "+", an_id()])

    def next_id():
        """One that mostly comes behind those before it."""
        if of.chance(0.3):
            return an_id()
        draw.last_id += draw.random.randint(0, 2)
        return f"{draw.last_id}-{draw.random.randint(0, 3)}" if of.chance(0.7) else f"{draw.last_id}-*"

    def trimming():
        """Of ~ Redis makes what its nodes allow, so only what is the same for all of them."""
        return of.any([["MAXLEN", of.index()], ["MAXLEN", "=", of.index()], ["MAXLEN", "~", "1000"],
                       ["MINID", an_id()], ["MINID", "=", an_id()], ["MINID", "~", "0"], ["LIMIT", of.index()],
                       ["MAXLEN", "~", "1000", "LIMIT", of.index()], ["MAXLEN"], ["MAXLEN", "=", "3", "LIMIT", "1"]])

    def reading():
        keys = of.keys()
        return [*of.options(of.count()), of.word("STREAMS", "STREAMS"), *keys,
                *[an_id().replace("+", "-") for _ in keys]]  # Redis 7.0 lacks +

    def any_key():
        """XSETID has a key without groups: if it lowers the last id, only Redis' groups skip the next entries."""
        return "no groups" if of.chance(0.15) else of.key()

    def added():
        fields = [word for name in of.names()[:4] for word in (name, "v")]
        options = of.options(["NOMKSTREAM"], trimming(), trimming())
        return [any_key(), *options, "*" if of.chance(0.05) else next_id(), *fields]

    def group():
        return "g" if of.chance(0.8) else of.any(["h", "", "streams", "\xff"])

    def consumer():
        return of.any(["a", "a", "b", "ab", "", "streams"])

    def recent_id():
        return an_id() if of.chance(0.2) else f"{max(draw.last_id - draw.random.randint(0, 4), 0)}-{of.any('00123')}"

    def ids():
        return [recent_id() for _ in range(draw.random.randint(1, 8))]

    def idle():
        return of.any(["0", "0", "0", "-1", "600000", "x"])

    def group_reading():
        keys = [of.key()] if of.chance(0.7) else of.keys()
        return [of.word("GROUP"), group(), consumer(), *of.options(of.count(), of.count(), ["NOACK"]),
                of.word("STREAMS"), *keys, *[of.any([">", ">", ">", "0", recent_id()]) for _ in keys]]

    def managing():
        start = [of.any(["0", "0", "$", recent_id()]), *of.options(["MKSTREAM"], ["ENTRIESREAD", of.index()])]
        verb, *rest = of.any([["CREATE", "0", "MKSTREAM"]] * 4 + [["CREATE", *start]] * 2 + [
            ["SETID", *start], ["DESTROY"], ["CREATECONSUMER", consumer()], ["DELCONSUMER", consumer()]])
        return [of.word(verb), of.key(), group(), *rest]

    def describing():
        verb, *rest = of.any([["STREAM"], ["STREAM", of.word("FULL"), *of.options(of.count())], ["GROUPS"],
                              ["CONSUMERS", group()]])
        return [of.word(verb), any_key(), *rest]

    def listing_pending():
        query = [*of.options(["IDLE", idle()]), first(), last(), of.index(), *of.any([[], [consumer()]])]
        return [of.key(), group(), *of.any([[], query, query])]

    def claiming():
        return [of.key(), group(), consumer(), idle(), *ids(),
                *of.options(["FORCE"], ["JUSTID"], ["IDLE", of.any(["900000", "-5", "x"])], ["TIME", of.index()],
                            ["RETRYCOUNT", of.index()], ["LASTID", recent_id()])]

    return {
        "XREADGROUP": group_reading,
        "XGROUP": managing,
        "XINFO": describing,
        "XPENDING": listing_pending,
        "XCLAIM": claiming,
        "XAUTOCLAIM": lambda: [of.key(), group(), consumer(), idle(), first(), *of.options(of.count(), ["JUSTID"])],
        "XACK": lambda: [of.key(), group(), *ids()],
        "XSETID": lambda: ["no groups", recent_id(),
                           *of.options(["ENTRIESADDED", of.index()], ["MAXDELETEDID", recent_id()])],
        "XADD": added,
        "XLEN": lambda: [of.key()],
        "XDEL": lambda: [any_key(), *[recent_id() for _ in of.keys()]],
        "XRANGE": lambda: [of.key(), first(), last(), *of.options(of.count())],
        "XREVRANGE": lambda: [of.key(), last(), first(), *of.options(of.count())],
        "XREAD": reading,
        "XTRIM": lambda: [of.key(), *trimming(), *of.options(trimming())],
    }


# --- HyperLogLogs -----------------------------------------------------------------------------------------------------

# Redis' short form: of nothing, and of three registers; then what only looks like one.
LOGS = ["HYLL\x01" + "\x00" * 10 + "\x80\x7f\xff", "HYLL\x01" + "\x00" * 10 + "\x80\x7f\xfc\x8a",
        "HYLL", "HYLL\x02" + "\x00" * 20, "HYLL\x00" + "\x00" * 20, "x", ""]


def hyperloglogs(draw):
    """Apart from other strings: Gramme writes the long form at once, so what is in their bytes differs."""
    of = Draws(draw, "log")
    return {
        "PFADD": lambda: [of.key(), *of.any([[], of.names(), of.names(), of.names()])],
        "PFCOUNT": of.keys,
        "PFMERGE": of.keys,
        "SET": lambda: [of.key(), of.any(LOGS)],
        "DEL": of.keys,
    }


def sortable(forms, kind):
    return lambda draw: {**forms(draw), **sorting(draw, kind)}


FORMS = {"hash": hashes, "set": sortable(sets, "set"), "zset": sortable(sorted_sets, "zset"),
         "list": sortable(lists, "list"), "stream": streams, "geo": places,
         "log": hyperloglogs}

# Each of them is drawn behind a command that gives it something.
WAITING = {"BLPOP": "RPUSH", "BRPOP": "RPUSH", "BLMOVE": "RPUSH", "BRPOPLPUSH": "RPUSH", "BLMPOP": "RPUSH",
           "BZPOPMIN": "ZADD", "BZPOPMAX": "ZADD", "BZMPOP": "ZADD"}


def cleared_away(command):
    """What has to follow where the command leaves something that may rightly differ; or None."""
    name = command[0].upper()
    if (name == "SPOP" and command[2:] != ["1000"]) or (name == "XADD" and "*" in command):
        return ["DEL", *command[1:2]]
    return ["HDEL", *command[1:3]] if name == "HINCRBYFLOAT" and command[-1] in ROUNDED_STEPS else None


def look_at(key):
    """All that any type holds; the other types say that it is not theirs."""
    return [["HGETALL", key], ["SMEMBERS", key], ["ZRANGE", key, "0", "-1", "WITHSCORES"], ["LRANGE", key, "0", "-1"],
            ["XRANGE", key, "-", "+"], ["XINFO", "STREAM", key, "FULL"]]
