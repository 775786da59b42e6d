"""Compares the CPU time of commands with other builds and with Redis, closely enough to show a few percent.

A machine's speed drifts within seconds. The systems therefore take many short turns, and each ratio is the median of
the ratios within one round."""

import argparse
import contextlib
import json
import random
import re
import statistics
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import page_tables
import processes as untyped_processes
import systems as untyped_systems
from systems import System

processes: Any = untyped_processes
systems: Any = untyped_systems

LOADS = {
    "GET": "--mix get",
    "SET": "--mix set",
    "GET, pipelined": "--mix get --pipeline 16",
    "SET, pipelined": "--mix set --pipeline 16",
    "SET of 10 hot keys, pipelined": "--mix set --pipeline 16 --keys 10",
    "INCR": "--mix incr",
    "INCR, one client": "--mix incr --connections 1",
    "HSET": "--mix hset",
    "HSET, one client": "--mix hset --connections 1",
    "HGET": "--mix hget",
    "ZADD": "--mix zadd --elements 1000",
    "LPUSH or RPOP": "--mix list",
    "Script on one key": "--mix limit",
    "MULTI of 2 keys": "--mix transfer",
    "MSET of 10 keys": "--mix mset --elements 10",
    "100 SETs in MULTI": "--mix multi-set --elements 100 --keys 1000000",
    "Transfer in a script": "--mix transfer-script",
}


def cpu_ns(system: Any) -> int:
    pids = [pid for root in system.pids() for pid, _ in processes.tree(root)]
    files = [file for pid in pids for file in Path(f"/proc/{pid}").glob("task/*/schedstat")]
    return sum(int(file.read_text().split()[0]) for file in files)


def load_command(options: argparse.Namespace, system: Any) -> list[str]:
    ports = system.ports[:1] if options.one_address else system.ports
    return [f"{options.build}/gramme-load", "--target", ",".join(f"{systems.LOOPBACK}:{port}" for port in ports)]


def cost_us(options: argparse.Namespace, system: System, load: str, seed: int) -> float:
    command = [*load_command(options, system), "--json", "--wait", str(system.wait), "--seed", str(seed), "--seconds",
               str(options.seconds), *load.split()]
    before_ns = cpu_ns(system)
    report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=120).stdout)
    if report["failed"] > 0:
        raise RuntimeError(f"{system.name} failed requests of '{load}': {report['failures']}")
    return (cpu_ns(system) - before_ns) / 1000 / int(report["operations"])


def run_round(options: argparse.Namespace, compared: list[System], load: str, seed: int) -> list[float]:
    """The order changes, because a system's background work runs into the next one's turn."""
    order = random.Random(seed).sample(compared, len(compared))
    costs = {system: cost_us(options, system, load, seed) for system in order}
    return [costs[system] for system in compared]


def compare(options: argparse.Namespace, compared: list[System], load: str) -> dict[str, str]:
    """The first round only warms the systems up."""
    rounds = [run_round(options, compared, load, seed) for seed in range(options.rounds + 1)][1:]
    cells = {"CPU, µs": page_tables.number(statistics.median(costs[0] for costs in rounds))}
    for place, peer in enumerate(compared[1:], 1):
        cells[f"÷ {peer.name}"] = f"{statistics.median(costs[0] / costs[place] for costs in rounds):.2f}"
    return cells


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=str(page_tables.ROOT / "build" / "bench"), help="this build's folder")
    parser.add_argument("--against", action="append", default=[], metavar="FOLDER", help="another build's folder")
    parser.add_argument("--redis", action="store_true", help="compare with Redis and two replicas too")
    parser.add_argument("--one-address", action="store_true", help="connect all clients to the first node")
    parser.add_argument("--only", default="", metavar="REGEX", help=f"choose among: {'; '.join(LOADS)}")
    parser.add_argument("--consistency", default="eventual", choices=["eventual", "linearizable"])
    parser.add_argument("--rounds", type=int, default=21)
    parser.add_argument("--seconds", type=float, default=0.25, help="of one system's turn")
    parser.add_argument("--base-port", type=int, default=7600)
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    loads = {name: load for name, load in LOADS.items() if re.search(options.only, name)}
    if not loads:
        raise SystemExit(f"no load matches '{options.only}'; --help lists them")
    arguments = ["--shards", "1", "--consistency", options.consistency]
    compared = [systems.Gramme(build, "", options.base_port + 10 * place, build, 3, None, arguments)
                for place, build in enumerate([options.build, *options.against], 1)]
    if options.redis:
        compared.append(systems.Redis("Redis", "", options.base_port, 2, "always"))
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        for place, system in enumerate(compared):
            if system.missing():
                raise SystemExit(system.missing())
            stack.callback(system.stop)
            system.start(f"{folder}/{place}")
        for system in compared:
            system.await_ready()
            for mix in ("set", "hset"):
                subprocess.run([*load_command(options, system), "--mix", mix, "--in-order", "--pipeline", "16",
                                "--operations", "100000"], stdout=subprocess.DEVNULL, check=True, timeout=120)
        rows = {name: compare(options, compared, load) for name, load in loads.items()}
    print(page_tables.markdown(page_tables.table("Command", rows)), end="")
    return 0
