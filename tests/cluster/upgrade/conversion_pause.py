"""conversion_pause.py COUNT KIND...: how long three nodes answer BUSY for a collection that GRAMME_0_2_0 has paged."""

import sys
import time

from harness import BINARY, encode, eventually, replies
from upgrade.old_collections import is_busy
from upgrade.upgrade_from_0_2_0 import SETTINGS, old_cluster, run
from workloads.rolling import wait_healthy

COMMANDS = {"hash": ("HSET", "HLEN"), "set": ("SADD", "SCARD"), "zset": ("ZADD", "ZCARD"), "list": ("RPUSH", "LLEN")}


def measure(kind, count):
    add, length = COMMANDS[kind]
    with old_cluster(3, SETTINGS) as cluster:
        nodes = cluster.nodes
        for first in range(0, count, 1000):
            run(nodes[0], [(add, "key", *[word for number in range(first, first + 1000) for word in
                                          ([number] if kind in ("hash", "zset") else []) + [f"element {number:012}"]])])
        wait_healthy(nodes[0])
        for node in nodes:
            assert node.stop(120) == 0
            node.binary = BINARY
        cluster.start()
        began = time.monotonic()
        eventually(lambda: not is_busy(replies(nodes[0], [encode(length, "key")])[0]), 600, "the key is converted")
        print(f"{kind} of {count}: BUSY for {time.monotonic() - began:.1f} s", flush=True)
        assert replies(nodes[1], [encode(length, "key")]) == [count]


if __name__ == "__main__":
    for name in sys.argv[2:]:
        measure(name, int(sys.argv[1]))
