"""Times commands of every family through one connection, on three nodes and on Redis with two replicas.

Each cell has the ratios of elapsed time and of the servers' CPU time. Both systems fsync each write, and Redis gets one
WAIT after each round trip that writes."""

import argparse
import contextlib
import re
import statistics
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import page_tables
import systems as untyped_systems
from command_costs import cpu_ns
from consumer_groups import connect
from one_connection import Pipeline, encode_all, exchange

systems: Any = untyped_systems

SIZES = (10, 10000)
VALUE = "v" * 100

# Commands that are separated by ";" share a round trip, and together leave the size of their key as it was. "%" is a
# number that changes each time, "#" is a number below the size, and "*WORD" is that word with each such number.
READS = {
    "Strings": ["GET string", "GETRANGE string 10 60", "STRLEN string", "MGET *key"],
    "Bitmaps": ["GETBIT string #", "BITCOUNT string", "BITPOS string 1", "BITFIELD_RO string GET u8 #"],
    "Hashes": ["HGET hash m#", "HMGET hash m# m1 m2", "HGETALL hash", "HKEYS hash", "HLEN hash", "HRANDFIELD hash 5",
               "HSCAN hash 0 COUNT 100"],
    "Sets": ["SISMEMBER set m#", "SMEMBERS set", "SRANDMEMBER set", "SINTER set set2", "SUNION set set2",
             "SDIFF set set2", "SINTERCARD 2 set set2"],
    "Sorted sets": ["ZSCORE zset m#", "ZRANK zset m#", "ZCOUNT zset 0 #", "ZRANGE zset 0 -1 WITHSCORES",
                    "ZRANGEBYSCORE zset # +inf LIMIT 0 10", "ZUNION 2 zset set", "ZRANDMEMBER zset 5"],
    "Lists": ["LINDEX list #", "LRANGE list 0 -1", "LPOS list m#", "SORT list ALPHA LIMIT 0 10"],
    "Streams": ["XLEN stream", "XRANGE stream - +", "XREVRANGE stream + - COUNT 10", "XINFO STREAM stream",
                "XPENDING stream group"],
    "Geo": ["GEOPOS geo m#", "GEODIST geo m1 m#", "GEOSEARCH geo FROMMEMBER m# BYRADIUS 20 km ASC"],
    "HyperLogLogs": ["PFCOUNT hll", "PFCOUNT hll hll2"],
    "Keys": ["EXISTS *key", "TYPE hash", "TTL hash", "DUMP hash", "MEMORY USAGE hash", "SCAN 0 COUNT 100", "KEYS key1",
             "DBSIZE", "RANDOMKEY"],
    "Other": ["PUBLISH channel message", "EVAL return#redis.call('HGETALL',KEYS[1]) 1 hash"],
}
WRITES = {
    "Strings": ["SET other %", "INCR count", "SETRANGE string 10 %", "GETEX string EX 9000", "MSET *key=%"],
    "Bitmaps": ["SETBIT string # 1 ; SETBIT string # 0", "BITFIELD string INCRBY u8 # 1", "BITOP NOT other string"],
    "Hashes": ["HSET hash m# %", "HINCRBY hash count 1", "HSET hash new % ; HDEL hash new", "HSET hash *m=%"],
    "Sets": ["SADD set new ; SREM set new", "SMOVE set set2 m1 ; SMOVE set2 set m1", "SINTERSTORE other set set2"],
    "Sorted sets": ["ZADD zset % m#", "ZINCRBY zset 1 m#", "ZADD zset -1 new ; ZPOPMIN zset",
                    "ZUNIONSTORE other 2 zset set", "ZRANGESTORE other zset 0 -1"],
    "Lists": ["LPUSH list % ; RPOP list", "LSET list # %", "LMOVE list list LEFT RIGHT",
              "RPUSH list new ; LREM list 0 new", "LPUSH list % ; LTRIM list 1 -1"],
    "Streams": ["XADD stream MAXLEN ~ 10000 %-1 field value",
                "XADD stream %-2 f v ; XREADGROUP GROUP group c COUNT 1 STREAMS stream > ; XACK stream group %-2"],
    "Geo": ["GEOADD geo 10.% 50 m#"],
    "HyperLogLogs": ["PFADD hll %", "PFMERGE hll2 hll"],
    "Keys": ["EXPIRE hash 9000%", "COPY hash other REPLACE", "RENAME zset other ; RENAME other zset",
             "MSET *gone=% ; DEL *gone"],
    "Other": ["MULTI ; INCR count ; HSET hash m# % ; EXEC", "WATCH hash ; MULTI ; HSET hash m# % ; EXEC"],
}


