"""A closed-loop load for any server of the DynamoDB API on loopback, and dynalite as a system to compare with."""

import datetime
import json
import os
import selectors
import socket
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import processes as untyped_processes
import systems as untyped_systems

processes: Any = untyped_processes
systems: Any = untyped_systems

Request = tuple[str, dict[str, Any]]  # an operation and its input
REPLY_LIMIT_S = 120


def encode(port: int, request: Request) -> bytes:
    """Neither server checks the signature of an unknown key, so the client's time goes into the load."""
    body = json.dumps(request[1]).encode()
    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
    return (f"POST / HTTP/1.1\r\nHost: {systems.LOOPBACK}:{port}\r\nContent-Type: application/x-amz-json-1.0\r\n"
            f"X-Amz-Date: {now}\r\nX-Amz-Target: DynamoDB_20120810.{request[0]}\r\nAuthorization: AWS4-HMAC-SHA256 "
            f"Credential=bench/{now[:8]}/local/dynamodb/aws4_request, SignedHeaders=host;x-amz-date, "
            f"Signature={'0' * 64}\r\nContent-Length: {len(body)}\r\n\r\n").encode() + body


class RequestError(RuntimeError):
    pass


class Connection:
    def __init__(self, port: int) -> None:
        self.port = port
        self.socket = socket.create_connection((systems.LOOPBACK, port), REPLY_LIMIT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received = bytearray()
        self.request: Request = ("", {})
        self.sent_at = 0.0

    def send(self, request: Request) -> None:
        self.received.clear()
        self.request = request
        self.sent_at = time.monotonic()
        self.socket.sendall(encode(self.port, request))

    def receive(self) -> bytes | None:
        """Returns the body once it is complete."""
        more = self.socket.recv(1 << 20)
        if not more:
            raise RuntimeError("the server has closed a connection")
        self.received += more
        end = self.received.find(b"\r\n\r\n")
        if end < 0:
            return None
        head = bytes(self.received[:end]).lower()
        if len(self.received) < end + 4 + int(head.partition(b"content-length:")[2].split()[0]):
            return None
        body = bytes(self.received[end + 4:])
        if head.split()[1] != b"200" or b'"UnprocessedItems":{"' in body:
            raise RequestError(f"a request has failed: {body[:300]!r}")
        return body

    def call(self, operation: str, **fields: Any) -> Any:
        self.send((operation, fields))
        while (body := self.receive()) is None:
            pass
        return json.loads(body)


class Outcome(NamedTuple):
    latencies_s: list[float]
    seconds: float

    def percentile_ms(self, percent: int) -> float:
        return 1000 * sorted(self.latencies_s)[len(self.latencies_s) * percent // 100]


def run_load(ports: list[int], connections: int, requests: Iterator[Request], seconds: float = float("inf"),
             on_failure: Callable[[RequestError], None] | None = None) -> Outcome:
    """Keeps one request in flight on each connection, until the requests or the time run out.

    A failure would flatter the server, so it ends the run. With `on_failure`, the request is sent again instead.
    """
    latencies = []
    began = time.monotonic()
    with selectors.DefaultSelector() as selector:
        for number, first in zip(range(connections), requests):
            connection = Connection(ports[number % len(ports)])
            selector.register(connection.socket, selectors.EVENT_READ, connection)
            connection.send(first)
        while selector.get_map():
            events = selector.select(REPLY_LIMIT_S)
            if not events:
                raise RuntimeError(f"no reply within {REPLY_LIMIT_S} s")
            for key, _ in events:
                try:
                    if key.data.receive() is None:
                        continue
                except RequestError as error:
                    if on_failure is None:
                        raise
                    on_failure(error)
                    key.data.send(key.data.request)
                    continue
                latencies.append(time.monotonic() - key.data.sent_at)
                if time.monotonic() - began < seconds and (request := next(requests, None)):
                    key.data.send(request)
                else:
                    selector.unregister(key.fileobj)
                    key.data.socket.close()
    return Outcome(latencies, time.monotonic() - began)


class Dynalite(systems.System):  # type: ignore[misc]  # the base class has no annotations
    """One process on LevelDB, which does not sync its writes."""

    def __init__(self, port: int, program: str) -> None:
        super().__init__("dynalite", "dynalite on LevelDB", port)
        self.program = program

    def start(self, folder: str) -> None:
        super().start(folder)
        self._run([self.program, "--host", systems.LOOPBACK, "--port", str(self.ports[0]), "--createTableMs", "0",
                   "--path", os.path.join(folder, "data")])

    def is_ready(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((systems.LOOPBACK, self.ports[0])) == 0
