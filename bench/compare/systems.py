"""The systems that are compared: how each is started, and how one knows that it is ready."""

import os
import shutil
import signal
import socket
import subprocess

import processes

LOOPBACK = "127.0.0.1"
READY_S = 30


def ask(port, *words, timeout_s=1):
    """One RESP command on a connection of its own; the raw answer's first 64 KiB, or b"" when nobody is there."""
    request = b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in
                                                  (word.encode() for word in words))
    try:
        with socket.create_connection((LOOPBACK, port), timeout=timeout_s) as connection:
            connection.sendall(request)
            return connection.recv(65536)
    except OSError:
        return b""


class System:
    """One of the compared. `wait` is the number of replicas that a write waits for by WAIT; 0 for none."""

    peer = None
    wait = 0
    has_collections = True

    def __init__(self, name, description, port):
        self.name = name
        self.description = description
        self.ports = [port]
        self.processes = []
        self.folder = None
        self.wrapper = []  # words to put before each command, such as `env NAME=VALUE`

    def missing(self):
        """Why it cannot be started here, or None."""
        return None

    def start(self, folder):
        """Starts it in a folder of its own; returns at once."""
        self.folder = folder
        os.makedirs(folder)

    def _run(self, command):
        self.processes.append(processes.start([*self.wrapper, *command], os.path.join(self.folder, "log")))

    def is_ready(self):
        return ask(self.ports[0], "PING").startswith(b"+PONG")

    def await_ready(self):
        def check():
            for process in self.processes:
                if process.poll() is not None:
                    raise RuntimeError(f"{self.name} ended with {process.returncode}: {self.last_words()}")
            return self.is_ready()

        processes.await_true(check, READY_S, f"{self.name} ready")

    def last_words(self):
        with open(os.path.join(self.folder, "log"), errors="replace") as file:
            return " / ".join(file.read().strip().splitlines()[-3:])

    def stop(self):
        for process in reversed(self.processes):
            processes.stop(process)
        self.processes = []

    def pids(self):
        return [process.pid for process in self.processes]

    def port_of(self, key: str) -> int:
        """Of the server to which a client that knows the map sends commands on the key."""
        return self.ports[0]

    def has_copies(self):
        """One of its processes may be killed and filled again by the others."""
        return False

    def kill_one(self):
        """The last one, without a warning."""

    def start_it_again(self):
        """Returns at once."""

    def is_whole(self, keys):
        """It has all of them again."""


class Floor(System):
    has_collections = False

    def __init__(self, port, build):
        super().__init__("floor", "finds commands, answers fixed bytes, keeps nothing", port)
        self.binary = os.path.join(build, "resp-floor")

    def missing(self):
        return None if os.access(self.binary, os.X_OK) else f"{self.binary} is not built"

    def start(self, folder):
        super().start(folder)
        self._run([self.binary, str(self.ports[0])])


class Redis(System):
    """redis-server: alone, or with two replicas, each write followed by WAIT 1."""

    def __init__(self, name, description, port, replicas=0, fsync=None):
        super().__init__(name, description, port)
        self.replicas = replicas
        self.fsync = fsync
        self.wait = 1 if replicas else 0

    def missing(self):
        return None if shutil.which("redis-server") else "redis-server is not installed"

    def start(self, folder):
        super().start(folder)
        for number in range(1 + self.replicas):
            os.makedirs(self._data(number))
            self._run(self._command(number))

    def _data(self, number):
        return os.path.join(self.folder, str(number))

    def _command(self, number):
        command = ["redis-server", "--bind", LOOPBACK, "--port", str(self.ports[0] + number), "--dir",
                   self._data(number), "--save", "", "--repl-diskless-sync-delay", "0", "--appendonly",
                   "yes" if self.fsync else "no"]
        if self.fsync:
            command += ["--appendfsync", self.fsync]
        if number > 0:
            command += ["--replicaof", f"{LOOPBACK} {self.ports[0]}"]
        return command

    def is_ready(self):
        if not super().is_ready():
            return False
        # The master's own view: `state=online` is when a replica has the whole data set and is fed.
        return ask(self.ports[0], "INFO", "replication").count(b"state=online") == self.replicas

    def has_copies(self):
        return self.replicas > 0

    def kill_one(self):
        process = self.processes.pop()
        process.kill()
        process.wait()

    def start_it_again(self):
        self._run(self._command(self.replicas))

    def is_whole(self, keys):
        port = self.ports[0] + self.replicas
        return (b"master_link_status:up" in ask(port, "INFO", "replication") and
                ask(port, "DBSIZE").strip() == b":%d" % keys)


