"""Measures three Gramme nodes with up to ten million keys, beside Redis and Apache Kvrocks with two replicas each.

Prints Markdown tables, a row at a time. A full run takes hours on two cores, so select what you need.
bench/README.md explains the sections and the columns.
"""

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from dynamodb_load import Connection, run_load
from large_systems import (DYNAMODB_PORT_OFFSET, LOOPBACK, PATIENCE_S, SERVERS, Gramme, Kvrocks, Redis, System, info,
                           processes)

ROOT = Path(__file__).resolve().parents[2]
VALUE_BYTES = 100
REFERENCE_KEYS = 100_000
MGET_KEYS = 100
DELETED_KEYS = 1000
COLLECTION_ELEMENTS = 10_000
ITEMS_PER_BATCH = 25
EXPIRING_KEYS = 1_000_000
EXPIRY_GRACE_S = 120  # Gramme purges a key this long after it has expired
RECLAIM_DELAY_S = 12  # a former replica has begun to compact by then
QUIET_CORES = 0.15
KIB = 2**10
MIB = 2**20

SYSTEMS = ["redis", "kvrocks", "gramme"]  # the peers run first, so that Gramme's rows can show ratios
SECTIONS = ["load", "cpu", "mget", "latency", "idle", "del", "restart", "expiry", "wipe", "join", "join-trees"]
JOINS = {"join", "join-trees"}
WORKLOADS = {f"{letter}-{distribution}": ["--mix", f"mixed:{reads}", "--distribution", distribution]
             for letter, reads in (("C", 1), ("B", 0.95), ("A", 0.5)) for distribution in ("zipfian", "uniform")}

Report = dict[str, Any]  # the JSON output of gramme-load
CpuResults = dict[tuple[str, int, int], dict[str, float]]  # by system, keys and memory, and then by workload


class Usage(NamedTuple):
    """What some processes have used so far."""
    seconds: float
    cpu_us: float
    read: float  # bytes from read() and pread(), on files and sockets
    disk_read: float
    disk_written: float

    def since(self, before: "Usage") -> "Usage":
        return Usage(*(now - then for now, then in zip(self, before)))

    def cores(self) -> float:
        return self.cpu_us / 1e6 / self.seconds


def usage_of(pids: list[int]) -> Usage:
    return Usage(time.monotonic(), processes.CpuTime(pids).all_us,
                 *(sum(processes.proc_field(pid, "io", name) for pid in pids)
                   for name in ("rchar", "read_bytes", "write_bytes")))


def problems_of(report: Report) -> str:
    counts = {**report["failures"], "missing": report["misses"], "unsent": report["unsent"]}
    return ", ".join(f"{count} {name}" for name, count in counts.items() if count)


def format_cell(value: object) -> str:
    if isinstance(value, float):
        return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"
    return f"{value:,}" if isinstance(value, int) else str(value)


def describe(name: str, keys: int, memory_mb: int) -> str:
    return f"{name}, {keys:,} keys" + (f", {memory_mb} MiB" if memory_mb else "")


class Tables:
    """Prints rows under a heading, and starts a new table whenever the columns change."""

    def __init__(self, heading: str) -> None:
        self.columns: list[str] = []
        print(f"\n## {heading}", flush=True)

    def row(self, cells: dict[str, object]) -> None:
        if list(cells) != self.columns:
            self.columns = list(cells)
            print(f"\n| {' | '.join(cells)} |\n{'|---' * len(cells)}|")
        print(f"| {' | '.join(map(format_cell, cells.values()))} |", flush=True)


