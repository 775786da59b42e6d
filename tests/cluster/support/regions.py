"""A cluster with regions, on loopback and without root.

Each node advertises a port of a proxy as its peer address. The proxy learns from the handshake which node has dialled.
Between regions it delays and counts the bytes, and holds them back while the regions are separated.

As a program, this file is that proxy. It takes one JSON command on each line of its input.
"""

import asyncio
import json
import socket
import subprocess
import sys
import time

from harness import DETECTING, IS_TEST, ROOT, SHIPPED, Cluster, die_with_parent, free_ports

NODE_ID_IN_HELLO = slice(40, 56)


class Proxy:
    def __init__(self, delay):
        self.delay = delay
        self.regions = {}
        self.connected = asyncio.Event()
        self.connected.set()
        self.bytes = 0
        self.tasks = set()

    async def deliver(self, queue, writer, is_long):
        while True:
            due, data = await queue.get()
            if is_long:
                await asyncio.sleep(due - time.monotonic())
                await self.connected.wait()
                self.bytes += len(data)
            if not data:
                return
            writer.write(data)
            await writer.drain()

    async def collect(self, reader, queue):
        data = True
        while data:
            try:
                data = await reader.read(1 << 18)
            except OSError:
                data = b""
            await queue.put((time.monotonic() + self.delay, data))

    async def serve(self, reader, writer, port, region):
        self.tasks.add(asyncio.current_task())
        writers, tasks = [writer], []
        try:
            hello = await reader.readexactly(NODE_ID_IN_HELLO.stop)
            is_long = self.regions[hello[NODE_ID_IN_HELLO].hex()] != region
            if is_long and not self.connected.is_set():
                return
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
            writers.append(far_writer)
            writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            there, back = asyncio.Queue(256), asyncio.Queue(256)
            there.put_nowait((time.monotonic() + self.delay, hello))
            tasks = [asyncio.create_task(work) for work in (
                self.deliver(there, far_writer, is_long), self.deliver(back, writer, is_long),
                self.collect(reader, there), self.collect(far_reader, back))]
            await asyncio.wait(tasks[:2], return_when=asyncio.FIRST_COMPLETED)
        except (OSError, EOFError):
            pass
        finally:
            for task in tasks:
                task.cancel()
            for end in writers:
                end.close()
            await asyncio.gather(*tasks, return_exceptions=True)
            self.tasks.discard(asyncio.current_task())

    async def add(self, node_id, region, advertised, port):
        self.regions[node_id] = region
        await asyncio.start_server(lambda *ends: self.serve(*ends, port, region), "127.0.0.1", advertised)

    async def run(self):
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, *arguments = json.loads(line)
            if command == "add":
                await self.add(*arguments)
            elif command == "separate":
                self.connected.clear()
            elif command == "heal":
                self.connected.set()
            print(self.bytes, flush=True)


class RegionCluster(Cluster):
    """`sizes` gives each region's number of nodes, and `regions` lists those nodes. With `declared=False` there are no
    region lines, as in a cluster that is yet to become a region."""

    timeouts = DETECTING if IS_TEST else SHIPPED

    def __init__(self, sizes=None, replicas=3, round_trip_ms=80, settings=None, room=0, declared=True, timeouts=None,
                 dynamodb=False, shipped=False):
        sizes = sizes or {"east": 3, "west": 3}
        count = sum(sizes.values())
        defaults = {} if shipped else {"partitions": 64}
        super().__init__(count, start=False, room=room, timeouts=timeouts, dynamodb=dynamodb, shipped=shipped,
                         settings={**defaults, **(settings or {})})
        self.proxy = subprocess.Popen([sys.executable, "-m", __name__, str(round_trip_ms / 2000)],
                                      cwd=ROOT + "/tests/cluster", text=True,
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        self.proxy_port = free_ports(count + room)
        self.regions = {}
        names = [name for name, size in sizes.items() for _ in range(size)]
        self.direct_ports = {}
        for node, name in zip(self.nodes, names):
            self.place(node, name)
        lines = {f"region {name}": replicas for name in sizes} if declared else {"replicas": replicas}
        for node in self.nodes:
            self.write_config(node, {**lines, **self.peer_settings(node)})
        self.start_new()
        self.wait_connected()

    def command(self, *words):
        self.proxy.stdin.write(json.dumps(words) + "\n")
        self.proxy.stdin.flush()
        return int(self.proxy.stdout.readline())

    def place(self, node, region):
        """Puts the node behind the proxy."""
        port, node.peer_port = node.peer_port, self.proxy_port + node.index
        node.zone = f"{region}/z{node.index}"
        self.regions.setdefault(region, []).append(node)
        self.command("add", node.id, region, node.peer_port, port)
        self.direct_ports[node.index] = port

    def peer_settings(self, node):
        """Nodes of one region bypass the proxy."""
        routes = {f"peer-route {other.host}:{other.peer_port}": f"{other.host}:{self.direct_ports[other.index]}"
                  for other in self.regions[node.zone.split("/")[0]]}
        return {"listen-peers": f"{node.host}:{self.direct_ports[node.index]}", **routes}

    def start_newcomers(self, region, count, seeds):
        """Starts nodes that wait to join that region."""
        newcomers = [self.add_node(seeds) for _ in range(count)]
        for node in newcomers:
            self.place(node, region)
        for node in newcomers:
            self.write_config(node, self.peer_settings(node), seeds)
            node.start()
        return newcomers

    def separate(self):
        self.command("separate")

    def heal(self):
        self.command("heal")

    def bytes_between_regions(self):
        return self.command("count")

    def close(self):
        super().close()
        self.proxy.kill()
        self.proxy.wait()


def ask(node, *words):
    """Repeats a command that was refused without any effect, or a plain SET in doubt, as on a busy machine."""
    return node.ask(*words, idempotent=words[0] == "SET" and len(words) == 3)


if __name__ == "__main__":
    asyncio.run(Proxy(float(sys.argv[1])).run())
