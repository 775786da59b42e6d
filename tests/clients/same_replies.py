"""Replies with their types, of RESP2 and RESP3, and whether two of them say the same: exactly, but for what ALLOWANCES
has a reason for."""

import os
import re
import sys

from dump_payload import value_of_dump
from redis_versions import IS_NEWER, IS_OLDER, leave_out

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cluster"))
# pylint: disable=wrong-import-position
import harness

CLOSE_MS = 30_000
SCORE = re.compile(rb"-?0|-?\d{17,}|-?\d(\.\d+)?e[-+]\d+|-?(0|[1-9]\d*)\.\d*[1-9]")
TIME_LABELS = (b"idle", b"inactive", b"seen-time", b"active-time")
NULL_ARRAY = ("null array",)  # of RESP2, where a null is None


# --- reading ----------------------------------------------------------------------------------------------------------

def read_reply(file):
    """What only RESP3 has is a tuple, its kind first: ("map", [[key, value]]), ("set", [member])."""
    return finish_reply(file, file.readline())


def finish_reply(file, line):
    kind, rest = line[:1], line[1:-2]
    if kind not in (b"*", b"%", b"~", b",", b"#", b"_", b"=", b"("):
        return harness.finish_reply(file, line, errors_raise=False)
    if kind == b"_":
        return None
    if kind == b"*":
        return NULL_ARRAY if int(rest) < 0 else harness.read_items(file, int(rest), finish_reply)
    if kind == b"%":
        return "map", [[read_reply(file), read_reply(file)] for _ in range(int(rest))]
    if kind == b"~":
        return "set", harness.read_items(file, int(rest), finish_reply)
    if kind == b"=":
        return "verbatim", file.read(int(rest) + 2)[:-2]
    return {b",": "double", b"#": "boolean", b"(": "big number"}[kind], rest


# --- ways of being the same -------------------------------------------------------------------------------------------

def in_order(reply):
    if isinstance(reply, tuple) and isinstance(reply[-1], list):
        return reply[0], in_order(reply[1])
    if not isinstance(reply, list):
        return reply
    return sorted(reply, key=None if set(map(type, reply)) == {bytes} else repr)


def pairs_in_order(reply):
    """Of a flat array, which is a map in RESP2."""
    is_flat = isinstance(reply, list) and len(reply) % 2 == 0 and not any(isinstance(item, list) for item in reply)
    return in_order([reply[i:i + 2] for i in range(0, len(reply), 2)] if is_flat else reply)


def with_scores_read(reply):
    """Reads the numbers that servers write in different ways. They must still be the same double."""
    if isinstance(reply, (list, tuple)):
        return type(reply)(with_scores_read(item) for item in reply)
    is_score = isinstance(reply, bytes) and SCORE.fullmatch(reply)
    return float(reply) if is_score else reply


def with_coordinates_read(reply):
    """Rounds to the 17 places of Redis 7.0. Redis 8 writes more of them for a coordinate near zero."""
    if isinstance(reply, (list, tuple)):
        return type(reply)(with_coordinates_read(item) for item in reply)
    number = with_scores_read(reply)
    return round(number, 17) if isinstance(number, float) else reply


def same_coordinates(_, ours, theirs):
    return with_coordinates_read(ours) == with_coordinates_read(theirs) and leave_out("digits of coordinates")


def shape(reply):
    if isinstance(reply, (list, tuple)):
        return type(reply)(shape(item) if not isinstance(item, str) else item for item in reply)
    return type(reply)


def in_any_order(_, ours, theirs):
    return in_order(ours) == in_order(theirs)


def pairs_in_any_order(_, ours, theirs):
    return pairs_in_order(ours) == pairs_in_order(theirs)


def all_scanned(command, ours, theirs):
    """With a small COUNT, and in the middle, each goes its own way."""
    name = command[0].upper()
    cursor = command[1 if name == "SCAN" else 2]
    if cursor != "0" or ours[:1] != [b"0"] or theirs[:1] != [b"0"]:
        return shape(ours)[:1] == shape(theirs)[:1]
    order = in_order if name in ("SCAN", "SSCAN") or "NOVALUES" in map(str.upper, command) else pairs_in_order
    return order(with_scores_read(ours[1])) == order(with_scores_read(theirs[1]))


def by_chance(command, ours, theirs):
    if command[2:3] == ["1000"]:  # all there are
        order = pairs_in_order if len(command) > 3 else in_order
        return order(with_scores_read(ours)) == order(with_scores_read(theirs))
    return shape(ours) == shape(theirs)


def close_seconds(_, ours, theirs):
    return close_milliseconds(_, ours * 1000, theirs * 1000)


def close_milliseconds(_, ours, theirs):
    return ours > 0 and theirs > 0 and abs(ours - theirs) <= CLOSE_MS


