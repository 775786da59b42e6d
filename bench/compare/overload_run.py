"""Measures three nodes under overload, quiet clients beside heavy ones, and a cluster with one slow node.

bench/README.md describes the loads. The run takes about 20 minutes, and nothing else should use the machine meanwhile.
"""

import argparse
import collections
import contextlib
import os
import resource
import signal
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import measure as untyped_measure
import overload_chart
import overload_loads as loads
import processes as untyped_processes
import systems as untyped_systems
from overload_loads import Clients, Load, Outcome, Phase
from page_tables import PAGE, ROOT, Table, markdown, number, replace_section, table

measure: Any = untyped_measure
processes: Any = untyped_processes
systems: Any = untyped_systems

BASE_PORT = 17700
CHART = PAGE.with_name("overload.svg")
DEFAULT_SECONDS = 100
P999_REQUESTS_MIN = 9500  # about ten requests are then slower than the p99.9
QUIET_RATE = 100
SLOWDOWN = 10
OFFERED = {"0.5×": 0.5, "1×": 1, "2×": 2, "4×": 4, "0.5× again": 0.5}
PEAKS = {"`Query`": loads.QUERY, "Linearizable `MSET`": loads.MSET}
# A load, and its number of connections.
NEIGHBOURS = {"Nothing": (Load(), 0), "20 bulk loads": (loads.BULK_LOAD, 20), "50 `MGET`s": (loads.MGET, 50),
              "30 `HGETALL`s": (loads.HGETALL, 30), "160 `Scan`s": (loads.SCAN, 160)}
PROBE = struct.Struct("QQ")  # as in loop-probe.c

Row = dict[str, str]


class Settings(NamedTuple):
    build: Path
    seconds: float = DEFAULT_SECONDS
    shards: int = 1
    port: int = BASE_PORT


@contextlib.contextmanager
def started(settings: Settings, is_redis: bool = False) -> Iterator[Any]:
    """Each row gets new servers, so that it does not pay for the backlog or the compactions of the row before."""
    system = (systems.Redis("redis", "", settings.port) if is_redis else
              systems.Gramme("gramme", "", settings.port, settings.build, 3, None, ["--shards", str(settings.shards)]))
    library = settings.build.resolve() / "loop-probe.so"
    if system.missing() or not library.exists():
        raise RuntimeError(system.missing() or f"{library} is not built")
    with tempfile.TemporaryDirectory(prefix="gramme-overload-") as folder:
        system.wrapper = ["env", f"LD_PRELOAD={library}", f"LOOP_PROBE={folder}"]
        try:
            system.start(os.path.join(folder, system.name))
            system.await_ready()
            yield system
        finally:
            system.stop()


def probes(system: Any) -> dict[int, Path]:
    return {pid: Path(system.folder).with_name(str(pid)) for pid, _ in processes.tree(system.pids()[0])}


def reset_probes(system: Any, last_node_slowdown: int = 1) -> None:
    for pid, path in probes(system).items():
        is_last = b"/node3/" in b" ".join(processes.words(pid))
        with path.open("r+b") as file:
            file.write(PROBE.pack(0, last_node_slowdown - 1 if is_last else 0))


def longest_turn_ms(system: Any) -> str:
    return number(max(PROBE.unpack(path.read_bytes())[0] for path in probes(system).values()) / 1000)


def percentiles(outcome: Outcome) -> Row:
    return {"p99, ms": number(outcome.p99_ms) if outcome.served else "–",
            "p99.9, ms": number(outcome.p999_ms) if outcome.served >= P999_REQUESTS_MIN else "–"}


def measure_peak(settings: Settings, load: Load) -> tuple[Row, Row]:
    """By default each load has five seconds to settle, and is then measured for ten."""
    def phases(rate: int) -> list[Phase]:
        return [Phase(rate, settings.seconds / 20), Phase(rate, settings.seconds / 10)]

    def goodputs(outcomes: list[Outcome]) -> list[float]:
        return [outcome.served / phases(0)[1].seconds for outcome in outcomes[1::2]]

    drain = Phase(1, 0)
    with started(settings) as system:
        load.prepare(system)
        capacity, = goodputs(loads.run(settings.build, system, load, Clients(96), [*phases(0), drain]))
        if capacity == 0:
            raise RuntimeError("no request was served while the capacity was measured; try more --seconds")
        reset_probes(system)
        sweep = [phase for share in OFFERED.values() for phase in phases(max(round(share * capacity), 1))]
        outcomes = loads.run(settings.build, system, load, Clients(3000, 1000, 3), [*sweep, drain])
        errors = sum((collections.Counter(outcome.errors) for outcome in outcomes), collections.Counter[str]())
        counts = {"Refused": errors.pop("BUSY", 0) + errors.pop("ThrottlingException", 0),
                  "Timed out": errors.pop("TIMEOUT", 0), "Unsent": errors.pop("UNSENT", 0),
                  "Other errors": errors.total(), "Errors after the peak": sum(outcomes[-2].errors.values())}
        shares = {name: f"{rate / capacity:.2f}" for name, rate in zip(OFFERED, goodputs(outcomes))}
        return ({"Capacity, per second": number(capacity), **shares},
                {name: f"{count:,}" for name, count in counts.items()} | {"Longest turn, ms": longest_turn_ms(system)})


