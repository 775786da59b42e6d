"""The systems of bench/large. Each is three processes that can stop, and start again on the same data."""

import json
import subprocess
import time
from pathlib import Path
from typing import Any

import processes as untyped_processes
import systems as untyped_systems

processes: Any = untyped_processes
systems: Any = untyped_systems

LOOPBACK = "127.0.0.1"
SERVERS = 3
DYNAMODB_PORT_OFFSET = 2000
PATIENCE_S = 1800


def info(port: int, section: str) -> dict[str, str]:
    """Returns the fields of an INFO section, or nothing if the server does not answer."""
    lines = systems.ask(port, "INFO", section, timeout_s=10).decode(errors="replace").splitlines()
    return {name: value for name, _, value in (line.partition(":") for line in lines)}


class System:
    name = ""
    wait = 0  # the argument of the WAIT that follows each write, or 0 for no WAIT

    def __init__(self, folder: Path, port: int) -> None:
        self.folder = folder
        self.ports = [port]  # the ports that clients use
        self.memory_mb = 0
        self.servers: list[subprocess.Popen[bytes]] = []

    def prepare(self, number: int) -> list[str]:
        """Creates the files that a server needs, and returns its command line."""
        raise NotImplementedError

    def is_healthy(self) -> bool:
        raise NotImplementedError

    def start_server(self) -> None:
        number = len(self.servers)
        self.servers.append(processes.start(self.prepare(number), self.folder / f"{number}.log"))

    def start(self, memory_mb: int) -> None:
        self.memory_mb = memory_mb
        self.folder.mkdir(parents=True, exist_ok=True)
        for _ in range(SERVERS):
            self.start_server()
        self.await_healthy()

    def await_healthy(self) -> None:
        def check() -> bool:
            for number, server in enumerate(self.servers):
                if server.poll() is not None:
                    log = (self.folder / f"{number}.log").read_text(errors="replace")
                    raise RuntimeError(f"{self.name} exited with {server.returncode}: {log[-500:]}")
            return self.is_healthy()

        processes.await_true(check, PATIENCE_S, f"{self.name} is healthy")

    def stop(self) -> None:
        while self.servers:
            processes.stop(self.servers.pop(), patience_s=120)

    def pids(self) -> list[int]:
        return [server.pid for server in self.servers]


class PrimaryWithReplicas(System):
    wait = 1

    def common_arguments(self, number: int) -> list[str]:
        data = self.folder / str(number)
        data.mkdir(exist_ok=True)
        arguments = ["--bind", LOOPBACK, "--port", str(self.ports[0] + number), "--dir", str(data)]
        return arguments + (["--slaveof", f"{LOOPBACK} {self.ports[0]}"] if number > 0 else [])

    def is_healthy(self) -> bool:
        """A replica reports its link as up before it receives writes, so this waits for a write to arrive."""
        token = f"pid {self.servers[0].pid}"
        systems.ask(self.ports[0], "SET", "started", token)
        return all(token.encode() in systems.ask(self.ports[0] + number, "GET", "started")
                   for number in range(1, SERVERS))


class Redis(PrimaryWithReplicas):
    name = "Redis"

    def prepare(self, number: int) -> list[str]:
        return ["redis-server", *self.common_arguments(number), "--save", "", "--repl-diskless-sync-delay", "0",
                "--appendonly", "yes", "--appendfsync", "everysec"]


class Kvrocks(PrimaryWithReplicas):
    name = "Kvrocks"

    def prepare(self, number: int) -> list[str]:
        """Kvrocks has no overall memory limit. Its block cache gets half the budget, and its memtables a quarter."""
        return ["kvrocks", *self.common_arguments(number), "--workers", "1", "--log-dir", "stdout",
                "--rocksdb.block_cache_size", str(self.memory_mb // 2),
                "--rocksdb.write_buffer_size", str(min(64, self.memory_mb // 8)),
                "--rocksdb.max_write_buffer_number", "2"]

    def start(self, memory_mb: int) -> None:
        super().start(memory_mb)
        if b"wait" not in systems.ask(self.ports[0], "COMMAND", "INFO", "wait"):
            raise RuntimeError("this version of Kvrocks has no WAIT command; use 2.14 or later")


class Gramme(System):
    name = "Gramme"

    def __init__(self, folder: Path, port: int, build: Path, settings: list[str]) -> None:
        super().__init__(folder, port)
        self.ports = [port + number for number in range(SERVERS)]
        self.binary = str(build / "gramme")
        self.settings = settings

    def run(self, *words: str | Path) -> str:
        done = subprocess.run([self.binary, *words], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"gramme {words[0]} {words[1]} failed: {done.stderr}")
        return done.stdout

    def address(self, number: int) -> str:
        return f"{LOOPBACK}:{self.ports[0] + number}"

    def node_folder(self, number: int) -> Path:
        return self.folder / f"node{number + 1}"

    def prepare(self, number: int) -> list[str]:
        if not self.node_folder(0).exists():
            self.run("init", *map(self.address, range(SERVERS)), "--folder", self.folder)
        configuration = self.node_folder(number) / "gramme.conf"
        original = configuration.with_suffix(".original")
        if not original.exists():
            original.write_text(configuration.read_text())
        settings = {line.split()[0]: line for line in
                    ["durability interval", "shards 1", f"memory-limit {self.memory_mb}mb",
                     f"dynamodb-port {self.ports[0] + number + DYNAMODB_PORT_OFFSET}", *self.settings]}
        kept = [line for line in original.read_text().splitlines() if line.partition(" ")[0] not in settings]
        configuration.write_text("\n".join([*kept, *settings.values(), ""]))
        return [self.binary, "server", "--config", str(configuration)]

    def is_healthy(self) -> bool:
        return subprocess.run([self.binary, "cluster", "wait-healthy", "--timeout", "5", self.address(0)],
                              capture_output=True, check=False).returncode == 0

    def purged_copies(self) -> int:
        return sum(int(info(port, "everything")["gramme_tombstones_reaped"]) for port in self.ports)

    def has_nothing_due(self) -> bool:
        time.sleep(1)  # frequent INFO commands would add to the CPU time that is being measured
        return all(info(port, "everything")["gramme_tombstone_partitions"] == "0" for port in self.ports)

    def await_join(self, seconds: float) -> bool:
        try:
            return subprocess.run([self.binary, "cluster", "watch", self.address(0)], capture_output=True,
                                  timeout=seconds, check=False).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def stage_join(self) -> str:
        """Starts another node, stages its join, and returns the digest of the plan."""
        address = self.address(len(self.servers))
        self.run("init", address, "--join", self.node_folder(0) / "gramme.conf",
                 "--folder", self.node_folder(len(self.servers)))
        self.start_server()
        processes.await_true(lambda: address.encode() in systems.ask(self.ports[0], "GRAMME.MEMBERS"),
                             60, "the new node is waiting to join")
        self.run("cluster", "join", address, self.address(0))
        return str(json.loads(self.run("cluster", "plan", "--json", self.address(0)))["digest"])