def close_field_times(command, ours, theirs):
    """Only a relative TTL depends on a clock, so a time in 2096 or later must be equal."""
    unit_ms = 1 if command[0].upper().startswith("HP") else 1000
    return len(ours) == len(theirs) and all(
        a == b or (b * unit_ms < 4e12 and close_milliseconds(command, a * unit_ms, b * unit_ms))
        for a, b in zip(ours, theirs))


def at_least(_, ours, theirs):
    return ours >= theirs


def same_text(_, ours, theirs):
    return ours[:4] == theirs[:4] == b"HYLL"


def same_dump(_, ours, theirs):
    is_text = ours[0] == 0 and theirs[0] == 0
    if not is_text:
        return ours[0] != 0 and theirs[0] != 0
    ours, theirs = value_of_dump(ours), value_of_dump(theirs)
    return ours == theirs or same_text(_, ours, theirs)


def about_object(_, ours, theirs):
    if isinstance(ours, int):
        return isinstance(theirs, int)
    if IS_OLDER and (ours, theirs) == (b"listpack", b"quicklist"):
        return leave_out("encodings of lists")
    texts = (b"int", b"embstr", b"raw")
    return (ours in texts and theirs in texts) or (ours, theirs) in (
        (b"listpack", b"listpackex"), (b"listpackex", b"hashtable"),
        (b"listpack", b"hashtable"), (b"listpack", b"skiplist"), (b"intset", b"hashtable"), (b"intset", b"listpack"))


def nearly_equal(_, ours, theirs):
    return abs(float(ours) - float(theirs)) <= 1e-15 * abs(float(theirs))


def new_id(command, ours, theirs):
    return "*" in command and shape(ours) == shape(theirs)


def put_in_order(_, ours, theirs):
    def seen(reply):
        return [text and text.split(b"\0")[0] for text in reply] if isinstance(reply, list) else reply
    return seen(ours) == seen(theirs)


def same_scores(command, ours, theirs):
    if isinstance(ours, (list, tuple)) and type(ours) is type(theirs) and len(ours) == len(theirs):
        return all(our == their or same_scores(command, our, their) for our, their in zip(ours, theirs))
    if with_scores_read(ours) != with_scores_read(theirs):
        return False
    return ours == b"-0" or (leave_out("digits of scores") if IS_OLDER else len(ours) <= len(theirs))


def same_but_for_times(command, ours, theirs):
    """For XINFO and XPENDING. A time follows its label, or stands before the count at the end of a pending entry."""
    if not isinstance(ours, (list, tuple)) or type(ours) is not type(theirs) or len(ours) != len(theirs):
        return ours == theirs
    is_pending_entry = [type(item) for item in ours[-3:]] == [bytes, int, int]

    def is_same_at(place):
        label = ours[place - 1] if place % 2 == 1 else None
        if label in TIME_LABELS or (is_pending_entry and place == len(ours) - 2):
            return (ours[place] < 0) == (theirs[place] < 0) and abs(ours[place] - theirs[place]) <= CLOSE_MS
        if IS_OLDER and label in (b"lag", b"entries-read") and ours[place] != theirs[place]:
            return leave_out("counts of consumer groups")
        is_estimate = label in (b"radix-tree-keys", b"radix-tree-nodes")
        return is_estimate or same_but_for_times(command, ours[place], theirs[place])

    return all(is_same_at(place) for place in range(len(ours)))


def without_activity(reply):
    """Removes the fields that Redis 7.2 added to a consumer in XINFO."""
    if not isinstance(reply, (list, tuple)):
        return reply
    items = list(reply)
    for label in (b"inactive", b"active-time"):
        if label in items:
            del items[items.index(label):items.index(label) + 2]
        items = [item for item in items if not (isinstance(item, list) and item[:1] == [label])]
    return type(reply)(without_activity(item) for item in items)


def same_stream_info(command, ours, theirs):
    if IS_OLDER and without_activity(ours) != ours:
        leave_out("activity of consumers")
        ours = without_activity(ours)
    return same_but_for_times(command, ours, theirs)


NO_ORDER = (in_any_order, "sets and hashes have no order")
NO_ORDER_OF_PAIRS = (pairs_in_any_order, "sets and hashes have no order")
SCANNED = (all_scanned, "a scan has no order, and its cursors mean something to their own server only")
CHANCE = (by_chance, "it is drawn by chance")
CLOCK = "two clocks are read, one after the other"

def found_places(command, ours, theirs):
    """By distance where an order is asked for; those that are equally far stand in any."""
    ours, theirs = with_coordinates_read(ours), with_coordinates_read(theirs)
    is_ordered = {"ASC", "DESC", "COUNT"} & {word.upper() for word in command}
    has_same_order = not is_ordered or [row[1] for row in ours] == [row[1] for row in theirs]
    return has_same_order and in_order(ours) == in_order(theirs)


PLACES = (found_places, "places have no order unless one is asked for")
SCORES = (same_scores, "Redis can write more digits than it needs, and a small sorted set there has no minus zero")

