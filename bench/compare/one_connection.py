"""Measures how long an application process waits when it has one connection to one address."""

import itertools
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, BinaryIO, NamedTuple

from consumer_groups import connect, read_reply
from long_scripts import TIMEOUT_S, encode

HERE = Path(__file__).resolve().parent
CLIENT_TESTS = HERE.parent.parent / "tests" / "clients"
VALUE = "v" * 100
BULLMQ_JOBS = 4000
QUEUE_WORKERS = 20
# What a job library does to start a job. The job's own keys are not declared, because the script learns their names.
START_JOB = """
local job = KEYS[1] .. ':' .. redis.call('LMOVE', KEYS[1], KEYS[2], 'RIGHT', 'LEFT')
redis.call('SET', job .. ':lock', 1, 'PX', 30000)
redis.call('HINCRBY', job, 'attempts', 1)
redis.call('XADD', KEYS[3], '*', 'started', job)
return redis.call('HGETALL', job)"""

Command = tuple[object, ...]
Pipeline = list[Command]


class Workload(NamedTuple):
    """Both functions take the key or key prefix of a round trip. `prepare` is not timed."""
    round_trips: int
    pipeline: Callable[[str], Pipeline]
    prepare: Callable[[str], Pipeline] = lambda key: []
    writes: bool = True


def sets(prefix: str, count: int) -> Pipeline:
    return [("SET", f"{prefix}:{number}", VALUE) for number in range(count)]


def indexed_records(index: str, count: int) -> Pipeline:
    return [command for number in range(count)
            for command in (("HSET", f"{index}:{number}", "field", VALUE), ("ZADD", index, number, number))]


def queue_of(key: str) -> str:
    """All round trips of a measurement use one list."""
    return key.rpartition(":")[0]


def add_job(key: str) -> Pipeline:
    return [("LPUSH", queue_of(key), key.rpartition(":")[2]), ("HSET", key, "data", VALUE)]


def start_job(key: str) -> Pipeline:
    queue = queue_of(key)
    return [("EVAL", START_JOB, 3, queue, f"{queue}:active", f"{queue}:events")]


WORKLOADS = {
    "`SET`": Workload(200, lambda key: [("SET", key, VALUE)]),
    "`GET`": Workload(500, lambda key: [("GET", key)], lambda key: [("SET", key, VALUE)], writes=False),
    "`HSET` and `EXPIRE`, pipelined": Workload(100, lambda key: [("HSET", key, "field", VALUE), ("EXPIRE", key, 600)]),
    "1,000 `SET`s, pipelined": Workload(5, lambda key: sets(key, 1000)),
    "100 `SET`s in `MULTI`": Workload(20, lambda key: [("MULTI",), *sets(key, 100), ("EXEC",)]),
    "1,000 `RPUSH`es to one list, pipelined": Workload(2, lambda key: [("RPUSH", queue_of(key), VALUE)] * 1000),
    "500 `HSET`s and `ZADD`s to one index, pipelined": Workload(1, lambda key: indexed_records(key, 500)),
    "A script that starts a job, five keys": Workload(100, start_job, add_job),
    "`DEL` of 3,000 keys": Workload(1, lambda key: [("DEL", *(f"{key}:{number}" for number in range(3000)))],
                                    lambda key: sets(key, 3000)),
    "`KEYS` that matches ten keys": Workload(3, lambda key: [("KEYS", f"{key}:*")], lambda key: sets(key, 10), False),
}

ORDERING_WORKLOADS = {
    "1,000 `SET`s, pipelined": WORKLOADS["1,000 `SET`s, pipelined"],
    "500 `SET`s and `HSET`s in turn, pipelined": Workload(5, lambda key: [
        command for number in range(500)
        for command in (("SET", f"{key}:{number}", VALUE), ("HSET", f"{key}:hash:{number}", "field", VALUE))]),
    "`HGET`": Workload(500, lambda key: [("HGET", key, "field")], lambda key: [("HSET", key, "field", VALUE)], False),
}

measurements = itertools.count()


def encode_all(commands: Iterable[Command]) -> list[bytes]:
    return [encode(*command) for command in commands]


def exchange(file: BinaryIO, requests: list[bytes]) -> None:
    file.write(b"".join(requests))
    file.flush()
    for _ in requests:
        read_reply(file)


def round_trip_ms(system: Any, workload: Workload) -> float:
    """Each measurement has new keys, and goes to the next node."""
    number = next(measurements)
    keys = [f"measurement-{number}:{trip}" for trip in range(workload.round_trips)]
    wait: Pipeline = [("WAIT", system.wait, 0)] if system.wait and workload.writes else []
    pipelines = [encode_all(workload.pipeline(key) + wait) for key in keys]
    with connect(system, number) as connection, connection.makefile("rwb") as stream:
        file: Any = stream
        exchange(file, encode_all(command for key in keys for command in workload.prepare(key)))
        began = time.perf_counter()
        for pipeline in pipelines:
            exchange(file, pipeline)
        return (time.perf_counter() - began) * 1000 / len(pipelines)


def queue_ms(system: Any, items: int) -> dict[str, float]:
    """Each worker has a connection of its own."""
    queue = f"queue-{next(measurements)}"

    def work(number: int) -> None:
        with connect(system, number) as connection, connection.makefile("rwb") as stream:
            file: Any = stream
            for _ in range(items // QUEUE_WORKERS):
                exchange(file, [encode("BLPOP", queue, 0)])

    with connect(system) as connection, connection.makefile("rwb") as stream, ThreadPoolExecutor(QUEUE_WORKERS) as pool:
        file: Any = stream
        exchange(file, [encode("RPUSH", queue, *[VALUE] * items)])
        began = time.perf_counter()
        list(pool.map(work, range(QUEUE_WORKERS)))
        return {f"{QUEUE_WORKERS} workers take {items:,} items with `BLPOP`": (time.perf_counter() - began) * 1000}


def install_bullmq() -> Path:
    """Returns the folder of the package, in the version that the client tests use."""
    program = "import test_clients; test_clients.install_npm_clients(); print(test_clients.INSTALLED)"
    output = subprocess.check_output([sys.executable, "-B", "-c", program], cwd=CLIENT_TESTS, text=True)
    return Path(output.splitlines()[-1]) / "node_modules" / "bullmq"


def run_bullmq(worker_ports: list[int], package: Path, jobs: int) -> dict[str, float]:
    arguments = [HERE / "bullmq_jobs.js", package, f"queue-{next(measurements)}", jobs, *worker_ports]
    return dict(json.loads(subprocess.check_output(["node", *map(str, arguments)], timeout=TIMEOUT_S)))


def bullmq_ms(system: Any, package: Path, jobs: int) -> dict[str, float]:
    times = run_bullmq([system.ports[next(measurements) % len(system.ports)]], package, jobs)
    return {f"BullMQ: `addBulk` of {jobs:,} jobs": times["addMs"],
            f"BullMQ: one worker does {jobs:,} jobs": times["workMs"]}
