"""Loads three nodes, then overwrites, deletes and expires their data, with one node down for a third of the time.

A reference run comes first. It has a tenth of the data and lasts a tenth as long, so its clients write at the same rate
and replace the same share of the data. The nodes' folders are in TMPDIR.
"""

import argparse
import collections
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import FIRST_EXCEPTION, Future, ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any, NamedTuple

import ageing_load
import large_systems
import page_tables
import processes as untyped_processes

processes: Any = untyped_processes

GB = 1e9
DEFAULT_GB = 10
DEFAULT_MINUTES = 30
MEMORY_LIMIT_MB = 1024
DISK_PER_LIVE_BYTE = 2  # what the default size allows each node
BASE_PORT = 17700
PERIODS = 12
SAMPLES_PER_PERIOD = 15
OUTAGE = range(3, 7)  # periods; the longer part of the run follows, to show whether the space comes back
ABSENT_NODE = 2
PROGRESS_S = 30


class Sample(NamedTuple):
    """The disk, memory and files are those of the node with the most. The other figures are totals so far."""

    live_bytes: int
    disk_bytes: int
    resident_bytes: int
    open_files: int
    cpu_us: float
    written_bytes: int
    client_bytes: int  # the names and values written since the load
    operations: int
    errors: collections.Counter[str]


class Result(NamedTuple):
    size_gb: float
    minutes: float
    load_s: float
    samples: list[Sample]  # the first is from the end of the load
    share_done: float  # of the planned writes, by the client that is furthest behind
    is_healthy: bool

    def period(self, number: int) -> list[Sample]:
        return self.samples[number * SAMPLES_PER_PERIOD:(number + 1) * SAMPLES_PER_PERIOD + 1]


def show_progress(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, file=sys.stderr, flush=True)


def show_figures(title: str, figures: dict[str, str]) -> None:
    show_progress(f"{title}: " + "; ".join(f"{name} {value}" for name, value in figures.items()))


def folder_bytes(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # a compaction has deleted the file
                total += 512 * os.stat(os.path.join(parent, name)).st_blocks
    return total


def have_ended(tasks: list[Future[None]], timeout_s: float) -> bool:
    """Raises the exception of a task that has failed."""
    ended, running = wait(tasks, max(timeout_s, 0), FIRST_EXCEPTION)
    for task in ended:
        task.result()
    return not running


class Run:
    def __init__(self, cluster: large_systems.Gramme, clients: list[ageing_load.Client],
                 threads: ThreadPoolExecutor) -> None:
        self.cluster = cluster
        self.clients = clients
        self.threads = threads
        # These are by process id, so that the totals still include a process that was killed.
        self.cpu_us: dict[int, float] = {}
        self.written_bytes: dict[int, int] = {}

    def sample(self) -> Sample:
        pids = self.cluster.pids()
        for pid in pids:
            self.cpu_us[pid] = processes.CpuTime([pid]).all_us
            self.written_bytes[pid] = processes.proc_field(pid, "io", "write_bytes")
        return Sample(live_bytes=sum(client.live_bytes() for client in self.clients),
                      disk_bytes=max(folder_bytes(self.cluster.node_folder(number)) for number in range(len(pids))),
                      resident_bytes=max(1024 * processes.proc_field(pid, "status", "VmRSS") for pid in pids),
                      open_files=max(len(os.listdir(f"/proc/{pid}/fd")) for pid in pids),
                      cpu_us=sum(self.cpu_us.values()), written_bytes=sum(self.written_bytes.values()),
                      client_bytes=sum(client.written_bytes() for client in self.clients),
                      operations=sum(client.operations for client in self.clients),
                      errors=sum((client.errors for client in self.clients), collections.Counter[str]()))

    def load(self, expiring: bool) -> None:
        clients = [client for client in self.clients if isinstance(client, ageing_load.Sessions) == expiring]
        tasks = [self.threads.submit(client.load) for client in clients]
        while not have_ended(tasks, PROGRESS_S):
            shares = {type(client).__name__: client.operations / client.count for client in clients}
            show_progress("loaded " + ", ".join(f"{kind} {share:.0%}" for kind, share in shares.items()))

    def age(self, seconds: float) -> Iterator[Sample]:
        samples = [self.sample()]
        yield samples[0]
        tasks = [self.threads.submit(client.age) for client in self.clients]
        due = time.monotonic()
        for period in range(PERIODS):
            if period == OUTAGE.start:
                with self.cluster.servers.pop(ABSENT_NODE) as server:
                    server.kill()
            if period == OUTAGE.stop:
                self.cluster.start_server()
            samples = samples[-1:]
            for _ in range(SAMPLES_PER_PERIOD):
                due += seconds / PERIODS / SAMPLES_PER_PERIOD
                have_ended(tasks, due - time.monotonic())
                samples.append(self.sample())
            show_figures(f"{period + 1} of {PERIODS}", cells(samples))
            yield from samples[1:]


def measure(build: Path, size_gb: float, minutes: float, settings: list[str]) -> Result:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="gramme-ageing-"))
        show_progress(f"measuring {size_gb:.3g} GB for {minutes:.3g} minutes in {folder}")
        cluster = large_systems.Gramme(Path(folder), BASE_PORT, build, settings)
        stack.callback(cluster.stop)
        cluster.start(MEMORY_LIMIT_MB)
        is_over = threading.Event()
        clients = ageing_load.new_clients(cluster.ports[:ABSENT_NODE], size_gb * GB, 60 * minutes, is_over)
        run = Run(cluster, clients, stack.enter_context(ThreadPoolExecutor(len(clients))))
        stack.callback(is_over.set)
        ageing_load.create_table(cluster.ports[0])
        began = time.monotonic()
        run.load(expiring=False)
        run.load(expiring=True)  # last, or the sessions would expire during the load
        load_s = time.monotonic() - began
        samples = list(run.age(60 * minutes))
        is_over.set()
        if samples[-1].written_bytes == 0:
            raise RuntimeError(f"the kernel counts no disk writes in {folder}; set TMPDIR to a folder on a disk")
        share_done = min(client.written_values / client.count / client.turnovers for client in clients)
        is_healthy = cluster.is_healthy()
    return Result(size_gb, minutes, load_s, samples, share_done, is_healthy)


