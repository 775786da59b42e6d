"""Measures how long a script over many keys takes, and how long another client waits meanwhile."""

import socket
import time
from concurrent.futures import ThreadPoolExecutor

SET_DECLARED = "for i, key in ipairs(KEYS) do redis.call('SET', key, i) end return #KEYS"
DELETE_UNDECLARED = "local n = 0 for i = 1, ARGV[1] do n = n + redis.call('DEL', 'long:' .. i) end return n"
OTHER_CLIENT_PERIOD_S = 0.005
TIMEOUT_S = 600


def encode(*words: object) -> bytes:
    return (f"*{len(words)}\r\n" + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)).encode()


def round_trip_ms(connection: socket.socket, request: bytes, expected: bytes) -> float:
    began = time.monotonic()
    connection.sendall(request)
    reply = connection.recv(4096)
    if reply != expected:
        raise RuntimeError(f"the reply to {request[:60]!r} is {reply!r} instead of {expected!r}")
    return (time.monotonic() - began) * 1000


def measure_script(port: int, request: bytes, count: int) -> tuple[float, float]:
    """Returns the script's time and the p99 of another client's SETs. A slow SET also counts for those that it has
    delayed, so a server that stalls cannot hide that."""
    waits_ms: list[float] = []
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as client, \
            socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as other, ThreadPoolExecutor() as pool:
        script = pool.submit(round_trip_ms, client, request, b":%d\r\n" % count)
        due = time.monotonic()
        while not waits_ms or not script.done():
            time.sleep(max(due - time.monotonic(), 0))
            round_trip_ms(other, encode("SET", f"other:{len(waits_ms) % 100}", "x"), b"+OK\r\n")
            answered = time.monotonic()
            while due <= answered:
                waits_ms.append((answered - due) * 1000)
                due += OTHER_CLIENT_PERIOD_S
        return script.result(), sorted(waits_ms)[len(waits_ms) * 99 // 100]


def measure(port: int, count: int) -> dict[str, float]:
    requests = {
        "`SET` of declared keys": encode("EVAL", SET_DECLARED, count, *(f"long:{i + 1}" for i in range(count))),
        "`DEL` of undeclared keys": encode("EVAL", DELETE_UNDECLARED, 0, count),
    }
    figures = {}
    for name, request in requests.items():
        figures[name], figures[f"{name}: another client's p99"] = measure_script(port, request, count)
    return figures