class Gramme(System):
    def __init__(self, name, description, port, build, nodes, peer, arguments=()):
        super().__init__(name, description, port)
        self.binary = os.path.join(build, "gramme")
        self.ports = [port + number for number in range(nodes)]
        self.arguments = list(arguments)
        self.peer = peer

    def missing(self):
        return None if os.access(self.binary, os.X_OK) else f"{self.binary} is not built"

    def start(self, folder):
        super().start(folder)
        self.run_nodes()

    def run_nodes(self) -> None:
        self._run([self.binary, "dev", "--nodes", str(len(self.ports)), "--data", os.path.join(self.folder, "data"),
                   "--base-port", str(self.ports[0]), *self.arguments])

    def run_servers(self) -> None:
        """Starts the nodes of a stopped cluster without `gramme dev`."""
        for number in range(1, len(self.ports) + 1):
            self._run([self.binary, "server", "--config", f"{self.folder}/data/node{number}/gramme.conf"])

    def is_ready(self):
        with open(os.path.join(self.folder, "log"), errors="replace") as file:
            if not any(line.strip() == "ready" for line in file):
                return False
        return all(ask(port, "PING").startswith(b"+PONG") for port in self.ports)

    def port_of(self, key: str) -> int:
        told = subprocess.run([self.binary, "key", "explain", key, f"{LOOPBACK}:{self.ports[0]}"],
                              capture_output=True, text=True, check=True).stdout
        first_owner = next(line for line in told.splitlines() if line.startswith(LOOPBACK))
        return int(first_owner.split()[0].rpartition(":")[2])

    def _configuration(self):
        return os.path.join(self.folder, "data", f"node{len(self.ports)}", "gramme.conf")

    def has_copies(self):
        return len(self.ports) > 1

    def kill_one(self):
        for pid, _ in [found for root in self.pids() for found in processes.tree(root)]:
            if self._configuration().encode() in processes.words(pid):
                os.kill(pid, signal.SIGKILL)
        processes.await_true(lambda: not ask(self.ports[-1], "PING"), READY_S, f"{self.name}: one is killed")

    def start_it_again(self):
        self._run([self.binary, "server", "--config", self._configuration()])

    def is_whole(self, keys):
        return subprocess.run([self.binary, "cluster", "wait-healthy", "--timeout", "1",
                               f"{LOOPBACK}:{self.ports[-1]}"], capture_output=True).returncode == 0


def all_systems(build, base_port, shards):
    """In the order of the tables. Each has twenty ports to itself."""
    ports = iter(range(base_port, base_port + 400, 20))
    shards = ["--shards", str(shards)]
    memory = ["--storage", "memory", *shards]
    rocksdb = ["--storage", "rocksdb", *shards]
    return [
        Floor(next(ports), build),
        Redis("redis", "redis-server alone, memory", next(ports)),
        Redis("redis-wait", "redis-server and 2 replicas, WAIT 1, memory", next(ports), 2),
        Redis("redis-wait-everysec", "the same, appendfsync everysec", next(ports), 2, "everysec"),
        Redis("redis-wait-always", "the same, appendfsync always", next(ports), 2, "always"),
        Gramme("gramme-1", "Gramme, 1 node, memory", next(ports), build, 1, "redis", memory),
        Gramme("gramme-3", "Gramme, N=3 R=W=2, memory", next(ports), build, 3, "redis-wait", memory),
        Gramme("gramme-3-interval", "Gramme, N=3 R=W=2, RocksDB, interval", next(ports), build, 3,
               "redis-wait-everysec", [*rocksdb, "--durability", "interval"]),
        Gramme("gramme-3-sync", "Gramme, N=3 R=W=2, RocksDB, sync", next(ports), build, 3,
               "redis-wait-always", [*rocksdb, "--durability", "sync"]),
    ]
