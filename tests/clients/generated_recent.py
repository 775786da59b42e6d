"""Generated commands for differential.py with --reference, mostly from after Redis 7.0. Each function returns the
forms that the reference server has, or none, with enough older commands to fill their keys."""

import generated_functions
from generated_collections import FORMS, Draws
from generated_fields import field_ttls

# A few values, and what DIGEST returns for them.
DIGESTS = {"": "2d06800538d394c2", "a": "e6c632b61e964e1f", "abc": "78af5f94892f3950"}


def older(draw, kind, *names):
    forms = FORMS[kind](draw)
    return {name: forms[name] for name in names}


def conditions(draw):
    if not draw.reference.has(redis=(8, 4), valkey=(9, 0)):
        return {}
    of = Draws(draw, "string")
    is_redis = draw.reference.has(redis=(8, 4))

    def value():
        return of.any([*DIGESTS, "1", "2", draw.value()])

    def condition(valid_share=1):
        """SET always gets a valid digest: with GET and an invalid one, Redis sends two replies."""
        word = of.word("IFEQ", "IFNE", "IFDEQ", "IFDNE") if is_redis else of.word("IFEQ")
        is_digest = word.upper().startswith("IFD") and of.chance(valid_share)
        return [word, draw.case(of.any(list(DIGESTS.values())).upper()) if is_digest else value()]

    def set_options():
        """NX and XX exclude a condition, but Redis notices that only if they come first."""
        options = [["GET"], ["GET"], ["KEEPTTL"], ["EX", "100000"], ["PX", "0"]]
        return [*of.options(*options, ["NX"], ["XX"]), *condition(),
                *of.options(*options, *([condition()] if is_redis else []))]

    forms = {
        "SET": lambda: [of.key(), value(), *of.any([[], set_options(), set_options()])],
        "GET": lambda: [of.key()],
        "TTL": lambda: [of.key()],
        "INCR": lambda: [of.key()],
    }
    if not is_redis:
        return {**forms, "DELIFEQ": lambda: [of.key(), value()]}
    return {**forms, "DIGEST": lambda: [of.key()],
            "DELEX": lambda: [of.key(), *of.any([[], condition(), condition(0.8)])]}


def ranks(draw):
    if not draw.reference.has(redis=(7, 2), valkey=(7, 2)):
        return {}
    of = Draws(draw, "zset")

    def ranked():
        return [of.key(), of.name(), *of.any([[], [of.word("WITHSCORE")], [of.word("WITHSCORE")]])]

    return {"ZRANK": ranked, "ZREVRANK": ranked, **older(draw, "zset", "ZREM"),
            "ZADD": lambda: [of.key(), of.any(["0", "1", "-2", "2.5", "inf"]), of.name()]}


def last_entries(draw):
    """Redis before 8.0 finds nothing after XDEL of the last entry."""
    if not draw.reference.has(redis=(8, 0)):
        return {}
    of = Draws(draw, "stream")

    def reading():
        keys = of.keys()
        return [*of.options(of.count()), "STREAMS", *keys, *[of.any(["+", "+", "+", "0", "$", "2"]) for _ in keys]]

    return {"XREAD": reading, "XADD": lambda: [of.key(), f"{draw.random.randint(1, 9)}-*", of.name(), "v"],
            "XDEL": lambda: [of.key(), f"{draw.random.randint(7, 9)}-{draw.random.randint(0, 2)}"]}


def deletion_policies(draw):
    if not draw.reference.has(redis=(8, 2)):
        return {}
    of = Draws(draw, "stream")

    def group():
        return of.any("ggh")

    def deleting():
        ids = ["x" if of.chance(0.01) else f"1-{draw.random.randint(0, 12)}" for _ in range(draw.random.randint(1, 4))]
        block = [of.word("IDS"), of.index() if of.chance(0.05) else str(len(ids)), *ids]
        policy = [of.word("KEEPREF", "DELREF", "ACKED", "ACKED") for _ in range(of.any([0, 1, 1, 1, 1, 1, 2]))]
        return of.any([policy + block, block + policy])

    return {"XADD": lambda: ["jobs", "1-*", "f", "v"], "XGROUP": lambda: ["CREATE", "jobs", group(), of.any("00$")],
            "XREADGROUP": lambda: ["GROUP", group(), "c", *of.options(["NOACK"]), "STREAMS", "jobs", ">"],
            "XPENDING": lambda: ["jobs", group()], "XDELEX": lambda: [of.any(["jobs", of.key()]), *deleting()],
            "XACKDEL": lambda: ["jobs", group(), *deleting()]}