ALLOWANCES = {
    **dict.fromkeys(("SORT", "SORT_RO"), (put_in_order, "Redis compares texts up to their first zero byte")),
    **dict.fromkeys(("ZRANGE", "ZREVRANGE", "ZRANGEBYSCORE", "ZREVRANGEBYSCORE", "ZSCORE", "ZMSCORE", "ZINCRBY",
                     "ZADD", "ZPOPMIN", "ZPOPMAX", "ZMPOP", "BZMPOP", "BZPOPMIN", "BZPOPMAX", "ZUNION", "ZINTER",
                     "ZDIFF"), SCORES),
    **dict.fromkeys(("GEOSEARCH", "GEORADIUS", "GEORADIUSBYMEMBER", "GEORADIUS_RO", "GEORADIUSBYMEMBER_RO"), PLACES),
    **dict.fromkeys(("SMEMBERS", "SUNION", "SINTER", "SDIFF", "HKEYS", "HVALS", "KEYS"), NO_ORDER),
    "HGETALL": NO_ORDER_OF_PAIRS,
    **dict.fromkeys(("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"), (close_field_times, CLOCK)),
    "SCAN": SCANNED, "SSCAN": SCANNED, "HSCAN": SCANNED, "ZSCAN": SCANNED,
    "SPOP": CHANCE, "SRANDMEMBER": CHANCE, "HRANDFIELD": CHANCE, "ZRANDMEMBER": CHANCE, "RANDOMKEY": CHANCE,
    "TTL": (close_seconds, CLOCK), "EXPIRETIME": (close_seconds, CLOCK),
    "PTTL": (close_milliseconds, CLOCK), "PEXPIRETIME": (close_milliseconds, CLOCK),
    "XADD": (new_id, "of XADD * the id is made of the time, and here of chance too"),
    "XPENDING": (same_but_for_times, CLOCK),
    "XINFO": (same_stream_info, CLOCK + "; Gramme has no radix tree"),
    "HINCRBYFLOAT": (nearly_equal, "sums of decimals are exact here, and there rounded to 64 bits"),
    "DBSIZE": (at_least, "what has expired is counted until its space is given back"),
    "GET": (same_text, "a HyperLogLog is written in its long form here, and keeps no count"),
    "DUMP": (same_dump, "long values are compressed there"),
    "OBJECT": (about_object, "Redis keeps what APPEND and SETRANGE made as `raw`, and a collection in its long form "
                             "when what was long is gone; it shares small numbers"),
}
if IS_NEWER:
    ALLOWANCES["GEOPOS"] = (same_coordinates, "Redis 8 writes coordinates with the fewest digits")

# The start of one of Gramme's errors, and a pattern for its wording in other versions of Redis.
REWORDED = {
    "ERR Unbalanced 'xread": "ERR Unbalanced ('xread|XREAD)",
    "ERR could not decode requested zset member": "ERR member .* does not exist",
} if IS_OLDER or IS_NEWER else {}
# HEXPIRE has the errors of Redis 8.8. These map to the wording of 7.4.
REWORDED.update(dict.fromkeys(("ERR unknown argument: ", "ERR wrong number of arguments", "ERR FIELDS requires"),
                              "ERR The `numfields` parameter"))


def is_same(command, ours, theirs):
    name = command[0].upper()
    if name in ("SORT", "SORT_RO") and isinstance(ours, list) and "into double" in str(theirs):
        # Redis takes a range error that an earlier command left behind (errno) for one of this number.
        return all(re.fullmatch(rb"[-+\d.]*", text.split(b"\0")[0]) for text in ours if text)
    if isinstance(theirs, harness.ReplyError) and str(ours) != str(theirs) and any(
            re.match(other, str(theirs)) and str(ours).startswith(own) for own, other in REWORDED.items()):
        return leave_out("wordings of errors")
    if name == "OBJECT" and str(ours).startswith("ERR OBJECT IDLETIME and FREQ are not supported"):
        # No node sees all reads of a key. Redis answers one of the two, depending on its policy.
        return isinstance(theirs, int) or "not tracked" in str(theirs)
    if isinstance(theirs, harness.ReplyError) or isinstance(ours, harness.ReplyError):
        # Redis cuts an argument that it quotes at its first zero byte.
        return isinstance(ours, type(theirs)) and str(ours).split("\0")[0] == str(theirs).split("\0")[0]
    if ours == theirs:
        return True
    if name not in ALLOWANCES or ours is None or theirs is None or type(ours) is not type(theirs):
        return False
    return ALLOWANCES[name][0](command, ours, theirs)


def differences(commands, ours, theirs):
    inside = []
    for at, (command, our, their) in enumerate(zip(commands, ours, theirs)):
        name = command[0].upper()
        if name == "MULTI":
            inside = []
        elif name == "EXEC" and isinstance(their, list) and isinstance(our, list) and len(our) == len(their):
            yield from ((at, inner, a, b) for inner, a, b in zip(inside, our, their) if not is_same(inner, a, b))
            continue
        elif their == "QUEUED":
            inside.append(command)
        if not is_same(command, our, their):
            yield at, command, our, their
