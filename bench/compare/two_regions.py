"""Measures what a second region costs local clients, how soon it has a write, and its traffic when idle.

The first region and the load keep to one half of the cores. The second region and the proxy that delays its traffic
keep to the other half, because in production they have machines of their own. The cluster of one region gets the same
half as the first region, and each cluster is paused while the other one is measured.

Virtual cores can share a physical one, so work on the other half slows the first region down, whatever that work is.
While latency is measured, a loop at the lowest priority therefore keeps the other half busy for both clusters.
"""

import argparse
import contextlib
import json
import os
import re
import signal
import socket
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import processes as untyped_processes
import systems as untyped_systems
from consumer_groups import read_reply
from long_scripts import encode

processes: Any = untyped_processes
systems: Any = untyped_systems

NODES = 3
HTTP_OFFSET = 1000
CORES = sorted(os.sched_getaffinity(0))
NEAR, FAR = CORES[:max(len(CORES) // 2, 1)], CORES[len(CORES) // 2:]
MIXES = ("set", "get", "mixed:0.5")
POLL_S = 0.002
WARM_UP_S = 3  # nodes compare their data after a pause


class Cluster:
    def __init__(self, options: argparse.Namespace, regions: int) -> None:
        first_port = options.port + 10 * regions
        self.options = options
        self.ports = list(range(first_port, first_port + NODES * regions))
        arguments = ["--regions", str(regions), "--delay", f"{options.delay_ms}ms"] if regions > 1 else []
        self.system = systems.Gramme(f"{regions} regions", "", first_port, options.build, NODES, None,
                                     ["--durability", options.durability, *arguments])

    def pids(self) -> list[int]:
        return [pid for pid, _ in processes.tree(self.system.pids()[0])]

    def near_pids(self) -> list[int]:
        return [pid for pid in self.pids() if re.search(rb"/node[1-3]/", b" ".join(processes.words(pid)))]

    def pin(self) -> None:
        near = self.near_pids()
        for pid in self.pids():
            for task in os.listdir(f"/proc/{pid}/task"):
                os.sched_setaffinity(int(task), NEAR if pid in near else FAR)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        try:
            for pid in self.pids():
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in self.pids():
                os.kill(pid, signal.SIGCONT)

    def start_load(self, *arguments: object) -> "subprocess.Popen[bytes]":
        targets = ",".join(f"{systems.LOOPBACK}:{port}" for port in self.ports[:NODES])
        return subprocess.Popen(["taskset", "--cpu-list", ",".join(map(str, NEAR)), self.options.build / "gramme-load",
                                 "--target", targets, "--json", "--value-bytes", "100",
                                 "--pids", ",".join(map(str, self.near_pids())), *map(str, arguments)],
                                stdout=subprocess.PIPE)

    def start_steady_load(self, mix: str, seconds: int) -> "subprocess.Popen[bytes]":
        return self.start_load("--mix", mix, "--keys", self.options.keys, "--rate", self.options.rate,
                               "--seconds", seconds)

    def metric(self, name: str) -> list[float]:
        """Returns all its values at all nodes."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        pages = "".join(opener.open(f"http://{systems.LOOPBACK}:{port + HTTP_OFFSET}/metrics").read().decode()
                        for port in self.ports)
        return [float(value) for value in re.findall(rf"(?m)^{name}{{.*}} (\S+)$", pages)]

    def settle(self) -> None:
        time.sleep(3)  # the lag is sampled
        while not all(self.metric("gramme_region_lag_known")) or any(self.metric("gramme_region_lag_seconds")):
            time.sleep(0.5)

    def fill(self, keys: int) -> None:
        result_of(self.start_load("--keys", keys, "--operations", keys, "--distribution", "shuffled", "--pipeline", 4))
        self.settle()


def result_of(load: "subprocess.Popen[bytes]") -> Any:
    result = json.loads(load.communicate()[0])
    if result["failed"] or result["misses"]:
        raise RuntimeError(f"the load failed: {result['failures']}, {result['misses']} misses")
    return result


@contextlib.contextmanager
def far_cores_busy() -> Iterator[None]:
    with contextlib.ExitStack() as running:
        for core in set(FAR) - set(NEAR):
            loop = running.enter_context(subprocess.Popen(["taskset", "--cpu-list", str(core), "chrt", "--idle", "0",
                                                           "sh", "-c", "while kill -0 $PPID; do :; done"]))
            running.callback(loop.kill)
        yield


def measure_latency(one: Cluster, two: Cluster) -> None:
    rounds: dict[tuple[str, Cluster], list[tuple[float, ...]]] = {}
    for _ in range(one.options.rounds):
        for cluster, other in (one, two), (two, one):
            with other.paused(), far_cores_busy():
                cluster.settle()
                result_of(cluster.start_steady_load("set", WARM_UP_S))
                for mix in MIXES:
                    result = result_of(cluster.start_steady_load(mix, cluster.options.seconds))
                    rounds.setdefault((mix, cluster), []).append(
                        (result["latency_us"]["p50"], result["latency_us"]["p99"], result["cpu_us_per_operation"]))
    print("| load | figure | one region, us | the first of two, us | ratio |\n|---|---|---|---|---|")
    for mix in MIXES:
        for column, name in enumerate(("p50", "p99", "CPU")):
            alone, paired = (statistics.median(row[column] for row in rounds[mix, each]) for each in (one, two))
            print(f"| {mix} | {name} | {alone:.0f} | {paired:.0f} | {paired / alone:.2f} |", flush=True)


def call(connection: socket.socket, *words: object) -> Any:
    connection.sendall(encode(*words))
    with connection.makefile("rb") as file:
        return read_reply(file)


def measure_visibility(cluster: Cluster) -> None:
    """Times each probe from before its SET in one region until a GET in the other has returned it."""
    cluster.settle()
    load = cluster.start_steady_load("set", 40)
    took_ms: list[float] = []
    with (socket.create_connection((systems.LOOPBACK, cluster.ports[0])) as near,
          socket.create_connection((systems.LOOPBACK, cluster.ports[-1])) as far):
        while load.poll() is None:
            began, key = time.monotonic(), f"probe:{len(took_ms)}"
            call(near, "SET", key, "here")
            while call(far, "GET", key) != "here":
                time.sleep(POLL_S)
            took_ms.append(1000 * (time.monotonic() - began))
    result_of(load)
    print(f"readable in the other region: p50 {statistics.median(took_ms):.0f} ms, "
          f"p99 {statistics.quantiles(took_ms, n=100)[-1]:.0f} ms, of {len(took_ms)} writes; "
          f"the one-way delay is {cluster.options.delay_ms / 2:.0f} ms", flush=True)


def measure_idle_traffic(cluster: Cluster) -> None:
    options = cluster.options
    cluster.fill(options.idle_keys)
    before = sum(cluster.metric("gramme_region_received_bytes_total"))
    time.sleep(options.idle_seconds)
    rate = (sum(cluster.metric("gramme_region_received_bytes_total")) - before) / options.idle_seconds
    print(f"idle with {options.idle_keys} keys: {rate / 1000:.1f} kB a second in both directions together")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build/bench"), help="has gramme and gramme-load")
    parser.add_argument("--only", choices=("latency", "visibility", "idle"))
    parser.add_argument("--delay-ms", type=int, default=80, help="the round trip between the regions")
    parser.add_argument("--durability", default="interval")
    parser.add_argument("--rate", type=int, default=3000, help="operations a second")
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=3, help="of one load in one round")
    parser.add_argument("--idle-keys", type=int, default=1_000_000)
    parser.add_argument("--idle-seconds", type=int, default=130, help="by default long enough for a routine sync")
    parser.add_argument("--port", type=int, default=7700, help="the first of thirty")
    options = parser.parse_args()
    one, two = Cluster(options, 1), Cluster(options, 2)
    with tempfile.TemporaryDirectory(prefix="gramme-regions-") as folder, contextlib.ExitStack() as running:
        for cluster in one, two:
            cluster.system.start(os.path.join(folder, str(len(cluster.ports))))
            running.callback(cluster.system.stop)
            cluster.system.await_ready()
            cluster.pin()
            cluster.fill(options.keys)
        if options.only in (None, "latency"):
            measure_latency(one, two)
        one.system.stop()
        if options.only in (None, "visibility"):
            measure_visibility(two)
        if options.only in (None, "idle"):
            measure_idle_traffic(two)
    return 0
