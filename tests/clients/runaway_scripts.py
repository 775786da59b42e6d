#!/usr/bin/python3
"""Scripts that run away, thousands of them: each ends within its limits, nearly all with an error, and meanwhile and
afterwards the node serves others, and has the memory that it had.

Usage: runaway_scripts.py [--scripts N] [--seed S]     (200 unless told)
"""

import argparse
import random
import sys
import threading
import time

from servers import harness

# What never ends, or never stops growing; %s is some number.
BODIES = [
    "while true do end",
    "local n = 0 repeat n = n + 1 until n < 0",
    "for i = 1, 1e300 do local t = {i} end",
    "local function f(n) return 1 + f(n + %s) end return f(1)",
    "local function f() return f() end return f()",
    "local t = {} while true do t[#t + 1] = #t end",
    "local t = {} for i = 1, 1e9 do t['k' .. i] = i end",
    "local s = 'x' while true do s = s .. s end",
    "local s = 'x' while true do s = s .. ('y'):rep(%s) end",
    "return ('x'):rep(1e9)",
    "return ('x'):rep(%s):rep(1e6)",
    "return ('a'):rep(500000):find(('a?'):rep(500000))",
    "return ('a'):rep(%s0):find(('a*'):rep(12) .. 'b')",
    "return (('a'):rep(%s0):gsub('', function() while true do end end))",
    "return ('x'):rep(1e6):gsub('x', ('y'):rep(1e4))",
    "return string.format('%%' .. '99.99f', 1):rep(1e8)",
    "local t = {} for i = 1, 1e5 do t[i] = i end table.sort(t, function() while true do end end)",
    "local t = {} t[1] = t for i = 1, 1e9 do t = {t} end return t",
    "return {unpack({1}, -2, 2147483647)}",
    "return table.concat({('x'):rep(1e6), ('x'):rep(1e6)}, ('y'):rep(6e7))",
    "local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
    "return cjson.decode(('['):rep(%s000))",
    "return cmsgpack.unpack(('\\145'):rep(%s000))",
    "local t = {} for i = 1, 60 do t = {t, t} end return cmsgpack.pack(t)",
    "return struct.pack(('>I8'):rep(1e7), 1)",
    "while true do redis.call('SET', 'runs', 'away') end",
    "while true do redis.pcall('NONE') end",
    "for i = 1, 1e9 do redis.call('APPEND', 'grows', ('x'):rep(%s00)) end",
    "for i = 1, 1e9 do redis.call('HSET', 'grows:too', i, i) end",
    "for i = 1, 1e9 do redis.call('GET', 'made:up:' .. i) end",
    "while true do redis.log(redis.LOG_DEBUG, 'x') end",
    "return loadstring('\\27Lua' .. ('x'):rep(%s))()",
]
# Which would keep it alive.
AROUND = [
    "%s",
    "while true do pcall(function() %s end) end",
    "while true do xpcall(function() %s end, function() while true do end end) end",
    "local c = coroutine.wrap(function() %s end) while true do c() end",
    "while true do local c = coroutine.create(function() %s end) coroutine.resume(c) end",
    "return (function(...) %s end)(1, 2, 3)",
]
LIMITS = {"busy-reply-threshold": 100, "script-memory-limit": "80mb"}  # the defaults would take minutes
PATIENCE_S = 300  # each key that a script reads adds to its time limit


def made_up(seed):
    chance = random.Random(seed)
    body = BODIES[seed % len(BODIES)]
    body = body % chance.randint(1, 99) if "%s" in body else body.replace("%%", "%")
    return chance.choice(AROUND).replace("%s", body)


class Neighbour(threading.Thread):
    """Another client of the same node: never without an answer for long."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.connection = node.connect(PATIENCE_S)
        self.over = threading.Event()
        self.longest_s = 0.0
        self.problem = None

    def run(self):
        try:
            while not self.over.wait(0.05):
                began = time.monotonic()
                assert self.connection.command("ECHO", "there") == b"there"
                self.longest_s = max(self.longest_s, time.monotonic() - began)
        except Exception as error:
            self.problem = error


def run_away(node, text):
    """Whether it ended with an error, or, where nobody can know what became of it, with its connection."""
    with node.connect(PATIENCE_S) as client:
        try:
            client.command("EVAL", text, 0)
        except (harness.ReplyError, ConnectionError):
            return True
    return False


def empty(node):
    with node.connect(PATIENCE_S) as client:
        client.command("FLUSHALL")


def run(count, seed):
    """Returns what must not be, as lines."""
    problems, errors = [], 0
    with harness.Cluster(settings=LIMITS) as cluster:
        node = cluster.nodes[0]
        neighbour = Neighbour(node)
        neighbour.start()
        before = None
        for number in range(seed, seed + count):
            text = made_up(number)
            try:
                errors += run_away(node, text)
            except OSError as error:
                problems.append(f"{number}: {error!r}: {text}")
                break
            if number == seed + len(BODIES):
                empty(node)
                before = node.resident_bytes()
        empty(node)
        neighbour.over.set()
        neighbour.join(PATIENCE_S)
        if errors < count * 0.8:
            problems.append(f"only {errors} of {count} ended with an error")
        grown = node.resident_bytes() - (before or node.resident_bytes())
        if neighbour.problem is not None:
            problems.append(f"another client of the node: {neighbour.problem!r}")
        if grown > 256 * 1024 * 1024:
            problems.append(f"the node has {grown >> 20} MiB more than after the first scripts")
        print(f"{count} scripts; others waited {neighbour.longest_s:.2f} s at most; {grown >> 20} MiB more")
    return problems


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scripts", type=int, default=200)
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()
    problems = run(arguments.scripts, arguments.seed)
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