def costs(samples: list[Sample]) -> dict[str, float]:
    first, last = samples[0], samples[-1]
    operations = max(last.operations - first.operations, 1)
    return {"CPU, µs": (last.cpu_us - first.cpu_us) / operations,
            "Written, kB": (last.written_bytes - first.written_bytes) / operations / 1000}


def cells(samples: list[Sample], reference: list[Sample] | None = None) -> dict[str, str]:
    """The first sample belongs to the period before, and only says where the totals began."""
    within = samples[1:]
    others = costs(reference) if reference else {}
    return {"Live, GB": page_tables.number(within[-1].live_bytes / GB),
            "Disk ÷ live": f"{max(each.disk_bytes / each.live_bytes for each in within):.2f}",
            "Memory, MiB": f"{max(each.resident_bytes for each in within) >> 20:,}",
            "Open files": f"{max(each.open_files for each in within):,}",
            "Errors": f"{within[-1].errors.total() - samples[0].errors.total():,}",
            **{name: page_tables.cell(cost, others[name]) if others.get(name) else page_tables.number(cost)
               for name, cost in costs(samples).items()}}


def summary(result: Result, reference: Result | None) -> dict[str, str]:
    def listed(errors: collections.Counter[str]) -> str:
        return ", ".join(f"{count:,} `{code}`" for code, count in errors.most_common()) or "0"

    first, last = result.samples[0], result.samples[-1]
    node_bytes = (last.written_bytes - first.written_bytes) / large_systems.SERVERS
    return {"Loading, s": f"{result.load_s:,.0f}", "Errors while loading": listed(first.errors),
            "Disk ÷ live after loading": f"{first.disk_bytes / first.live_bytes:.2f}",
            "Operations a second": f"{(last.operations - first.operations) / result.minutes / 60:,.0f}",
            "Share of the planned writes": f"{result.share_done:.0%}",
            **cells(result.samples, reference.samples if reference else None),
            "Errors": listed(last.errors - first.errors),
            "Write amplification": f"{node_bytes / max(last.client_bytes, 1):.1f}",
            "Disk ÷ live at the end": f"{last.disk_bytes / last.live_bytes:.2f}",
            "Healthy at the end": "yes" if result.is_healthy else "no"}


def tables(build: Path, size_gb: float, minutes: float, settings: list[str]) -> dict[str, page_tables.Table]:
    reference = measure(build, size_gb / 10, minutes / 10, settings)
    show_figures("reference run", summary(reference, None))
    result = measure(build, size_gb, minutes, settings)
    periods = {f"{(number + 1) * minutes / PERIODS:.3g}{', node down' if number in OUTAGE else ''}":
               cells(result.period(number), reference.period(number)) for number in range(PERIODS)}
    totals = page_tables.table("Whole run", {f"{reference.size_gb:.3g} GB": summary(reference, None),
                                             f"{size_gb:.3g} GB": summary(result, reference)})
    return {"ageing": page_tables.table("Until minute", periods), "ageing-totals": [list(row) for row in zip(*totals)]}


def default_size_gb() -> float:
    free_gb = shutil.disk_usage(tempfile.gettempdir()).free / GB
    return min(DEFAULT_GB, free_gb / large_systems.SERVERS / DISK_PER_LIVE_BYTE)


def positive(text: str) -> float:
    if not float(text) > 0:
        raise ValueError(text)
    return float(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=page_tables.ROOT / "build" / "bench",
                        help="the folder with the programs")
    parser.add_argument("--gb", type=positive, default=default_size_gb(),
                        help=f"the live data on each node (default: {DEFAULT_GB}, or what the disk allows)")
    parser.add_argument("--minutes", type=positive, default=DEFAULT_MINUTES, help="the time after the load")
    parser.add_argument("--setting", action="append", default=[], help="a line for each node's configuration")
    parser.add_argument("--rewrite", action="store_true", help="replace the tables in docs/performance.md")
    options = parser.parse_args()
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, lambda *_: sys.exit(1))
    try:
        texts = {name: page_tables.markdown(rows)
                 for name, rows in tables(options.build, options.gb, options.minutes, options.setting).items()}
        print(*texts.values(), sep="\n", flush=True)
        for name in texts if options.rewrite else ():
            page_tables.replace_section(page_tables.PAGE, name, texts[name])
    except (OSError, RuntimeError) as error:
        print(f"ageing: {error}", file=sys.stderr)
        return 1
    return 0
