"""What is measured of one system: throughput, CPU time, latency on a schedule, memory a key."""

import copy
import csv
import io
import json
import os
import subprocess
import time

import processes
from systems import LOOPBACK, System, ask

VALUE_BYTES = 64
CONNECTIONS = 50
WHOLE_S = 300
HOT_KEY = "count:0"  # gramme-load's first counter

# name, command, pipeline
PHASES = [("set_p1", "set", 1), ("set_p16", "set", 16), ("get_p1", "get", 1), ("get_p16", "get", 16)]

# What sessions and carts weigh, besides. Fewer keys then, so that a system's values come to so many bytes at most.
VALUE_SIZES = [1024, 4096, 16384]
VALUES_MOST_BYTES = 64 * 2**20

# The same on collections; a queue's operations are its LPUSHes and its BRPOPs.
COLLECTION_PHASES = [("hset_p1", "hset", 1), ("hset_p16", "hset", 16), ("hget_p1", "hget", 1), ("hget_p16", "hget", 16),
                     ("zadd_p1", "zadd", 1), ("zadd_p16", "zadd", 16), ("queue_p1", "queue", 1)]
# Locks and limiters, as their libraries send them. name, command, keys: of one key all connections want the same.
SCRIPT_PHASES = [("lock_p1", "lock", None), ("limit_p1", "limit", 1000), ("busy_limit_p1", "limit", 1)]
COLLECTION_COMMANDS = ["hset", "hget", "zadd", "queue", "lock", "limit"]
# One element of ten, and one of as many as --large says.
LARGE_COMMANDS = ["hset", "hget", "sadd", "zadd", "zrank", "list"]
LARGE_FILLS = ["hset", "sadd", "zadd", "push"]
# Of each type gramme-load's first collection is the large one.
DELETIONS = [("DEL of ten", ("DEL", "hash000000000001"), b":1\r\n"),
             ("DEL of the hash", ("DEL", "hash000000000000"), b":1\r\n"),
             ("DEL of the set", ("DEL", "sets000000000000"), b":1\r\n"),
             ("SET over the sorted set", ("SET", "zset000000000000", "text"), b"+OK\r\n")]
SMALL = 10
FILL_S = 1200


def phase_of_elements(command, elements):
    return f"{command}_of_{elements}"


def phase_of_size(phase, value_bytes):
    return f"{phase}_{value_bytes}"


