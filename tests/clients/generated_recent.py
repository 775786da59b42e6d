"""Generated commands that Redis 7.0 lacks, for differential.py with --reference. Each function returns the forms that
the reference server has, or none, together with enough older commands to fill their keys."""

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

    def condition():
        word = of.word("IFEQ", "IFNE", "IFDEQ", "IFDNE") if is_redis else of.word("IFEQ")
        is_digest = word.upper().startswith("IFD") and of.chance(0.9)
        return [word, draw.case(of.any(list(DIGESTS.values())).upper()) if is_digest else value()]

    def set_options():
        options = [["GET"], ["GET"], ["KEEPTTL"], ["EX", "100000"], ["PX", "0"], ["NX"], ["XX"]]
        return [*of.options(*options), *condition(), *of.options(*options, *([condition()] if is_redis else []))]

    forms = {
        "SET": lambda: [of.key(), value(), *of.any([[], set_options(), set_options()])],
        "GET": lambda: [of.key()],
        "TTL": lambda: [of.key()],
        "INCR": lambda: [of.key()],
    }
    if not is_redis:
        return {**forms, "DELIFEQ": lambda: [of.key(), value()]}
    return {**forms, "DIGEST": lambda: [of.key()], "DELEX": lambda: [of.key(), *of.any([[], condition(), condition()])]}


def ranks(draw):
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


RECENT = [
    conditions,
    field_ttls,
    ranks,
    last_entries,
]
