"""Counts what one operation costs in all servers together. A busy machine changes these counts much less than times.

The servers run under callgrind, and so about fifty times slower. Their batches are therefore as large as the clients
allow, and their timers count for more than at full speed. Each reading of a clock counts as a system call."""

import argparse
import contextlib
import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, NamedTuple

import page_tables
import processes as untyped_processes
import systems as untyped_systems

processes: Any = untyped_processes
systems: Any = untyped_systems

KEYS = 10000
SETTLING_OPERATIONS = 2000


class Load(NamedTuple):
    mix: str
    operations: int
    filled_by: str = ""  # the mix that creates its keys
    options: str = ""


LOADS = {
    "GET": Load("get", 6000, "set"),
    "GET, pipelined": Load("get", 20000, "set", "--pipeline 16"),
    "HGET": Load("hget", 6000, "hset"),
    "SET": Load("set", 3000, "set"),
    "SET, pipelined": Load("set", 6000, "set", "--pipeline 16"),
    "INCR": Load("incr", 3000, "incr"),
    "HSET": Load("hset", 2000, "hset"),
    "HSET, pipelined": Load("hset", 4000, "hset", "--pipeline 16"),
    "ZADD": Load("zadd", 2000, "zadd", "--elements 100"),
    "List": Load("list", 2000),
    "Script": Load("limit", 2000),
    "MULTI of 2 keys": Load("transfer", 1500),
    "MSET of 10 keys": Load("mset", 600, "set", "--elements 10"),
}


def run_load(options: argparse.Namespace, system: Any, mix: str, operations: int, more: str) -> int:
    ports = system.ports if options.all_addresses else system.ports[:1]
    targets = ",".join(f"{systems.LOOPBACK}:{port}" for port in ports)
    command = [f"{options.build}/gramme-load", "--json", "--target", targets, "--wait", str(system.wait), "--keys",
               str(KEYS), "--timeout-ms", "60000", "--mix", mix, "--operations", str(operations), *more.split()]
    report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=600).stdout)
    if report["failed"] > 0:
        raise RuntimeError(f"{system.name} failed requests of '{mix}': {report['failures']}")
    return int(report["operations"])


def start_under_callgrind(system: Any, folder: str) -> None:
    """`gramme dev` cannot start its nodes under valgrind, so it only creates the cluster."""
    wrapper = ["env", "GRAMME_DEADLINE_MS=20000", "valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no",
               "--collect-systime=yes", "--fair-sched=yes", f"--callgrind-out-file={folder}/%p.out"]
    is_gramme = isinstance(system, systems.Gramme)
    system.wrapper = [] if is_gramme else wrapper
    system.start(f"{folder}/servers")
    system.await_ready()
    if is_gramme:
        system.stop()
        system.wrapper = wrapper
        system.run_servers()
        system.await_ready()


def tell_callgrind(pids: list[int], *words: str) -> None:
    for pid in pids:
        subprocess.run(["vgdb", f"--pid={pid}", *words], capture_output=True, check=True, timeout=60)


def counters(system: Any, pids: list[int]) -> dict[str, int]:
    texts = [systems.ask(port, "INFO", "everything", timeout_s=30) for port in system.ports]

    def total(field: str) -> int:
        return sum(int(figure) for text in texts for figure in re.findall(rf"\n{field}:(\d+)".encode(), text))

    sent = processes.tcp_bytes_sent(pids)
    replied = total("total_net_output_bytes") - total("total_net_repl_output_bytes")
    written = sum(processes.proc_field(pid, "io", "wchar") for pid in pids)
    return {"Records": total("gramme_storage_batched_writes"), "Bytes sent": sent,
            "Bytes to disk": written - sent - replied}


def totals_of(profile: Path) -> dict[str, int]:
    text = profile.read_text(errors="replace")
    events, totals = (re.findall(rf"^{name}: (.*)$", text, re.MULTILINE)[0].split() for name in ("events", "totals"))
    return dict(zip(events, map(int, totals)))


def count(options: argparse.Namespace, system: Any, load: Load, profiles: Path) -> dict[str, str]:
    pids = system.pids()
    if load.filled_by:
        elements = re.sub(r"--pipeline \d+", "", load.options)
        run_load(options, system, load.filled_by, KEYS, f"{elements} --in-order --pipeline 32")
    run_load(options, system, load.mix, SETTLING_OPERATIONS, f"{load.options} --seed 2")
    before = counters(system, pids)
    tell_callgrind(pids, "instrumentation", "on")
    operations = run_load(options, system, load.mix, load.operations, load.options)
    tell_callgrind(pids, "dump")
    tell_callgrind(pids, "instrumentation", "off")
    after = counters(system, pids)
    dumps = sorted(profiles.glob("*.out.*"))
    totals = [totals_of(dump) for dump in dumps]
    for place, dump in enumerate(dumps):
        if options.profiles:
            shutil.copy(dump, Path(options.profiles, f"{load.mix}{load.options.replace(' ', '')}.{place}"))
        dump.unlink()
    counts = {"Instructions": sum(total["Ir"] for total in totals),
              "System calls": sum(total.get("sysCount", 0) for total in totals),
              **{name: after[name] - before[name] for name in after}}
    return {name: page_tables.number(total / operations) for name, total in counts.items()}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=str(page_tables.ROOT / "build" / "release"), help="the build's folder")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--redis", action="store_true", help="count Redis instead, with as many servers as nodes")
    parser.add_argument("--all-addresses", action="store_true", help="spread the clients over all nodes")
    parser.add_argument("--only", default="", metavar="REGEX", help=f"choose among: {'; '.join(LOADS)}")
    parser.add_argument("--profiles", metavar="FOLDER", help="keep the profiles there, for callgrind_annotate")
    parser.add_argument("--base-port", type=int, default=7600)
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    loads = {name: load for name, load in LOADS.items() if re.search(options.only, name)}
    if not loads:
        raise SystemExit(f"no load matches '{options.only}'; --help lists them")
    system = (systems.Redis("Redis", "", options.base_port, options.nodes - 1, "always") if options.redis
              else systems.Gramme("Gramme", "", options.base_port, options.build, options.nodes, None))
    if system.missing():
        raise SystemExit(system.missing())
    if options.profiles:
        Path(options.profiles).mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        stack.callback(system.stop)
        start_under_callgrind(system, folder)
        rows = {name: count(options, system, load, Path(folder)) for name, load in loads.items()}
    print(page_tables.markdown(page_tables.table("One operation", rows)), end="")
    return 0
