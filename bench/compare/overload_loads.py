"""The loads of bench/overload, the data that they need, and the program that sends them."""

import json
import socket
import subprocess
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import dynamodb_load
from consumer_groups import read_reply
from long_scripts import TIMEOUT_S, encode

DYNAMODB_PORT_OFFSET = 2000
KEY = "~" * 8  # pool-load puts a number here
LINEARIZABLE = "linearizable:"
WIDTH = 1000  # of a pipeline, an MGET and a Query
ITEM_COLLECTIONS = 6
STRINGS = 20_000
HASH_FIELDS = 100_000
JOB_LISTS = 6

Command = Sequence[object]


def send(system: Any, commands: Iterable[Command]) -> list[Any]:
    """Sends a pipeline, which must be small enough for its replies to fit into the socket."""
    requests = [encode(*command) for command in commands]
    with socket.create_connection(("127.0.0.1", system.ports[0]), TIMEOUT_S) as client, client.makefile("rb") as file:
        client.sendall(b"".join(requests))
        return [read_reply(file) for _ in requests]


def fill_table(system: Any) -> None:
    client = dynamodb_load.Connection(system.ports[0] + DYNAMODB_PORT_OFFSET)
    with client.socket:
        client.call("CreateTable", TableName="orders", BillingMode="PAY_PER_REQUEST",
                    KeySchema=[{"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}],
                    AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in "ps"])
        for first in range(0, ITEM_COLLECTIONS * WIDTH, 25):
            client.call("BatchWriteItem", RequestItems={"orders": [
                {"PutRequest": {"Item": {"p": {"S": f"{at // WIDTH:08}"}, "s": {"S": str(at)}, "v": {"S": "v" * 200}}}}
                for at in range(first, first + 25)]})


def elect_leaders(system: Any) -> None:
    send(system, [("GRAMME.KEYSPACE", "SET", LINEARIZABLE, "consistency", "linearizable")])
    send(system, [("SET", f"{LINEARIZABLE}{key}", "v") for key in range(2 * WIDTH)])


def fill_strings(system: Any) -> None:
    for first in range(0, STRINGS, WIDTH):
        send(system, [("SET", f"string:{key:08}", "v" * 100) for key in range(first, first + WIDTH)])


def fill_hash(system: Any) -> None:
    for first in range(0, HASH_FIELDS, WIDTH):
        send(system, [("HSET", "hash", *(word for at in range(first, first + WIDTH) for word in (at, "v" * 20)))])


def push_jobs(system: Any, count: int) -> None:
    """Each list gets that many, so that none becomes empty however the pops are spread."""
    for _ in range(0, count, WIDTH):
        send(system, [("RPUSH", f"jobs:{key:08}", *range(WIDTH)) for key in range(JOB_LISTS)])


def count_jobs(system: Any) -> int:
    return sum(int(reply[1:]) for reply in send(system, [("LLEN", f"jobs:{key:08}") for key in range(JOB_LISTS)]))


class Load(NamedTuple):
    """A request is either Redis commands or one call of the DynamoDB API."""
    commands: Sequence[Command] = ()
    call: dynamodb_load.Request | None = None
    keys: int = 10 ** len(KEY)
    prepare: Callable[[Any], None] = lambda system: None


QUERY = Load(call=("Query", {"TableName": "orders", "KeyConditionExpression": "p = :p",
                             "ExpressionAttributeValues": {":p": {"S": KEY}}}),
             keys=ITEM_COLLECTIONS, prepare=fill_table)
SCAN = Load(call=("Scan", {"TableName": "orders"}), prepare=fill_table)
MSET = Load([("MSET", *(LINEARIZABLE + KEY, "v") * 4)], prepare=elect_leaders)
BULK_LOAD = Load([("HSET", f"user:{KEY}", "name", "v" * 100)] * WIDTH, keys=1_000_000)
MGET = Load([("MGET", *[f"string:{KEY}"] * WIDTH)], keys=STRINGS, prepare=fill_strings)
HGETALL = Load([("HGETALL", "hash")], prepare=fill_hash)
INCR = Load([("INCR", f"count:{KEY}")], keys=1000)
LPOP = Load([("LPOP", f"jobs:{KEY}")], keys=JOB_LISTS)


class Phase(NamedTuple):
    rate: int  # requests a second; 0 keeps all connections busy
    seconds: float


class Clients(NamedTuple):
    connections: int
    timeout_ms: int = 60_000
    attempts: int = 1


class Outcome(NamedTuple):
    """`errors` counts attempts, and `failed` requests. The percentiles are those of the served requests."""
    served: int
    failed: int
    p99_ms: float
    p999_ms: float
    errors: dict[str, int]


def run(build: Path, system: Any, load: Load, clients: Clients, phases: Sequence[Phase]) -> list[Outcome]:
    port = system.ports[0] + (DYNAMODB_PORT_OFFSET if load.call else 0)
    request = dynamodb_load.encode(port, load.call) if load.call else b"".join(encode(*each) for each in load.commands)
    arguments = [port, len(system.ports), *clients, len(load.commands) or 1, load.keys,
                 *(number for phase in phases for number in (phase.rate, round(1000 * phase.seconds)))]
    lines = subprocess.check_output([build / "pool-load", *map(str, arguments)], input=request).splitlines()
    return [Outcome(**json.loads(line)) for line in lines]
