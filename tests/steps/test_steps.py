#!/usr/bin/python3
"""Fails if an operation takes more steps than recorded.json has, or if its clients get less done.

Usage: test_steps.py [--record] [WORKLOAD...]

Three simulated nodes run each workload in virtual time, where computing is free. If only round trips take time, the
latency counts the round trips in series, and likewise for fsyncs. For the throughput, both take a millisecond.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "tidy"))
sys.dont_write_bytecode = True

from report import Report  # noqa: E402
from workloads import TABLES, WORKLOADS  # noqa: E402

SIMULATOR = ROOT / "build/release/gramme-sim"
RECORDED = Path(__file__).with_name("recorded.json")
CHANGE_MAX = 0.1
NOISE = 0.15  # background work, such as a heartbeat, can fall into a measurement
CROWD_OPERATIONS = 192


def measure(workload, round_trip_ms, fsync_ms, clients=1):
    """Returns the milliseconds and the messages for each operation."""
    rounds, nodes = (workload.rounds, workload.node) if clients == 1 else (CROWD_OPERATIONS // clients, "*")
    lines = ["nodes A B C with partitions=256 anti-entropy-ms=600000 cache-bytes=50000000", "replicas {t} P Q R"]
    lines += [f"A: {table} -> [200 *]" for table in TABLES if "DYNAMODB" in workload.requests]
    preparation = [f"load 1 1 P: {request}" for request in workload.preparation]
    # The first load has all leaders elected. The second teaches the nodes each other's latency.
    lines += ["load 20 100 *: GET absent@", f"latency {round_trip_ms}ms {fsync_ms}ms", *preparation,
              f"load 1 {150 if workload.rounds > 4 else 0} {nodes}: {workload.requests}", *preparation, "wait 50ms",
              f"load {clients} {rounds} {nodes}: {workload.requests}", "print $(elapsed-us) $(messages)"]
    with tempfile.NamedTemporaryFile("w", suffix=".scenario") as scenario:
        print("\n".join(lines), file=scenario, flush=True)
        run = subprocess.run([SIMULATOR, "--play", scenario.name], capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr
    elapsed_us, messages = map(int, run.stdout.split()[:2])
    return elapsed_us / 1000 / (clients * rounds), messages / (clients * rounds)


def figures_of(workload):
    round_trips, messages = measure(workload, 1, 0)
    figures = {"round trips": round(round_trips, 1), "fsyncs": round(measure(workload, 0, 1)[0], 1),
               "messages": round(messages, 1)}
    for clients in (1, 8, 64) if workload.scales else ():
        figures[f"per second with {clients}"] = round(1000 / measure(workload, 1, 1, clients)[0])
    return figures


def problems_of(figures, recorded):
    for name, figure in figures.items():
        loss = recorded[name] - figure if name.startswith("per second") else figure - recorded[name]
        if loss > recorded[name] * CHANGE_MAX + NOISE:
            yield f"{name}: {figure} instead of the recorded {recorded[name]}"
        elif -loss > 2 * (recorded[name] * CHANGE_MAX + NOISE):
            yield f"{name}: {figure} instead of {recorded[name]}; keep that gain with --record"


def main():
    records = json.loads(RECORDED.read_text())
    report = Report()
    for name in [argument for argument in sys.argv[1:] if argument != "--record"] or WORKLOADS:
        figures = figures_of(WORKLOADS[name])
        if "--record" in sys.argv:
            records[name] = figures
            RECORDED.write_text(json.dumps(records, indent=2) + "\n")
        summary = ", ".join(f"{figure} {unit}" for unit, figure in figures.items())
        report.check(f"{name}: {summary}", problems_of(figures, records[name]))
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
