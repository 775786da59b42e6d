#!/usr/bin/python3
"""Sends puts or linearizable gets to etcd over gRPC, and prints the rate and the servers' CPU time as JSON.

It is a program of its own, because only Debian's Python has the package python3-grpcio.
"""

import argparse
import asyncio
import itertools
import json
import random
import time
from collections.abc import Iterator
from typing import Any

import grpc  # type: ignore
import processes as untyped_processes

processes: Any = untyped_processes

TIMEOUT_S = 10
WARM_UP_S = 0.3


def field(number: int, data: bytes) -> bytes:
    """A short string in the encoding of Protocol Buffers. Both requests have the key first; a put adds the value."""
    assert len(data) < 128
    return bytes([number << 3 | 2, len(data)]) + data


async def send(channels: list[Any], options: argparse.Namespace, keys: Iterator[int]) -> int:
    """Keeps `depth` calls in flight on each connection until the keys run out. Returns the number of calls."""
    is_put = options.mix != "get"
    value = field(2, b"x" * options.value_bytes)

    async def work(channel: Any) -> int:
        call = channel.unary_unary("/etcdserverpb.KV/" + ("Put" if is_put else "Range"))
        count = 0
        for key in keys:
            reply = await call(field(1, b"key:%012d" % key) + (value if is_put else b""), timeout=TIMEOUT_S)
            if not is_put and value[1:] not in reply:
                raise RuntimeError(f"key {key} is missing")
            count += 1
        return count

    return sum(await asyncio.gather(*(work(channel) for channel in channels for _ in range(options.depth))))


def random_keys(count: int, seconds: float) -> Iterator[int]:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield random.randrange(count)


async def measure(options: argparse.Namespace) -> dict[str, float]:
    # Without a pool of its own, each channel would share the first one's connection.
    settings = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
    ports = itertools.islice(itertools.cycle(options.ports), options.connections)
    channels = [grpc.aio.insecure_channel(f"127.0.0.1:{port}", settings) for port in ports]
    await send(channels, options,
               iter(range(options.keys)) if options.mix == "fill" else random_keys(options.keys, WARM_UP_S))
    before, began = processes.CpuTime(options.pids), time.monotonic()
    count = await send(channels, options, random_keys(options.keys, options.seconds))
    cpu_us, seconds = processes.CpuTime(options.pids).all_us - before.all_us, time.monotonic() - began
    for channel in channels:
        await channel.close()
    return {"cpu_us": cpu_us / count, "operations_per_second": count / seconds}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mix", choices=["fill", "set", "get"], help="fill is set, after one put of every key")
    for name in ("--ports", "--pids"):
        parser.add_argument(name, type=int, nargs="+", required=True)
    for name in ("--connections", "--depth", "--keys", "--value-bytes"):
        parser.add_argument(name, type=int, required=True)
    parser.add_argument("--seconds", type=float, required=True)
    print(json.dumps(asyncio.run(measure(parser.parse_args()))))


if __name__ == "__main__":
    main()
