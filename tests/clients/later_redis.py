"""What Redis has changed since 7.0, whose replies Gramme keeps. With this module, the comparisons also run where the
installed redis-server is newer, as on Debian 13. With Redis 7.0, it changes nothing."""

import re

from servers import Reference

IS_INSTALLED = Reference("redis-server").version > (7, 0)

# Redis 7.2 allows these in scripts, where they do not block.
BLOCKING = {"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX", "WAIT", "WAITAOF"}
SCORE_RANGES = {"ZCOUNT", "ZRANGE", "ZRANGESTORE", "ZRANGEBYSCORE", "ZREVRANGEBYSCORE", "ZREMRANGEBYSCORE"}

# A pattern for the later wording, and the wording of 7.0.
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


def acl_reply_of_7_0(reply):
    """Translates a reply of the installed server. Errors are strings here."""
    if not IS_INSTALLED:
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


def has_changed(command):
    name, words = command[0].upper(), command[1:]
    if name in ("HSCAN", "SSCAN", "ZSCAN"):
        return words[1:2] in ([""], ["-1"], [" 0"])
    if name == "BITCOUNT":  # the range is now checked before the key
        return len(words) == 2 or not is_bit_range(words[1:])
    if name == "BITPOS":
        return not is_bit_range(words[2:])
    if name in ("LSET", "LINDEX", "LREM"):  # this number overflows in a small list, or is refused
        return str(-2**63) in words[1:2]
    if name.startswith(("Z", "GEO")):  # Redis 8 has another parser for doubles
        odd_numbers = {"0x10", " 1"} if name in SCORE_RANGES else {"0x10"}
        return any(word.removeprefix("(") in odd_numbers for word in words)
    return name in BLOCKING | {"BLMPOP", "BZMPOP"} and "1e400" in words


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
    """Returns commands that the installed server runs as Redis 7.0 does."""
    if not IS_INSTALLED:
        return commands
    return [each for command in commands if not has_changed(command)
            for each in (*consumer_creations(command), command)]


def has_other_keys(command):
    """Redis 8 finds no key in an XREADGROUP that has an unknown option."""
    return IS_INSTALLED and command[0].upper() == "XREADGROUP" and "FOO" in map(str.upper, command)


def differs_in_scripts(name):
    return IS_INSTALLED and name.upper() in BLOCKING