def sort_patterns(draw):
    """Redis leaves the order open for equal weights with ALPHA, and for a set that it does not sort."""
    of = Draws(draw, "list")

    def element():
        return of.any(["1", "2", "3", "10", "-7", "2.5"])

    def pattern():
        return of.any(["w*", "w*", "h*->f", "h*->f", "h*->g", "w*->f", "h*", "w*->", "*", "w**"])

    def weight():
        """Like Redis 7, and unlike later servers, Gramme takes an empty weight for 0."""
        return of.any(["x", "" if draw.reference.version < (8, 0) else "1x"]) if of.chance(0.05) else element()

    def sorting():
        key = of.any(["list", "set", "zset"])
        order = of.any([["BY", pattern()], ["BY", pattern()], ["ALPHA"], [] if key == "set" else ["BY", "nosort"]])
        gets = [word for _ in range(of.any([0, 1, 2, 3])) for word in ("GET", of.any([pattern(), pattern(), "#", "x"]))]
        return [key, *gets, *order, *of.options(["DESC"], ["LIMIT", *(of.any(["-1", "0", "1", "3"]) for _ in "ab")],
                                                ["STORE", "stored"])]

    return {"SORT": sorting, "SORT_RO": sorting, "LRANGE": lambda: ["stored", "0", "-1"],
            "RPUSH": lambda: ["list", element()], "SADD": lambda: ["set", element()],
            "ZADD": lambda: ["zset", element(), element()], "SET": lambda: ["w" + element(), weight()],
            "HSET": lambda: ["h" + element(), of.any("fg"), weight()]}


def stored_places(draw):
    """Only the order of the stored members is compared, because versions of Redis print distances differently."""
    of = Draws(draw, "geo")

    def place():
        return [f"{draw.random.uniform(-40, 40):.4f}" for _ in range(2)]

    def search():
        store = [of.any(["STORE", "storedist"]), "found"]
        return [str(draw.random.randint(1, 7000)), of.word("km", "mi"), *store,
                *of.options(["COUNT", of.index()], ["DESC"], ["WITHDIST"], ["STOREDIST", "found"], ["STORE", "other"])]

    return {"GEOADD": lambda: ["places", *place(), of.name()], "ZRANGE": lambda: ["found", "0", "-1"],
            "GEORADIUS": lambda: ["places", *place(), *search()],
            "GEORADIUSBYMEMBER": lambda: ["places", of.name(), *search()]}


def several_keys_with_a_ttl(draw):
    """Valkey words the errors differently."""
    if not draw.reference.has(redis=(8, 4)):
        return {}
    of = Draws(draw, "string")

    def setting():
        keys = of.keys()
        return [str(len(keys)), *[word for key in keys for word in (key, draw.value())],
                *of.options(["NX"], ["XX"], ["KEEPTTL"], ["EX", "100000"], ["PXAT", "1"], ["PX", "0"], ["GET"])]

    return {"MSETEX": setting, "TTL": lambda: [of.key()], "GET": lambda: [of.key()], "DEL": lambda: [of.key()]}


def bit_operators(draw):
    if not draw.reference.has(redis=(8, 2)):
        return {}
    of = Draws(draw, "string")
    return {"SET": lambda: [of.key(), draw.value()], "GET": lambda: [of.key()],
            "BITOP": lambda: [of.word("DIFF", "DIFF1", "ANDOR", "ONE"), of.key(), *of.keys()]}


def trimming_policies(draw):
    forms = deletion_policies(draw)
    of = Draws(draw, "stream")

    def trimming():
        limit = of.any([["MAXLEN", str(draw.random.randint(0, 9))], ["MINID", f"1-{draw.random.randint(0, 30)}"]])
        policy = [of.word("KEEPREF", "DELREF", "ACKED", "ACKED") for _ in range(of.any([1, 1, 1, 1, 1, 2]))]
        return of.any([policy + limit, limit + policy])

    return forms and {**forms, "XADD": lambda: ["jobs", *of.any([[], [], [], trimming()]), "1-*", "f", "v"],
                      "XTRIM": lambda: ["jobs", *trimming()], "XRANGE": lambda: ["jobs", "-", "+"],
                      "XACK": lambda: ["jobs", of.any("gh"), *(f"1-{draw.random.randint(0, 30)}" for _ in range(9))]}


def counted_members(draw):
    if not draw.reference.has(redis=(8, 8)):
        return {}
    of = Draws(draw, "zset")

    def combining():
        keys = of.keys()
        weights = ["WEIGHTS", *(of.any(["2", "-1", "0.5", "0"]) for _ in keys)]
        return [str(len(keys)), *keys, *of.options(weights), "AGGREGATE", of.word("COUNT"), "WITHSCORES"]

    return {"ZUNION": combining, "ZINTER": combining,
            "ZADD": lambda: [of.key(), of.any(["0", "-2", "2.5", "inf"]), of.name()]}


def polygons(draw):
    if not draw.reference.has(valkey=(9, 0)):
        return {}
    of = Draws(draw, "geo")

    def place():
        return [f"{draw.random.uniform(-40, 40):.4f}" for _ in range(2)]

    def search():
        count = draw.random.randint(2, 6)
        return ["places", "BYPOLYGON", str(count), *[word for _ in range(count) for word in place()],
                of.word("ASC", "DESC"), *of.options(["WITHDIST"], ["COUNT", "2"])]

    return {"GEOADD": lambda: ["places", *place(), of.name()], "GEOSEARCH": search}


# The latest release of Gramme lacks these, so tests/releases does not send them.
UNRELEASED = [
    several_keys_with_a_ttl,
    bit_operators,
    trimming_policies,
    counted_members,
    polygons,
]

RECENT = [
    sort_patterns,
    stored_places,
    generated_functions.forms,
    conditions,
    field_ttls,
    ranks,
    last_entries,
    deletion_policies,
]
