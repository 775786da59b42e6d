"""Writes ten times its budget to a cache, and compares the hit ratio with that of redis-server.

The client reads zipfian keys as fast as it can, and sets those that it misses. Redis gets the same requests twice: with
the same maxmemory for its data, and with a maxmemory that holds as many keys as Gramme's. Each Gramme run ends with a
flood of SETs. The exit status is 1 if a request fails, a node exceeds its budget by more than 2 %, or the hit ratio is
more than three points below that of Redis with as many keys.
"""

import argparse
import itertools
import json
import random
import socket
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Callable

from large_systems import LOOPBACK, SERVERS, Gramme, info, processes, systems

MIB = 1 << 20
BATCH = 100
ZIPF_EXPONENT = 0.99
# The LRU clock of Redis counts seconds, so a faster run would make its evictions almost random.
REDIS_SECONDS = 40


class Client:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection((LOOPBACK, port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")
        self.errors = 0

    def read_is_hit(self) -> bool:
        line = self.replies.readline()
        if not line:
            raise ConnectionError("the server has closed the connection")
        self.errors += line.startswith(b"-")
        return line.startswith(b"$") and line != b"$-1\r\n" and bool(self.replies.readline())

    def use(self, keys: list[int], value: bytes) -> int:
        """Returns the number of misses."""
        self.socket.sendall(b"".join(b"GET key:%012d\r\n" % key for key in keys))
        missed = [key for key in keys if not self.read_is_hit()]
        self.socket.sendall(b"".join(b"*5\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$%d\r\n%s\r\n$2\r\nEX\r\n$4\r\n9999\r\n"
                                     % (key, len(value), value) for key in missed))
        for _ in missed:
            self.read_is_hit()
        return len(missed)


@dataclass
class Outcome:
    hit_percent: float  # in the second half of the run
    batches: int
    errors: int
    keys: int


def run_load(options: argparse.Namespace, ports: list[int], goes_on: Callable[[int, int], bool]) -> Outcome:
    """`goes_on` gets the numbers of batches and of SETs so far."""
    weights = list(itertools.accumulate(rank ** -ZIPF_EXPONENT for rank in range(1, options.keys + 1)))
    generator = random.Random(1)
    value = generator.randbytes(options.value_bytes // 2).hex().encode()
    clients = [Client(port) for port in ports]
    misses: list[int] = []
    sets = 0
    while goes_on(len(misses), sets):
        keys = generator.choices(range(options.keys), cum_weights=weights, k=BATCH)
        misses.append(clients[len(misses) % len(clients)].use(keys, value))
        sets += misses[-1]
    late = misses[len(misses) // 2:]
    stored = sum(int(info(port, "keyspace")["db0"].split(",")[0].removeprefix("keys=")) for port in ports)
    return Outcome(100 - 100 * sum(late) / len(late) / BATCH, len(misses), sum(each.errors for each in clients), stored)


def run_redis(options: argparse.Namespace, folder: Path, data_bytes: int, batches: int) -> Outcome:
    server = processes.start(["redis-server", "--bind", LOOPBACK, "--port", str(options.port), "--save", "",
                              "--dir", str(folder), "--maxmemory-policy", options.policy], folder / "redis.log")
    try:
        processes.await_true(lambda: info(options.port, "memory"), 30, "Redis answers")
        empty_bytes = int(info(options.port, "memory")["used_memory"])
        systems.ask(options.port, "CONFIG", "SET", "maxmemory", str(empty_bytes + data_bytes))
        start = time.monotonic()

        def goes_on(done: int, _: int) -> bool:
            time.sleep(max(0, start + REDIS_SECONDS * done / batches - time.monotonic()))
            return done < batches

        return run_load(options, [options.port], goes_on)
    finally:
        processes.stop(server)


class Peaks:
    def __init__(self, ports: list[int]) -> None:
        self.ports = ports
        self.used = 0
        self.resident = 0

    def sample(self) -> None:
        for memory in (info(port, "memory") for port in self.ports):
            self.used = max(self.used, int(memory["gramme_maxmemory_used"]))
            self.resident = max(self.resident, int(memory["used_memory_rss"]))


def flood(options: argparse.Namespace, peaks: Peaks, sets: int) -> tuple[float, int]:
    """Returns the SETs a second, and how many failed."""
    command = [str(options.build / "gramme-load"), "--target", ",".join(f"{LOOPBACK}:{port}" for port in peaks.ports),
               "--operations", str(sets), "--keys", str(options.keys), "--value-bytes", str(options.value_bytes),
               "--expire-at-ms", str(int(time.time() + 9999) * 1000), "--pipeline", "8", "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as load:
        while load.poll() is None:
            peaks.sample()
            time.sleep(0.02)
        report = json.loads(load.communicate()[0])
    return report["operations_per_second"], report["failed"]


def run_gramme(options: argparse.Namespace, folder: Path, storage: str, nodes_down: int) -> tuple[Outcome, bool]:
    """Also returns whether the budget held and every request succeeded."""
    budget = options.budget_mb * MIB
    sets = 10 * budget // options.value_bytes
    cluster = Gramme(folder / f"{storage}-{nodes_down}", options.port, options.build,
                     [f"storage {storage}", f"maxmemory {budget}", f"maxmemory-policy {options.policy}"])
    try:
        cluster.start(256 + 2 * options.budget_mb)
        if nodes_down:
            cluster.servers[-1].kill()
            cluster.servers[-1].wait()
        peaks = Peaks(cluster.ports[:len(cluster.ports) - nodes_down])

        def goes_on(batches: int, done: int) -> bool:
            if batches % 20 == 0:
                peaks.sample()
            return bool(done < sets)

        outcome = run_load(options, peaks.ports, goes_on)
        rate, failed = flood(options, peaks, sets)
    finally:
        cluster.stop()
    print(f"| Gramme, {storage}{', one node down' if nodes_down else ''} | {outcome.keys} | {outcome.hit_percent:.1f} "
          f"| {outcome.errors + failed} | {100 * peaks.used / budget:.1f} | {peaks.resident // MIB} | {rate:.0f} |",
          flush=True)
    return outcome, outcome.errors + failed == 0 and peaks.used <= 1.02 * budget


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build/bench"), help="has gramme and gramme-load")
    parser.add_argument("--budget-mb", type=int, default=32)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--keys", type=int, default=1_000_000, help="how many different keys the client asks for")
    parser.add_argument("--policy", default="allkeys-lru")
    parser.add_argument("--port", type=int, default=7700, help="the first of three")
    options = parser.parse_args()
    for port in range(options.port, options.port + SERVERS):
        socket.create_server((LOOPBACK, port)).close()  # fails if the load would reach some other server
    print("| system | keys | hits, % | errors | peak, % of budget | peak resident MiB | SETs/s in the flood |")
    print("|---|---|---|---|---|---|---|")
    with tempfile.TemporaryDirectory(prefix="gramme-cache-") as name:
        runs = [run_gramme(options, Path(name), storage, down) for storage in ("memory", "rocksdb") for down in (0, 1)]
        first = runs[0][0]
        same_bytes = run_redis(options, Path(name), options.budget_mb * MIB, first.batches)
        same_keys = run_redis(options, Path(name), options.budget_mb * MIB * first.keys // same_bytes.keys,
                              first.batches)
    for label, outcome in (("as many bytes", same_bytes), ("as many keys", same_keys)):
        print(f"| Redis, {label} | {outcome.keys} | {outcome.hit_percent:.1f} | {outcome.errors} | | | |")
    return 0 if all(held and outcome.hit_percent >= same_keys.hit_percent - 3 for outcome, held in runs) else 1