def data_of(size: int) -> Pipeline:
    commands: Pipeline = [("FLUSHALL",), ("SET", "string", "v" * (100 * size))]
    for first in range(0, size, 1000):
        numbers = range(first, min(first + 1000, size))
        members = [f"m{number}" for number in numbers]
        commands += [
            ("MSET", *(word for number in numbers for word in (f"key{number}", VALUE))),
            ("HSET", "hash", *(word for member in members for word in (member, VALUE))),
            ("SADD", "set", *members), ("SADD", "set2", *members[::2]), ("RPUSH", "list", *members),
            ("ZADD", "zset", *(word for number in numbers for word in (number, f"m{number}"))),
            ("GEOADD", "geo", *(word for n in numbers for word in (n % 100 / 10, 45 + n // 100 / 10, f"m{n}"))),
            ("PFADD", "hll", *members), ("PFADD", "hll2", *members[::2]),
            *(("XADD", "stream", f"1-{number + 1}", "field", VALUE) for number in numbers)]
    return [*commands, ("XGROUP", "CREATE", "stream", "group", "$")]


def expand(word: str, size: int, turn: int) -> Iterator[str]:
    if word.startswith("*"):
        name, *value = word[1:].replace("%", str(turn)).split("=")
        for number in range(size):
            yield from (f"{name}{number}", *value)
    elif word.startswith("return"):
        yield word
    else:
        yield word.replace("%", str(turn)).replace("#", str(turn * 7919 % size))


class Client:
    def __init__(self, system: Any, stack: contextlib.ExitStack) -> None:
        self.system = system
        self.file: Any = stack.enter_context(stack.enter_context(connect(system, 0)).makefile("rwb"))
        self.turn = 1

    def costs(self, case: str, size: int, writes: bool, seconds: float) -> tuple[float, float]:
        """The elapsed time and the CPU time of one round trip."""
        wait: Pipeline = [("WAIT", self.system.wait, 0)] if self.system.wait and writes else []
        elapsed, trips, cpu_before = 0.0, 0, cpu_ns(self.system)
        while elapsed < seconds:
            self.turn += 1
            requests = encode_all([tuple(part for word in command.split() for part in expand(word, size, self.turn))
                                   for command in case.split(";")] + wait)
            began = time.perf_counter()
            exchange(self.file, requests)
            elapsed += time.perf_counter() - began
            trips += 1
        return elapsed / trips, (cpu_ns(self.system) - cpu_before) / trips


def compare(options: argparse.Namespace, clients: list[Client], case: str, size: int, writes: bool) -> str:
    rounds = [[client.costs(case, size, writes, options.seconds) for client in clients] for _ in range(options.rounds)]
    elapsed, cpu = (statistics.median(ours[kind] / peers[kind] for ours, peers in rounds) for kind in (0, 1))
    milliseconds = statistics.median(ours[0] for ours, _ in rounds) * 1000
    return f"{page_tables.number(milliseconds)} ms ({elapsed:.1f}×, CPU {cpu:.1f}×)"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=str(page_tables.ROOT / "build" / "bench"), help="the build's folder")
    parser.add_argument("--only", default="", metavar="REGEX", help="the families or commands to time")
    parser.add_argument("--sizes", type=int, nargs="+", default=SIZES, help="elements, or 100 bytes of a string")
    parser.add_argument("--shards", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.05, help="of one system's turn")
    parser.add_argument("--base-port", type=int, default=7600)
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    cases = [(case, table is WRITES) for table in (READS, WRITES) for family, listed in table.items()
             for case in listed if re.search(options.only, f"{family} {case}")]
    compared = [systems.Gramme("Gramme", "", options.base_port + 10, options.build, 3, None,
                               ["--shards", str(options.shards)]),
                systems.Redis("Redis", "", options.base_port, 2, "always")]
    rows: dict[str, dict[str, str]] = {f"`{case}`": {} for case, _ in cases}
    if not rows:
        raise SystemExit(f"no family or command matches '{options.only}'")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        for system in compared:
            if system.missing():
                raise SystemExit(system.missing())
            stack.callback(system.stop)
            system.start(f"{folder}/{system.name}")
        for system in compared:
            system.await_ready()
        clients = [Client(system, stack) for system in compared]
        for size in options.sizes:
            for client in clients:
                exchange(client.file, encode_all(data_of(size)))
            for case, writes in cases:
                rows[f"`{case}`"][f"Size {size:,}"] = compare(options, clients, case, size, writes)
    print(page_tables.markdown(page_tables.table("Round trip", rows)), end="")
    return 0
