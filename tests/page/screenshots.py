#!/usr/bin/python3
"""Makes the picture in docs/operations/monitoring.md: three nodes under a light load, one of which is then killed.
Other pictures, useful for work on the page, are left in build.

Usage: screenshots.py [SECONDS]   of work that the charts show; 60 unless told
"""

import contextlib
import math
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
import types

from browser import DESKTOP, PHONE, browser
from harness import BINARY, ROOT, ReplyError, Resp, die_with_parent, eventually

BASE_PORT = 7001
NODES = 3
PICTURES = os.path.join(ROOT, "docs", "images")


def work(stops):
    """What shops do, in waves."""
    connections = {}
    chance = random.Random(1)
    while not stops.is_set():
        port = BASE_PORT + chance.randrange(NODES)
        user = chance.randrange(500)
        command = chance.choices([("GET", f"user:{user}"), ("SET", f"user:{user}", "x" * 100),
                                  ("HINCRBY", f"cart:{user}", "pears", 1), ("ZINCRBY", "sold", 1, f"item:{user % 20}"),
                                  ("MGET", *(f"user:{each}" for each in range(user, user + 20)))], [60, 20, 10, 7, 3])[0]
        try:
            connections[port] = connections.get(port) or Resp(port)
            connections[port].command(*command)
        except (OSError, ReplyError, ValueError):
            connections.pop(port, None)
        time.sleep(0.002 * (1.5 + math.sin(time.monotonic() / 7)))


@contextlib.contextmanager
def shop(folder):
    """The nodes' processes, while it is open."""
    dev = subprocess.Popen([BINARY, "dev", "--data", folder, "--base-port", str(BASE_PORT), "--storage", "memory"],
                           stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
    stops = threading.Event()
    worker = threading.Thread(target=work, args=(stops,))
    try:
        lines = list(iter(dev.stdout.readline, "ready\n"))
        worker.start()
        yield [int(line.split()[3]) for line in lines if line.startswith("node") and "127.0.0.1" in line]
    finally:
        stops.set()
        if worker.is_alive():
            worker.join()
        dev.send_signal(signal.SIGTERM)
        dev.wait()


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    first = types.SimpleNamespace(host="127.0.0.1", http_port=BASE_PORT + 1000)
    with tempfile.TemporaryDirectory() as folder, shop(os.path.join(folder, "data")) as nodes, browser() as page:
        page.open(first)
        time.sleep(seconds)
        page.save(os.path.join(ROOT, "build", "page.png"))
        os.kill(nodes[-1], signal.SIGKILL)
        eventually(lambda: page.run("return document.body.dataset.tone") == "degraded", 30, "a member is missed")
        time.sleep(10)
        for name, size, is_dark in (("page-degraded.png", DESKTOP, True), ("../../build/page-phone.png", PHONE, False)):
            page.look(size, is_dark)
            time.sleep(1)
            page.save(os.path.join(PICTURES, name))


if __name__ == "__main__":
    main()
