"""Measures the CPU time that delivering and acknowledging one stream entry costs the servers."""

import socket
from concurrent.futures import ThreadPoolExecutor
from typing import Any, BinaryIO

import processes as untyped_processes
from long_scripts import TIMEOUT_S, encode

processes: Any = untyped_processes

CONSUMERS = 4
FILL_BATCH = 1000
FILL = "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'value', ARGV[2]) end"


def read_reply(file: BinaryIO) -> Any:
    line = file.readline()
    if line.startswith(b"*"):
        return [read_reply(file) for _ in range(int(line[1:]))]
    if line.startswith(b"$") and int(line[1:]) >= 0:
        return file.read(int(line[1:]) + 2)[:-2].decode(errors="replace")
    if not line or line.startswith(b"-"):
        raise RuntimeError(f"a command failed: {line!r}")
    return line


def write(connection: socket.socket, system: Any, *words: object) -> Any:
    """Sends a command, followed by WAIT if the system needs that to replicate it."""
    connection.sendall(encode(*words) + (encode("WAIT", system.wait, 0) if system.wait else b""))
    with connection.makefile("rb") as file:
        reply = read_reply(file)
        if system.wait:
            read_reply(file)
    return reply


def connect(system: Any, number: int = 0) -> socket.socket:
    return socket.create_connection(("127.0.0.1", system.ports[number % len(system.ports)]), TIMEOUT_S)


def fill(system: Any, entries: int) -> None:
    with connect(system) as connection:
        write(connection, system, "XGROUP", "CREATE", "jobs", "workers", 0, "MKSTREAM")
        for _ in range(entries // FILL_BATCH):
            write(connection, system, "EVAL", FILL, 1, "jobs", FILL_BATCH, "x" * 64)


def cpu_us(system: Any, entries: int, count: int) -> float:
    """The consumers handle the first `entries` of the stream, `count` at a time."""
    def consume(number: int) -> None:
        with connect(system, number) as connection:
            for _ in range(entries // count // CONSUMERS):
                ((_, read),) = write(connection, system, "XREADGROUP", "GROUP", "workers", f"consumer-{number}",
                                     "COUNT", count, "STREAMS", "jobs", ">")
                write(connection, system, "XACK", "jobs", "workers", *(entry[0] for entry in read))

    with connect(system) as connection:
        write(connection, system, "XGROUP", "SETID", "jobs", "workers", 0)
    before = processes.CpuTime(system.pids())
    with ThreadPoolExecutor(CONSUMERS) as pool:
        list(pool.map(consume, range(CONSUMERS)))
    return float(max(processes.CpuTime(system.pids()).all_us - before.all_us, 1) / entries)
