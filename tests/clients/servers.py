"""The servers that clients are run against: Gramme, and Redis itself, which shows whether a check asks for what Redis
gives."""

import os
import shutil
import subprocess
import sys
import tempfile

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TESTS, "cluster"))
# pylint: disable=wrong-import-position
from support import certificates
import harness


USER, PASSWORD = "matrix", "of-the-clients"
MOVED_OFFSET = 8  # within the ports that the harness keeps for one cluster

# The server that Gramme is compared with: the named one, Redis 7.4 from scripts/install-redis, or the system's.
REDIS = (os.environ.get("GRAMME_TEST_REDIS") or shutil.which(os.path.join(TESTS, "../build/redis/bin/redis-server"))
         or "redis-server")


class RedisNode(harness.Node):
    """redis-server, a member of a Redis Cluster unless it is alone."""

    def start(self):
        os.makedirs(self.folder, exist_ok=True)
        alone = len(self.cluster.nodes) == 1
        arguments = [self.cluster.program, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.folder]
        arguments += ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        arguments += ["--cluster-enabled", "no" if alone else "yes"]
        if not alone:
            arguments += ["--cluster-node-timeout", "1000", "--cluster-require-full-coverage", "no"]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            preexec_fn=harness.die_with_parent)

    def is_ready(self):
        try:
            with self.connect() as connection:
                if len(self.cluster.nodes) == 1:
                    return connection.command("PING") == "PONG"
                return b"cluster_state:ok" in connection.command("CLUSTER", "INFO")
        except (OSError, harness.ReplyError, ValueError):
            return False

    def is_listening(self):
        try:
            with self.connect() as connection:
                return connection.command("PING") == "PONG"
        except (OSError, harness.ReplyError, ValueError):
            return False


class RedisCluster(harness.Cluster):
    def __init__(self, nodes=3, program=REDIS):
        super().__init__(nodes=0, start=False)
        self.program = program
        self.base_port = harness.free_ports(nodes)
        self.nodes = [RedisNode(self, index) for index in range(nodes)]
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            harness.wait_until(node.is_listening, f"redis-server listens: {node.log}")
        if nodes > 1:
            addresses = [f"127.0.0.1:{node.port}" for node in self.nodes]
            subprocess.run(["redis-cli", "--cluster", "create", *addresses, "--cluster-yes"], check=True, timeout=30,
                           stdout=subprocess.DEVNULL)
        self.wait_ready()


class Reference:
    """The name and version of a redis-server or valkey-server."""

    def __init__(self, program):
        banner = subprocess.check_output([program, "--version"], text=True)
        self.name = banner.split()[0].lower()
        self.version = tuple(int(part) for part in banner.split("v=")[1].split(".")[:2])

    def has(self, **since):
        """For example has(redis=(8, 4), valkey=(9, 0))."""
        return self.name in since and self.version >= since[self.name]


def ports(cluster):
    return [node.port for node in cluster.nodes]


def share_ports(server, ports_of_nodes):
    """Where each node tells of its own keys, not of all: whoever asks every node adds up."""
    return [port + (MOVED_OFFSET if server == "gramme" else 0) for port in ports_of_nodes]


class Secure:
    """What clients need who speak TLS and log in."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="gramme-secure-")
        self.authority = certificates.Authority(self.folder.name)

    def settings(self):
        return {**self.authority.settings(self.authority.sign("node")), "user": f"{USER} on >{PASSWORD} ~* &* +@all"}

    def told(self):
        return {"authority": self.authority.certificate, "user": USER, "password": PASSWORD}


def start_gramme(secure=None):
    """The cluster for cluster-aware clients, and the one for others: the same, since any node takes any request. It is
    configured as new ones are: cluster clients are given the ordinary ports, and find those that are for them."""
    settings = {"answers-for": "cluster", "moved-port-offset": MOVED_OFFSET, **(secure.settings() if secure else {})}
    cluster = harness.Cluster(nodes=3, settings=settings, room=MOVED_OFFSET)
    return cluster, cluster


def start_redis():
    return RedisCluster(3), RedisCluster(1)