class Plan:
    """What, how long and how much. `rate` is the schedule's operations a second; `sizes` are those of values that SET
    and GET are measured with, and `collections` the commands on them, after SET and GET as such if `strings`; `starts`:
    nothing but how soon a killed node is whole; `large`: elements of one collection, and nothing but commands on it and
    on small ones; `latency`: nothing but SETs on the schedule; `hot`: nothing but commands that wait for one key."""

    def __init__(self, build, keys, rate, phase_s, rate_s, idle_s, strings=True, sizes=(), collections=(),
                 starts=False, large=0, latency=False, hot=False, shards=1):
        self.load = os.path.join(build, "gramme-load")
        self.shards = shards
        self.keys = keys
        self.rate = rate
        self.phase_s = phase_s
        self.rate_s = rate_s
        self.idle_s = idle_s
        self.value_bytes = VALUE_BYTES
        self.strings = strings
        self.sizes = sizes
        self.collections = collections
        self.starts = starts
        self.large = large
        self.latency = latency
        self.hot = hot

    def of_size(self, value_bytes):
        """The same with values of so many bytes."""
        plan = copy.copy(self)
        plan.value_bytes = value_bytes
        plan.keys = min(self.keys, VALUES_MOST_BYTES // value_bytes)
        return plan


def run_load(plan, system, *arguments, limit_s=300, cores=None, ports=None):
    """gramme-load against every node of a system, or those at `ports`; its JSON. `cores`: those that it keeps to."""
    command = [plan.load, "--json", "--target", ",".join(f"{LOOPBACK}:{port}" for port in ports or system.ports),
               "--connections", str(CONNECTIONS), "--value-bytes", str(plan.value_bytes), "--keys", str(plan.keys),
               "--wait", str(system.wait), "--pids", ",".join(map(str, system.pids())), *map(str, arguments)]
    keep = None if cores is None else lambda: os.sched_setaffinity(0, cores)
    result = subprocess.run(command, capture_output=True, text=True, timeout=limit_s, preexec_fn=keep)
    if not result.stdout:
        raise RuntimeError(f"{system.name}: {' '.join(command)} ended with {result.returncode}: {result.stderr}")
    return json.loads(result.stdout)


def run_redis_benchmark(plan, system, command, pipeline, count, limit_s=120):
    """Operations a second, by redis-benchmark; it speaks to one node only."""
    result = subprocess.run(
        ["redis-benchmark", "-h", LOOPBACK, "-p", str(system.ports[0]), "-t", command, "-n", str(count), "-d",
         str(plan.value_bytes), "-c", str(CONNECTIONS), "-P", str(pipeline), "-r", str(plan.keys), "--csv"],
        capture_output=True, text=True, timeout=limit_s)
    rows = [row for row in csv.reader(io.StringIO(result.stdout)) if row and row[0] == command.upper()]
    if result.returncode != 0 or not rows:
        raise RuntimeError(f"{system.name}: redis-benchmark: {(result.stdout + result.stderr).strip()[-300:]}")
    return float(rows[0][1])


def throughput_by_redis_benchmark(plan, system, command, pipeline):
    # It takes a count, not a time: a short run says which count lasts about as long as the plan wants.
    rate = run_redis_benchmark(plan, system, command, pipeline, 2000 * pipeline)
    count = max(2000 * pipeline, int(rate * plan.phase_s))
    before = processes.CpuTime(system.pids())
    rate = run_redis_benchmark(plan, system, command, pipeline, count)
    after = processes.CpuTime(system.pids())
    return {"by": "redis-benchmark", "operations_per_second": rate,
            "cpu_us": (after.all_us - before.all_us) / count,
            "storage_cpu_us": (after.storage_us - before.storage_us) / count, "failed": 0}


def throughput_by_load(plan, system, command, pipeline, *more):
    run_load(plan, system, "--mix", command, "--pipeline", pipeline, "--operations", 1000 * pipeline, *more)
    told = run_load(plan, system, "--mix", command, "--pipeline", pipeline, "--seconds", plan.phase_s, *more)
    return {"by": "gramme-load", "operations_per_second": told["operations_per_second"],
            "cpu_us": told["cpu_us_per_operation"], "storage_cpu_us": told["storage_cpu_us_per_operation"],
            "failed": told["failed"], "failures": told["failures"], "misses": told["misses"]}


def measure_throughput(plan, system, command, pipeline):
    # redis-benchmark cannot pair a SET with a WAIT.
    if command == "set" and system.wait:
        return throughput_by_load(plan, system, command, pipeline)
    return throughput_by_redis_benchmark(plan, system, command, pipeline)


def measure_schedule(plan, system, command):
    # Most of what servers take that idle in between is being woken, and that depends on where. Members of a cluster
    # have machines of their own: the kernel doesn't move them about between a few cores.
    with processes.on_cores_of_their_own(system.pids(), plan.shards) as cores:
        told = run_load(plan, system, "--mix", command, "--rate", plan.rate, "--seconds", plan.rate_s,
                        limit_s=plan.rate_s + 300, cores=cores)
    latency = told["latency_us"]
    return {"by": "gramme-load", "p50_us": latency["p50"], "p99_us": latency["p99"], "p99.9_us": latency["p99.9"],
            "max_us": latency["max"], "late_p99_us": told["lateness_us"]["p99"],
            "cpu_us": told["cpu_us_per_operation"], "storage_cpu_us": told["storage_cpu_us_per_operation"],
            "failed": told["failed"], "failures": told["failures"], "misses": told["misses"],
            "unsent": told["unsent"]}


def measure_memory(plan, system):
    """What an idle system burns, and what a key takes in all the memory that it uses."""
    before = processes.CpuTime(system.pids())
    time.sleep(plan.idle_s)
    after = processes.CpuTime(system.pids())
    # Connections and their buffers come first, so that they aren't taken for keys.
    run_load(plan, system, "--mix", "get", "--operations", 5000)
    empty = processes.resident_bytes(system.pids())
    told = run_load(plan, system, "--mix", "set", "--in-order", "--operations", plan.keys)
    full = processes.resident_bytes(system.pids())
    return {"idle_cpu_percent": (after.all_us - before.all_us) / plan.idle_s / 1e4,
            "resident_bytes_empty": empty, "resident_bytes_full": full,
            "bytes_per_key": (full - empty) / plan.keys, "failed": told["failed"], "failures": told["failures"]}


def fill(plan, system, command, keys, elements):
    run_load(plan, system, "--mix", command, "--in-order", "--pipeline", 16, "--keys", keys, "--elements", elements,
             "--operations", keys, limit_s=FILL_S)


def fill_large(plan, system):
    """A large collection of each type, and what an element takes in all memory; then many small ones."""
    told = {}
    run_load(plan, system, "--mix", "get", "--operations", 5000)
    before = processes.resident_bytes(system.pids())
    for command in LARGE_FILLS:
        fill(plan, system, command, plan.large, plan.large)
        after = processes.resident_bytes(system.pids())
        told[command] = (after - before) / plan.large
        before = after
    for command in LARGE_FILLS:
        fill(plan, system, command, plan.keys, SMALL)
    return told


def measure_once(plan, system):
    """Before the rounds. Leaves every key and collection filled."""
    if plan.large:
        return {"bytes_per_element": fill_large(plan, system)}
    told = measure_memory(plan, system) if plan.strings else {}
    if plan.starts or plan.latency or plan.hot:
        run_load(plan, system, "--mix", "set", "--in-order", "--pipeline", 16, "--operations", plan.keys)
    if system.has_collections and plan.collections:
        for command in ("hset", "zadd"):
            run_load(plan, system, "--mix", command, "--in-order", "--pipeline", 16, "--operations", plan.keys)
    return told


def measure_start(plan, system):
    """One of its processes is killed and started again: until it has everything, and what that takes of all of them."""
    system.kill_one()
    before = processes.CpuTime(system.pids())
    began = time.monotonic()
    system.start_it_again()
    processes.await_true(lambda: system.is_whole(plan.keys), WHOLE_S, f"{system.name}: the killed one is whole")
    took_s = time.monotonic() - began
    after = processes.CpuTime(system.pids())
    return {"seconds": took_s, "cpu_s": (after.all_us - before.all_us) / 1e6, "failed": 0}


def measure_large(plan, system):
    """The same commands on collections of ten elements, and on one of each type that has them all: one right
    behind the other, so that the machine is as fast for both."""
    return {phase_of_elements(command, elements): throughput_by_load(
                plan, system, command, 1, "--keys", keys, "--elements", elements)
            for command in LARGE_COMMANDS for keys, elements in ((plan.keys, SMALL), (plan.large, plan.large))}


def measure_deletions(_: Plan, system: System) -> dict:
    """Milliseconds until the answer, once each and after the rounds: nothing is left of those collections then."""
    told = {}
    for name, words, expected in DELETIONS:
        began = time.monotonic()
        answer = ask(system.ports[0], *words, timeout_s=60)
        told[name] = (time.monotonic() - began) * 1000
        if answer != expected:
            raise RuntimeError(f"{system.name}: {' '.join(words)} was answered {answer!r}")
    return told


def measure_additions(plan: Plan, system: System, ports: list[int]) -> dict:
    """All connections add to one key, which must come to as many as were answered."""
    ask(system.ports[0], "DEL", HOT_KEY)
    told = run_load(plan, system, "--mix", "incr", "--keys", 1, "--seconds", plan.phase_s, ports=ports)
    total = int(ask(system.ports[0], "INCRBY", HOT_KEY, "0")[1:])
    if not told["operations"] <= total <= told["operations"] + told["failed"]:
        raise RuntimeError(f"{system.name}: {told['operations']} additions came to {total}")
    return {"by": "gramme-load", "operations_per_second": told["operations_per_second"],
            "cpu_us": told["cpu_us_per_operation"], "failed": told["failed"], "failures": told["failures"]}


def measure_hot(plan: Plan, system: System) -> dict:
    return {"incr": measure_additions(plan, system, system.ports),
            "incr_at_owner": measure_additions(plan, system, [system.port_of(HOT_KEY)]),
            **{mix: throughput_by_load(plan, system, mix, 16) for mix in ("turns", "reread")}}


def measure_round(plan, system):
    told = {}
    if plan.hot:
        return measure_hot(plan, system)
    if plan.large:
        return measure_large(plan, system)
    if plan.starts:
        return {"start": measure_start(plan, system)}
    if plan.latency:
        return {"set_schedule": measure_schedule(plan, system, "set")}
    if plan.strings:
        told = {name: measure_throughput(plan, system, command, pipeline) for name, command, pipeline in PHASES}
        for command in ("set", "get"):
            told[f"{command}_schedule"] = measure_schedule(plan, system, command)
    for value_bytes in plan.sizes:
        sized = plan.of_size(value_bytes)
        run_load(sized, system, "--mix", "set", "--in-order", "--pipeline", 16, "--operations", sized.keys)
        for name, command, pipeline in PHASES:
            told[phase_of_size(name, value_bytes)] = measure_throughput(sized, system, command, pipeline)
    for name, command, pipeline in COLLECTION_PHASES:
        if system.has_collections and command in plan.collections:
            ask(system.ports[0], "DEL", "queue")  # a run leaves some items in it
            told[name] = throughput_by_load(plan, system, command, pipeline)
    for name, command, keys in SCRIPT_PHASES:
        if system.has_collections and command in plan.collections:
            told[name] = throughput_by_load(plan, system, command, 1, "--keys", keys or plan.keys)
    return told


def measure_fsync_us(folder, times=50):
    """What the disk under the systems asks for one small durable write, median."""
    took = []
    path = os.path.join(folder, "fsync-probe")
    file = os.open(path, os.O_CREAT | os.O_WRONLY, 0o600)
    try:
        for _ in range(times):
            os.write(file, b"x" * 4096)
            start = time.monotonic()
            os.fsync(file)
            took.append(time.monotonic() - start)
    finally:
        os.close(file)
        os.unlink(path)
    return sorted(took)[times // 2] * 1e6
