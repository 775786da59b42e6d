#!/usr/bin/python3
"""Sends generated commands to redis-server and to Gramme, and compares the keyspace notifications of each command.

BATCHES=N in the environment makes the run longer. REFERENCE=PROGRAM compares the newer commands with that server.
"""

import os
import sys

import differential
from differential import harness, read_reply
from servers import REDIS, RedisCluster, Reference

BATCHES = int(os.environ.get("BATCHES", 12))
PROGRAM = os.environ.get("REFERENCE")
OTHER_MISSES = ("XREAD", "XACK")  # Redis reports two misses for the first, and one for the second


def observe(port, letters, commands):
    """The reply and the messages of each command. A PUBLISH marks where the messages of one command end."""
    with harness.Resp(port) as client, harness.Resp(port) as marker, harness.Resp(port) as subscriber:
        client.command("FLUSHALL")
        client.command("CONFIG", "SET", "notify-keyspace-events", letters)
        subscriber.command("PSUBSCRIBE", "*")
        for command in commands:
            client.send(harness.encode(*[word.encode("latin-1") for word in command]))
            reply = read_reply(client.file)
            marker.command("PUBLISH", "end", "")
            yield reply, list(iter(lambda: tuple(subscriber.read_reply()[2:]), (b"end", b"")))


def normalized(command):
    """MSET may report a key once although it names it twice."""
    if command[0].upper() != "MSET" or len(command) % 2 == 0:
        return command
    return [command[0], *sum(dict(zip(command[1::2], command[2::2])).items(), ())]


def differences(commands, ours, theirs, are_misses):
    """Whether a command that fails reports a miss depends on which check comes first. The misses of different keys can
    arrive in any order."""
    for command, (reply, our), (_, their) in zip(commands, ours, theirs):
        parts = reply if isinstance(reply, list) else [reply]
        has_failed = any(isinstance(part, harness.ReplyError) for part in parts)
        if are_misses:
            our, their = sorted(our), sorted(their)
        if our != their and not (are_misses and has_failed):
            yield f"{command[:12]} -> {str(reply)[:60]}\n    gramme {our}\n    redis  {their}"


def compare(letters, first_seed, in_scripts=False):
    lines, count = [], 0
    # Only the events of one key are ordered, so several shards could deliver them after the marker.
    settings = {"storage": "memory", "partitions": 16, "shards": 1}
    with harness.Cluster(1, settings=settings) as gramme, RedisCluster(1, PROGRAM or REDIS) as redis:
        for seed in range(first_seed, first_seed + BATCHES):
            draw = differential.RecentGenerator(seed, Reference(PROGRAM)) if PROGRAM else differential.Generator(seed)
            commands = [normalized(command) for command in draw.batch()
                        if "m" not in letters or command[0].upper() not in OTHER_MISSES]
            if in_scripts:
                commands = differential.in_scripts(redis.nodes[0].port, commands)[1]
            ours, theirs = (list(observe(server.nodes[0].port, letters, commands)) for server in (gramme, redis))
            lines += [f"seed {seed}: {line}" for line in differences(commands, ours, theirs, "m" in letters)]
            count += sum(len(messages) for _, messages in theirs)
    print(f"     {count} messages, {len(lines)} commands differ")
    assert count > 0 and not lines, "\n".join(lines)


def test_commands():
    compare("EAn", 1)


def test_scripts():
    compare("KEAn", 1001, in_scripts=True)


def test_misses():
    compare("Em", 2001)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
