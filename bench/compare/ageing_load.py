"""The clients of bench/ageing. They count the live data themselves, so that the figure does not rely on the server."""

import base64
import bisect
import collections
import functools
import itertools
import random
import re
import socket
import threading
import time
from typing import Any

import dynamodb_load
from large_systems import DYNAMODB_PORT_OFFSET, LOOPBACK

NAME_BYTES = 20
COLLECTION_ELEMENTS = 1000
DELETED_SHARE = 0.25
TABLE = "ageing"
POOL_BYTES = 64 << 20
BATCH_BYTES = 256 << 10
TICK_S = 0.05
OUTAGE_S_MAX = 300


@functools.cache
def random_pool() -> bytes:
    return random.Random(1).randbytes(POOL_BYTES)


class Client:
    """Keeps a fixed number of values of one kind alive, through one connection."""

    share = 0.0  # of the live bytes
    value_bytes = 0
    turnovers = 1  # how often a run writes each value, on average
    batch_values_max = 200

    def __init__(self, number: int, port: int, all_bytes: float, run_s: float, is_over: threading.Event) -> None:
        self.number = number
        self.port = port
        self.run_s = run_s
        self.is_over = is_over
        self.count = max(1, int(self.share * all_bytes / (NAME_BYTES + self.value_bytes)))
        self.batch_values = min(self.batch_values_max, BATCH_BYTES // self.value_bytes, self.count)
        self.generations = [0] * self.count
        self.random = random.Random(number)
        self.operations = 0
        self.written_values = 0  # since the load
        self.errors = collections.Counter[str]()

    def live_bytes(self) -> int:
        return self.count * (NAME_BYTES + self.value_bytes)

    def written_bytes(self) -> int:
        return self.written_values * (NAME_BYTES + self.value_bytes)

    def name(self, index: int) -> bytes:
        return b"%02d:%012d:%04d" % (self.number, index, self.generations[index])

    def value(self) -> bytes:
        """A slice costs far less than new random bytes, and the pool is too large for compression to find repeats."""
        start = self.random.randrange(POOL_BYTES - self.value_bytes)
        return random_pool()[start:start + self.value_bytes]

    def put(self, index: int) -> Any:
        raise NotImplementedError

    def delete(self, index: int) -> Any:
        raise NotImplementedError

    def send(self, operations: list[Any]) -> list[str]:
        """Returns the codes of the errors."""
        raise NotImplementedError

    def change(self, index: int) -> list[Any]:
        """A deleted name never returns, so only a purge removes its tombstone."""
        if self.random.random() >= DELETED_SHARE:
            return [self.put(index)]
        deletion = self.delete(index)
        self.generations[index] += 1
        return [deletion, self.put(index)]

    def apply(self, operations: list[Any]) -> None:
        """Repeats the batch until all of it succeeds, because the count of live bytes assumes that it did."""
        deadline = time.monotonic() + OUTAGE_S_MAX
        while errors := self.send(operations):
            self.errors = self.errors + collections.Counter(errors)  # a new object, since another thread reads it
            if self.is_over.wait(4 * TICK_S):
                return
            if time.monotonic() > deadline:
                raise RuntimeError(f"writes have failed with {errors[0]} for {OUTAGE_S_MAX} s")
        self.operations += len(operations)

    def load(self) -> None:
        for first in range(0, self.count, self.batch_values):
            if not self.is_over.is_set():
                self.apply([self.put(index) for index in range(first, min(first + self.batch_values, self.count))])

    def age(self) -> None:
        """Writes at a fixed rate, and makes up for the time that a slow server costs."""
        began = time.monotonic()
        while not self.is_over.is_set():
            progress = min((time.monotonic() - began) / self.run_s, 1)
            due = int(self.turnovers * self.count * progress) - self.written_values
            if indexes := self.random.sample(range(self.count), min(due, self.batch_values)):
                self.apply([operation for index in indexes for operation in self.change(index)])
                self.written_values += len(indexes)
            if due <= self.batch_values:
                time.sleep(TICK_S)


def command(*words: bytes) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%b\r\n" % (len(word), word) for word in words])


class RedisClient(Client):
    @functools.cached_property
    def stream(self) -> Any:
        with socket.create_connection((LOOPBACK, self.port), OUTAGE_S_MAX) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return connection.makefile("rwb")

    def send(self, operations: list[bytes]) -> list[str]:
        """Every command that these clients use has a reply of one line."""
        self.stream.write(b"".join(operations))
        self.stream.flush()
        replies = [self.stream.readline() for _ in operations]
        if not replies[-1]:
            raise RuntimeError("the server has closed a connection")
        return [reply[1:].split()[0].decode() for reply in replies if reply.startswith(b"-")]

    def collection(self, index: int) -> bytes:
        return b"%02d:%d" % (self.number, index // COLLECTION_ELEMENTS)


class SmallStrings(RedisClient):
    share = 0.1
    value_bytes = 400

    def put(self, index: int) -> bytes:
        return command(b"SET", self.name(index), self.value())

    def delete(self, index: int) -> bytes:
        return command(b"DEL", self.name(index))


class LargeStrings(SmallStrings):
    share = 0.7
    value_bytes = 64_000


class Sessions(RedisClient):
    """Each session is written once, and expires when the client has written as many again as it loaded."""

    share = 0.1
    value_bytes = 8000
    turnovers = 6

    @functools.cached_property
    def expiry_times(self) -> list[float]:
        return []

    def begin_session(self, index: int, lifetimes: float) -> bytes:
        self.generations[index] += 1
        self.expiry_times.append(time.time() + lifetimes * self.run_s / self.turnovers)
        return command(b"SET", self.name(index), self.value(), b"PXAT", b"%d" % (1000 * self.expiry_times[-1]))

    def put(self, index: int) -> bytes:
        return self.begin_session(index, (index + 1) / self.count)

    def change(self, index: int) -> list[bytes]:
        return [self.begin_session(index, 1)]

    def live_bytes(self) -> int:
        alive = len(self.expiry_times) - bisect.bisect(self.expiry_times, time.time())
        return alive * (NAME_BYTES + self.value_bytes)


class HashFields(RedisClient):
    share = 0.04
    value_bytes = 1000

    def put(self, index: int) -> bytes:
        return command(b"HSET", self.collection(index), self.name(index), self.value())

    def delete(self, index: int) -> bytes:
        return command(b"HDEL", self.collection(index), self.name(index))


class ListElements(RedisClient):
    share = 0.04
    value_bytes = 2000

    def put(self, index: int) -> bytes:
        return command(b"LPUSH", self.collection(index), self.name(index) + self.value())

    def change(self, index: int) -> list[bytes]:
        length = min(COLLECTION_ELEMENTS, self.count - index + index % COLLECTION_ELEMENTS)
        return [self.put(index), command(b"LTRIM", self.collection(index), b"0", b"%d" % (length - 1))]


class TableItems(Client):
    share = 0.02
    value_bytes = 2000
    batch_values_max = 12  # BatchWriteItem takes 25 operations, and a change can have two

    @functools.cached_property
    def connection(self) -> dynamodb_load.Connection:
        return dynamodb_load.Connection(self.port + DYNAMODB_PORT_OFFSET)

    def key(self, index: int) -> dict[str, Any]:
        return {"pk": {"S": self.name(index).decode()}}

    def put(self, index: int) -> dict[str, Any]:
        return {"PutRequest": {"Item": {**self.key(index), "v": {"B": base64.b64encode(self.value()).decode()}}}}

    def delete(self, index: int) -> dict[str, Any]:
        return {"DeleteRequest": {"Key": self.key(index)}}

    def send(self, operations: list[dict[str, Any]]) -> list[str]:
        try:
            self.connection.call("BatchWriteItem", RequestItems={TABLE: operations})
        except dynamodb_load.RequestError as error:
            code = re.search(r"#(\w+)", str(error))
            return [code[1] if code else "UnprocessedItems"]
        return []


def create_table(port: int) -> None:
    connection = dynamodb_load.Connection(port + DYNAMODB_PORT_OFFSET)
    with connection.socket:
        connection.call("CreateTable", TableName=TABLE, BillingMode="PAY_PER_REQUEST",
                        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
                        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}])
        while connection.call("DescribeTable", TableName=TABLE)["Table"]["TableStatus"] != "ACTIVE":
            time.sleep(TICK_S)


def new_clients(ports: list[int], all_bytes: float, run_s: float, is_over: threading.Event) -> list[Client]:
    kinds = (SmallStrings, LargeStrings, Sessions, HashFields, ListElements, TableItems)
    return [kind(number, port, all_bytes / len(ports), run_s, is_over)
            for number, (kind, port) in enumerate(itertools.product(kinds, ports))]