def peak_tables(settings: Settings) -> dict[str, Table]:
    goodputs, errors = zip(*(measure_peak(settings, load) for load in PEAKS.values()))
    return {"overload": table("Goodput", dict(zip(PEAKS, goodputs))),
            "overload-errors": table("Attempts", dict(zip(PEAKS, errors)))}


def measure_neighbour(settings: Settings, is_redis: bool, load: Load, connections: int) -> Row:
    with ThreadPoolExecutor(3) as threads, started(settings, is_redis) as system:
        def send(what: Load, clients: int, rate: int) -> Outcome:
            return loads.run(settings.build, system, what, Clients(clients), [Phase(rate, settings.seconds)])[0]

        load.prepare(system)
        loads.push_jobs(system, int(QUIET_RATE * settings.seconds) + 1)
        jobs = loads.count_jobs(system)
        reset_probes(system)
        began = time.monotonic()
        quiet = [threads.submit(send, each, 1000, QUIET_RATE) for each in (loads.INCR, loads.LPOP)]
        heavy_rate = send(load, connections, 0).served / (time.monotonic() - began) if connections else None
        increments, pops = (each.result() for each in quiet)
        turn_ms = longest_turn_ms(system)
        time.sleep(2 if pops.failed else 0)  # a pop in doubt may still take effect
        return {**percentiles(increments), "Errors": f"{increments.failed + pops.failed:,}",
                "Lost jobs": f"{jobs - pops.served - loads.count_jobs(system):,}", "Longest turn, ms": turn_ms,
                "Heavy requests a second": "–" if heavy_rate is None else number(heavy_rate)}


def neighbour_tables(settings: Settings) -> dict[str, Table]:
    rows = {}
    for name, (load, connections) in NEIGHBOURS.items():
        rows[name] = measure_neighbour(settings, False, load, connections)
        if load.commands:
            rows[f"{name}, on one Redis"] = measure_neighbour(settings, True, load, connections)
    return {"neighbours": table("Beside", rows)}


def slow_node_tables(settings: Settings) -> dict[str, Table]:
    plan = measure.Plan(settings.build, 100_000, 0, phase_s=0, rate_s=0, idle_s=0)
    seconds = settings.seconds / 10
    with started(settings) as system:
        def increment(*options: object) -> Any:
            return measure.run_load(plan, system, "--mix", "incr", "--connections", 20, "--seconds", seconds,
                                    "--timeout-ms", 60_000, *options, ports=system.ports[:2])

        def settled() -> Outcome:
            _, result = (increment("--pipeline", 1000, "--rate", rate) for _ in range(2))
            return Outcome(result["operations"], result["failed"], result["latency_us"]["p99"] / 1000,
                           result["latency_us"]["p99.9"] / 1000, result["failures"])

        rate = max(round(increment("--pipeline", 10)["operations_per_second"] / 2), 1)
        outcomes = {"Healthy": settled()}
        reset_probes(system, SLOWDOWN)
        outcomes[f"{SLOWDOWN} times slower"] = settled()
        system.kill_one()
        stopped = outcomes["Stopped"] = settled()
    return {"slow-node": table("The third node", {
        name: {**percentiles(outcome), "Errors": f"{outcome.failed:,}",
               "p99 against stopped": f"{outcome.p99_ms / stopped.p99_ms:.1f}×"}
        for name, outcome in outcomes.items()})}


PARTS = {"peaks": peak_tables, "neighbours": neighbour_tables, "slow-node": slow_node_tables}


def tables(settings: Settings, parts: list[str] | None = None) -> Iterator[tuple[str, Table]]:
    _, open_files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files_max, open_files_max))
    for part in parts or PARTS:
        yield from PARTS[part](settings).items()


def rewrite_chart(goodputs: Table) -> None:
    CHART.write_text(overload_chart.draw(goodputs), "utf-8")
    replace_section(PAGE, "overload-chart", f"![Goodput against offered load]({CHART.name})\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "bench",
                        help="the folder with gramme, gramme-load, pool-load and loop-probe.so")
    parser.add_argument("--only", action="append", choices=PARTS)
    parser.add_argument("--seconds", type=float, default=DEFAULT_SECONDS,
                        help="beside each neighbour; the other phases take a tenth of it (default: %(default)s)")
    parser.add_argument("--shards", type=int, default=1, help="of each node")
    parser.add_argument("--port", type=int, default=BASE_PORT, help="of the first node")
    parser.add_argument("--chart", type=Path, metavar="FILE", help="draw the goodputs into this SVG file")
    parser.add_argument("--rewrite", action="store_true", help="replace the tables and the chart in docs/")
    options = parser.parse_args()
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, lambda *_: sys.exit(1))
    try:
        for name, rows in tables(Settings(options.build, options.seconds, options.shards, options.port), options.only):
            print(markdown(rows), flush=True)
            if options.rewrite:
                replace_section(PAGE, name, markdown(rows))
            if name == "overload" and options.rewrite:
                rewrite_chart(rows)
            if name == "overload" and options.chart:
                options.chart.write_text(overload_chart.draw(rows), "utf-8")
    except (OSError, RuntimeError, subprocess.SubprocessError) as error:
        print(f"overload: {error}", file=sys.stderr)
        return 1
    return 0
