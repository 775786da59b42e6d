"""Gramme gives the replies of Redis 7.4. This module lets the comparisons also run against Redis 7.0 and 8.0, which
Debian 12 and 13 have. It leaves out what is known to differ in those versions, and counts it."""

import collections
import re

from servers import REDIS, Reference

VERSION = Reference(REDIS).version
IS_OLDER, IS_NEWER = VERSION < (7, 4), VERSION > (7, 4)
LEFT_OUT = collections.Counter()

# Redis 7.2 allows these in scripts, where they do not block.
BLOCKING = {"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX"}
DIFFERENT_IN_SCRIPTS = BLOCKING | {"BLOCK"} if IS_OLDER else set()
SCORE_RANGES = {"ZCOUNT", "ZRANGE", "ZRANGESTORE", "ZRANGEBYSCORE", "ZREVRANGEBYSCORE", "ZREMRANGEBYSCORE"}

# Gramme's ACL errors have the wording of Redis 7.0. These map a pattern for the later wording to that one.
ACL_WORDINGS = {
    r"^User \S+ has": "This user has",
    r"NOPERM User \S+ has": "NOPERM this user has",
    r"NOPERM No permissions to access a (\w+)":
        r"NOPERM this user has no permissions to access one of the \1s used as arguments",
    "ACL failure in script: No permissions to access a key":
        "The user executing the script can't access at least one of the keys mentioned in the command arguments",
    "ACL failure in script: No permissions to access a channel":
        "The user executing the script can't publish to the channel mentioned in the command",
    r"\x00[^']*' key": "' key",
    "HELLO <proto> AUTH": "HELLO AUTH",
}


def leave_out(reason):
    LEFT_OUT[reason] += 1
    return True


def report():
    """Describes what was left out since the last report."""
    counts = ", ".join(f"{reason}: {count}" for reason, count in sorted(LEFT_OUT.items()))
    LEFT_OUT.clear()
    return f"compared with Redis {VERSION[0]}.{VERSION[1]}; left out: {counts or 'nothing'}"


def acl_reply_of_7_0(reply):
    """Translates a reply of the installed server. Errors are strings here."""
    if VERSION == (7, 0):
        return reply
    if isinstance(reply, list):
        return [acl_reply_of_7_0(item) for item in reply if item != b"sanitize-payload"]
    if isinstance(reply, bytes):
        return acl_reply_of_7_0(reply.decode("latin-1")).encode("latin-1")
    if isinstance(reply, str):
        for later, older in ACL_WORDINGS.items():
            reply = re.sub(later, older, reply)
    return reply


def is_integer(word):
    return re.fullmatch(r"0|-?[1-9]\d*", word) and -2**63 <= int(word) < 2**63


def is_bit_range(words):
    return all(map(is_integer, words[:2])) and [word.upper() for word in words[2:]] in ([], ["BIT"], ["BYTE"])


def differs_in_older(name, words):
    if name in ("HSCAN", "SSCAN", "ZSCAN"):
        return words[1:2] in ([""], ["-1"], [" 0"])
    if name == "BITCOUNT":  # Redis 7.0 checks the key before the range
        return len(words) == 2 or not is_bit_range(words[1:])
    if name == "BITPOS":
        return not is_bit_range(words[2:])
    if name in ("XSETID", "XDEL"):  # XSETID, which gets only this key, can go below a deleted id in Redis 7.0
        return words[:1] == ["no groups"] and (name == "XDEL" or "MAXDELETEDID" in map(str.upper, words))
    if name == "XREADGROUP":
        return "+" in words
    return name in ("LREM", "LPOS") and str(-2**63) in words


def differs_in_newer(name, words):
    """Redis 8 has another parser for doubles."""
    odd_numbers = {"0x10", " 1"} if name in SCORE_RANGES else {"0x10"}
    return name.startswith(("Z", "GEO")) and any(word.removeprefix("(") in odd_numbers for word in words)


def is_left_out(command):
    name, words = command[0].upper(), command[1:]
    if (IS_OLDER and differs_in_older(name, words)) or (IS_NEWER and differs_in_newer(name, words)):
        return leave_out("arguments that this version reads differently")
    if not IS_OLDER and name in ("LSET", "LINDEX") and words[1:2] in ([str(-2**63)], [str(2**63 - 1)]):
        return leave_out("an index that overflows in Redis")
    if IS_OLDER and name in BLOCKING | {"BLMPOP", "BZMPOP"} and "1e400" in words:
        return leave_out("a huge timeout, which this version calls negative")
    return False


def consumer_creations(command):
    """Since Redis 7.2, these commands create their consumer even if they return nothing."""
    name = command[0].upper()
    if name in ("XCLAIM", "XAUTOCLAIM") and len(command) > 3:
        return [["XGROUP", "CREATECONSUMER", *command[1:4]]]
    upper = [word.upper() for word in command]
    if name != "XREADGROUP" or "GROUP" not in upper:
        return []
    group = upper.index("GROUP") + 1
    streams = command[upper.index("STREAMS", group + 2) + 1:] if "STREAMS" in upper[group + 2:] else []
    return [["XGROUP", "CREATECONSUMER", key, *command[group:group + 2]] for key in streams[:len(streams) // 2]]


def comparable(commands):
    """Returns commands that the server runs as Redis 7.4 does."""
    return [each for command in commands if not is_left_out(command)
            for each in (*(consumer_creations(command) if IS_OLDER else ()), command)]


def has_other_keys(command):
    """Redis 8 finds no key in an XREADGROUP that has an unknown option, or a key without an id."""
    words = [word.upper() for word in command]
    is_unbalanced = "STREAMS" in words and words[::-1].index("STREAMS") % 2 == 1
    return IS_NEWER and words[0] == "XREADGROUP" and ("FOO" in words or is_unbalanced)


def differs_in_scripts(name):
    return name.upper() in DIFFERENT_IN_SCRIPTS and leave_out("blocking commands in scripts")