class Run:
    """The measurements of one system, at one size and with one memory limit."""

    def __init__(self, options: argparse.Namespace, system: System, keys: int, results: CpuResults) -> None:
        self.options = options
        self.system = system
        self.keys = keys
        self.results = results
        self.loaded_marker = system.folder / "loaded"
        self.tables = Tables(describe(system.name, keys, system.memory_mb))
        # Each load gets its own seed. Otherwise it would ask for the keys that the previous load left in the caches.
        self.seeds = random.Random(system.memory_mb)

    @contextlib.contextmanager
    def background_load(self, *arguments: object) -> Iterator["subprocess.Popen[bytes]"]:
        command = [self.options.build / "gramme-load", "--json", "--keys", self.keys, "--value-bytes", VALUE_BYTES,
                   "--target", ",".join(f"{LOOPBACK}:{port}" for port in self.system.ports), "--timeout-ms", 60_000,
                   "--wait", self.system.wait, "--seed", self.seeds.getrandbits(24), *arguments]
        with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    def report_of(self, process: "subprocess.Popen[bytes]") -> Report:
        output = process.communicate()[0]
        if process.returncode != 0:
            raise RuntimeError(f"gramme-load exited with {process.returncode} on {self.system.name}: {output.decode()}")
        return dict(json.loads(output))

    def send(self, *arguments: object) -> Report:
        with self.background_load(*arguments) as process:
            return self.report_of(process)

    def write_each(self, count: int, *arguments: object) -> Report:
        return self.send("--distribution", "shuffled", "--pipeline", 16, "--operations", count, *arguments)

    def begin(self) -> Usage:
        """Resets the servers' peak memory, and returns their usage so far."""
        for pid in self.system.pids():
            Path(f"/proc/{pid}/clear_refs").write_text("5")
        return usage_of(self.system.pids())

    def used_since(self, before: Usage) -> Usage:
        return usage_of(self.system.pids()).since(before)

    def peak_mib(self) -> int:
        return int(max(processes.proc_field(pid, "status", "VmHWM") for pid in self.system.pids()) // KIB)

    def watch(self, seconds: float) -> Usage:
        before = usage_of(self.system.pids())
        time.sleep(seconds)
        return self.used_since(before)

    def await_quiet(self) -> None:
        """Waits for background work, such as compaction, to end."""
        deadline = time.monotonic() + self.options.patience
        while self.watch(0.5).cores() > QUIET_CORES:
            if time.monotonic() > deadline:
                print(f"{self.system.name} is still busy after {self.options.patience} s", file=sys.stderr)
                return

    def measure_cpu(self, workload: str, send: Callable[[], Report]) -> Report:
        before = self.begin()
        report = send()
        self.await_quiet()
        used = self.used_since(before)
        count = report["operations"]
        cpu_us = used.cpu_us / count
        name, memory_mb = self.system.name, self.system.memory_mb
        self.results.setdefault((name, self.keys, memory_mb), {})[workload] = cpu_us
        others = {"x Redis": (Redis.name, self.keys, 0), "x Kvrocks": (Kvrocks.name, self.keys, memory_mb),
                  f"x {REFERENCE_KEYS:,} keys": (name, REFERENCE_KEYS, memory_mb)}
        costs = {column: self.results.get(other, {}).get(workload) for column, other in others.items()}
        self.tables.row({"workload": workload, "CPU us": cpu_us,
                         **{column: cpu_us / cost if cost else "" for column, cost in costs.items()},
                         "ops/s": report["operations_per_second"], "read B": round(used.read / count),
                         "disk read B": round(used.disk_read / count),
                         "disk written B": round(used.disk_written / count),
                         "peak MiB": self.peak_mib(), "problems": problems_of(report)})
        return report

    def load(self) -> None:
        if self.measure_cpu("load", lambda: self.write_each(self.keys))["failed"] == 0:
            self.loaded_marker.touch()

    def prepare_page_cache(self) -> None:
        """Otherwise the system that has loaded its keys last would have an advantage."""
        with open(os.devnull, "wb") as nowhere:
            for path in self.system.folder.rglob("*.sst"):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as table:  # a compaction may delete it
                    if self.options.page_cache == "cold":
                        os.posix_fadvise(table.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                    else:
                        os.sendfile(nowhere.fileno(), table.fileno(), 0, os.fstat(table.fileno()).st_size)

    def warm_up(self) -> None:
        self.prepare_page_cache()
        if self.options.warm_up > 0:
            self.send("--mix", "get", "--pipeline", 16, "--operations", SERVERS * self.keys,
                      "--seconds", self.options.warm_up)

    def cpu(self) -> None:
        for workload in self.options.workloads:
            self.prepare_page_cache()
            self.measure_cpu(workload, lambda: self.send(*WORKLOADS[workload], "--seconds", self.options.seconds))

    def mget(self) -> None:
        self.measure_cpu(f"MGET of {MGET_KEYS}", lambda: self.send(
            "--mix", "mget", "--elements", MGET_KEYS, "--seconds", self.options.seconds))

    def latency_row(self, name: str, report: Report) -> None:
        self.tables.row({f"at {self.options.rate:,} ops/s": name,
                         **{f"{rank} ms": report["latency_us"][rank] / 1000 for rank in ("p50", "p99", "p99.9", "max")},
                         "problems": problems_of(report)})

    def latency(self) -> None:
        for workload in self.options.workloads:
            self.latency_row(workload, self.send(*WORKLOADS[workload], "--rate", self.options.rate,
                                                 "--seconds", self.options.seconds))

    def idle(self) -> None:
        used = self.watch(self.options.seconds)
        self.tables.row({"idle, % of a core": used.cores() * 100, "read KiB/s": used.read / KIB / used.seconds})

    def await_purge(self, gramme: Gramme, purged_before: int, keys: int) -> str:
        """Waits until all replicas have purged the keys, or purging has stalled. Returns the share that was purged."""
        purged, progress_at = 0, time.monotonic()
        while purged < SERVERS * keys and time.monotonic() < progress_at + self.options.patience:
            time.sleep(1)
            if (now := gramme.purged_copies() - purged_before) > purged:
                purged, progress_at = now, time.monotonic()
        return f"{purged / (SERVERS * keys):.1%}"

    def delete(self, gramme: Gramme) -> None:
        count = min(DELETED_KEYS, self.keys)
        purged_before = gramme.purged_copies()
        before = self.begin()
        # Deletes that arrive together could share the work of a purge, so these are spread over the run.
        report = self.send("--mix", "del", "--distribution", "shuffled", "--operations", count,
                           "--rate", max(1, round(count / self.options.seconds)))
        purged = self.await_purge(gramme, purged_before, count)
        used = self.used_since(before)
        self.tables.row({"scattered DELs": count, "read KiB each": used.read / KIB / count,
                         "CPU us each": used.cpu_us / count, "purged": purged, "seconds": used.seconds,
                         "problems": problems_of(report)})
        self.write_each(count)

    def restart(self, gramme: Gramme) -> None:
        self.send(*WORKLOADS["A-uniform"], "--seconds", 1)  # leaves writes in the WAL
        victim = gramme.servers.pop()
        victim.kill()
        victim.wait()
        # The allocated size leaves out the holes of a sparse file, and the length leaves out preallocated space.
        files = [path.stat() for path in gramme.node_folder(SERVERS - 1).rglob("*") if path.is_file()]
        data_bytes = sum(min(file.st_size, file.st_blocks * 512) for file in files)
        before = self.begin()
        gramme.start_server()
        gramme.await_healthy()
        healthy_s = time.monotonic() - before.seconds
        self.await_quiet()
        used, read = self.used_since(before), usage_of(gramme.pids()[-1:]).read
        self.tables.row({"healthy after kill -9, s": healthy_s, "quiet after, s": used.seconds,
                         "CPU s": used.cpu_us / 1e6, "node's data MiB": data_bytes / MIB, "node read MiB": read / MIB,
                         "x its data": read / data_bytes, "others read MiB": (used.read - read) / MIB,
                         "peak MiB": self.peak_mib()})

    def expiry(self, gramme: Gramme) -> None:
        count = min(EXPIRING_KEYS, self.keys)
        rate = self.write_each(max(1, count // 20))["operations_per_second"]
        self.await_quiet()
        expires_at = time.time() + 2 * count / rate + 30
        purged_before = gramme.purged_copies()
        before = self.begin()
        report = self.write_each(count, "--keys", count, "--first-key", self.keys,
                                 "--expire-at-ms", round(expires_at * 1000))
        self.await_quiet()
        writing = self.used_since(before)
        overlap = "keys expired during the writes" if time.time() > expires_at else ""
        time.sleep(max(0, expires_at - time.time()))
        before = self.begin()
        grace = self.watch(EXPIRY_GRACE_S)
        purged = self.await_purge(gramme, purged_before, count)
        processes.await_true(gramme.has_nothing_due, PATIENCE_S, "the scan that follows a purge has ended")
        self.await_quiet()
        used = self.used_since(before)
        self.tables.row({"keys that expire together": count, "writing, CPU s": writing.cpu_us / 1e6,
                         "expiring, CPU s": used.cpu_us / 1e6, "x writing": used.cpu_us / max(1, writing.cpu_us),
                         "of it before the purge, CPU s": grace.cpu_us / 1e6, "read B each": round(used.read / count),
                         "purged": purged, "seconds": used.seconds, "peak MiB": self.peak_mib(),
                         "problems": problems_of(report) or overlap})

    def measure_move(self, name: str, move: Callable[[], bool]) -> None:
        """`move` fills the last server, and returns whether it has finished."""
        workload = [*WORKLOADS["A-zipfian"], "--rate", self.options.rate]
        before = self.begin()
        quiet = self.send(*workload, "--seconds", self.options.seconds)
        client_cores = self.used_since(before).cores()
        self.latency_row(f"A-zipfian, before the {name}", quiet)
        others = self.system.pids()[:-1]
        self.begin()
        before = usage_of(others)
        with self.background_load(*workload, "--seconds", self.options.join_seconds + PATIENCE_S) as process:
            has_ended = move()
            process.send_signal(signal.SIGUSR1)
            moving = self.report_of(process)
        used = self.used_since(before)
        time.sleep(RECLAIM_DELAY_S)
        self.await_quiet()
        self.latency_row(f"A-zipfian, during the {name}", moving)
        self.tables.row({f"{name}, s": used.seconds,
                         "p99, x before": moving["latency_us"]["p99"] / quiet["latency_us"]["p99"],
                         "CPU s": used.cpu_us / 1e6, "of it for clients": client_cores * used.seconds,
                         "CPU s afterwards": (self.used_since(before).cpu_us - used.cpu_us) / 1e6,
                         "new node wrote MiB": usage_of(self.system.pids()[-1:]).disk_written / MIB,
                         "read MiB": used.read / MIB, "peak MiB": self.peak_mib(),
                         "problems": "" if has_ended else "stopped before its end"})

    def wipe(self, gramme: Gramme) -> None:
        def is_in_sync() -> bool:
            time.sleep(0.5)
            return info(port, "everything").get("gramme_uninformed_partitions") == "0"

        def refill() -> bool:
            victim = gramme.servers.pop()
            victim.kill()
            victim.wait()
            data = next(gramme.node_folder(SERVERS - 1).rglob("db")).parent
            shutil.rmtree(data)
            data.mkdir()
            gramme.settings = [*gramme.settings, "empty-folder recover"]
            gramme.start_server()
            processes.await_true(is_in_sync, self.options.join_seconds, "the wiped node is in sync")
            return True

        port = gramme.ports.pop()  # clients stay away from this node
        self.measure_move("refill", refill)
        gramme.ports.append(port)
        gramme.await_healthy()

    def join(self, gramme: Gramme, name: str) -> None:
        def commit() -> bool:
            gramme.run("cluster", "commit", digest, gramme.address(0))
            return gramme.await_join(self.options.join_seconds)

        self.loaded_marker.unlink(missing_ok=True)  # a later run cannot use a larger cluster
        digest = gramme.stage_join()
        self.measure_move(name, commit)

    def join_trees(self, gramme: Gramme) -> None:
        self.send("--mix", "hset", "--elements", COLLECTION_ELEMENTS, "--in-order", "--pipeline", 16,
                  "--operations", self.keys)
        ports = [port + DYNAMODB_PORT_OFFSET for port in gramme.ports]
        admin = Connection(ports[0])
        admin.call("CreateTable", TableName="moved", BillingMode="PAY_PER_REQUEST",
                   KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                   AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}])
        processes.await_true(lambda: admin.call("DescribeTable", TableName="moved")["Table"]["TableStatus"] == "ACTIVE",
                             PATIENCE_S, "the table is active")
        batches = ([{"PutRequest": {"Item": {"id": {"N": str(number)}, "v": {"S": os.urandom(VALUE_BYTES).hex()}}}}
                    for number in range(first, first + ITEMS_PER_BATCH)]
                   for first in range(0, self.keys // 10, ITEMS_PER_BATCH))
        run_load(ports, 8, (("BatchWriteItem", {"RequestItems": {"moved": batch}}) for batch in batches))
        self.await_quiet()
        self.join(gramme, "join with trees")

    def measure(self, sections: set[str]) -> None:
        steps: dict[str, Callable[[], None]] = {"cpu": self.cpu, "mget": self.mget, "latency": self.latency,
                                                "idle": self.idle}
        if isinstance(self.system, Gramme):
            gramme = self.system
            steps |= {"del": lambda: self.delete(gramme), "restart": lambda: self.restart(gramme),
                      "expiry": lambda: self.expiry(gramme), "wipe": lambda: self.wipe(gramme),
                      "join": lambda: self.join(gramme, "join"), "join-trees": lambda: self.join_trees(gramme)}
        if sections & {"cpu", "mget", "latency", "wipe", *JOINS}:
            self.warm_up()
        for name, step in steps.items():
            if name in sections:
                self.await_quiet()
                self.prepare_page_cache()
                step()


def measure_system(options: argparse.Namespace, name: str, keys: int, folder: Path, results: CpuResults) -> None:
    system = (Gramme(folder, options.base_port, options.build, options.setting) if name == "gramme" else
              Redis(folder, options.base_port + 10) if name == "redis" else Kvrocks(folder, options.base_port + 20))
    must_load = "load" in options.sections or not (folder / "loaded").exists()
    if must_load and folder.exists():
        shutil.rmtree(folder)
    limits = [0] if name == "redis" else options.memory
    for number, memory_mb in enumerate(limits, 1):
        try:
            system.start(memory_mb)
            run = Run(options, system, keys, results)
            if must_load and number == 1:
                run.load()
            run.measure({section for section in options.sections if number == len(limits) or section not in JOINS})
        finally:
            system.stop()


def print_summary(results: CpuResults) -> None:
    tables = Tables("CPU microseconds per operation, over all servers")
    workloads = dict.fromkeys(workload for costs in results.values() for workload in costs)
    for run, costs in results.items():
        tables.row({"system": describe(*run), **{workload: costs.get(workload, "") for workload in workloads}})


def names_from(choices: Iterable[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if not set(text.split(",")) <= set(choices):
            raise argparse.ArgumentTypeError(f"choose from {','.join(choices)}")
        return [name for name in choices if name in text.split(",")]
    return parse


def numbers_in(units: dict[str, int]) -> Callable[[str], list[int]]:
    def parse(word: str) -> int:
        found = re.fullmatch(rf"([1-9]\d*)({'|'.join(units)})", word.lower())
        if not found:
            raise argparse.ArgumentTypeError(f"'{word}' is not a size such as 2{list(units)[-1]}")
        return int(found[1]) * units[found[2]]
    return lambda text: list(map(parse, text.split(",")))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("--build", type=Path, default=os.path.relpath(ROOT / "build/bench"), help="folder of gramme and gramme-load")
    add("--sizes", type=numbers_in({"": 1, "k": 10**3, "m": 10**6}), default="100k,1m,10m", help="numbers of keys")
    add("--systems", type=names_from(SYSTEMS), help="kvrocks is a default only if it is on the PATH",
        default=",".join(name for name in SYSTEMS if name != "kvrocks" or shutil.which(name)))
    add("--memory", type=numbers_in({"mb": 1, "gb": 1024}), default="4gb,256mb",
        help="memory limits for each server; the keys are loaded with the first")
    add("--sections", type=names_from(SECTIONS), default=",".join(SECTIONS), help="what to measure")
    add("--workloads", type=names_from(WORKLOADS), default=",".join(WORKLOADS), help="for cpu and latency")
    add("--seconds", type=float, default=10, help="length of each measurement")
    add("--warm-up", type=float, default=20, help="most seconds of reads that fill the caches after a start")
    add("--page-cache", choices=["warm", "cold"], default="warm",
        help="whether each measurement starts with the tables in the kernel's page cache")
    add("--patience", type=float, default=120, help="most seconds to wait for quiet servers or a stalled purge")
    add("--join-seconds", type=float, default=7200, help="most seconds to follow a join")
    add("--rate", type=int, default=3000, help="operations a second for latency and join")
    add("--setting", action="append", default=[], metavar="LINE", help="a line for gramme.conf; may be repeated")
    add("--data", type=Path, help="keep the data in this folder; a run without the section 'load' reuses it")
    add("--base-port", type=int, default=17600, help="the first port")
    options = parser.parse_args()
    if options.seconds <= 0 or options.rate <= 0:
        parser.error("--seconds and --rate must be positive")
    options.build = options.build.resolve()
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results: CpuResults = {}
    (ROOT / "build").mkdir(exist_ok=True)
    try:
        for keys in options.sizes:
            for name in options.systems:
                with tempfile.TemporaryDirectory(prefix="bench-large-", dir=ROOT / "build") as scratch:
                    folder = Path(options.data or scratch).resolve() / f"{name}-{keys}"
                    measure_system(options, name, keys, folder, results)
    except (RuntimeError, OSError) as error:
        sys.exit(f"bench/large: {error}")
    except KeyboardInterrupt:
        sys.exit("bench/large: interrupted")
    finally:
        if results:
            print_summary(results)
