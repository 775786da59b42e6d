"""Three machines on a network that nobody trusts: `gramme init`, and then what it says to type, each node in a network
namespace of its own. Whoever listens on their wires sees no key, no value and no password, and whoever has neither
password nor certificate gets nothing. `make namespaces`, or untrusted_network.py [TEST...]; it needs root."""

import os
import re
import shlex
import socket
import ssl
import subprocess
import sys
import tempfile
import threading

import redis

from harness import BINARY, die_with_parent, eventually, run_tests
from long_runs.namespaces import Network, enter_namespace

NODES = 3
ALL_FRAMES = 3
KEY, VALUE = "a-key-to-listen-for", "a-value-to-listen-for"


class Wires(threading.Thread):
    """All that passes the bridge between the machines."""

    def __init__(self):
        super().__init__(daemon=True)
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_FRAMES))
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 20)
        self.socket.settimeout(0.5)
        self.heard = bytearray()
        self.over = threading.Event()
        self.start()

    def run(self):
        while not self.over.is_set():
            try:
                self.heard += self.socket.recv(1 << 16)
            except TimeoutError:
                continue

    def stop(self):
        self.over.set()
        self.join()
        self.socket.close()
        return bytes(self.heard)


class Machines:
    """What `gramme init` made, each node started on its machine by the line that init has printed."""

    def __init__(self, *options):
        self.folder = tempfile.TemporaryDirectory(prefix="gramme-safe-")
        self.network = Network(NODES)
        self.addresses = [f"10.77.0.{number + 1}" for number in range(NODES)]
        self.said = subprocess.run([BINARY, "init", *self.addresses, *options], cwd=self.folder.name, check=True,
                                   capture_output=True, text=True).stdout
        self.processes = []
        for address, namespace in zip(self.addresses, self.network.namespaces):
            line = re.search(rf"^  (gramme server .*) # {address}:7001$", self.said, re.M)[1]
            self.processes.append(subprocess.Popen([*namespace.enter, *self.typed(line)], stderr=subprocess.DEVNULL,
                                                   preexec_fn=die_with_parent))
        wait = re.search(r"^  (gramme cluster wait-healthy .*)$", self.said, re.M)[1]
        subprocess.run([*self.network.namespaces[0].enter, *self.typed(wait), "--timeout", "60"], check=True,
                       capture_output=True)

    @staticmethod
    def typed(line):
        return [BINARY, *shlex.split(line)[1:]]

    def path(self, *names):
        return os.path.join(self.folder.name, "gramme", *names)

    def password(self):
        with open(self.path("password"), encoding="ascii") as file:
            return file.read().strip()

    def client(self, node, **options):
        return redis.Redis(self.addresses[node], 7001, ssl=True, ssl_ca_certs=self.path("ca", "ca.crt"),
                           decode_responses=True, **options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()
        self.network.close()
        self.folder.cleanup()


def use_by_hand(machines):
    """The line for redis-cli, as it was printed, with a command behind it."""
    line = re.search(r"^  (REDISCLI_AUTH=.* redis-cli .*)$", machines.said, re.M)[1]
    return subprocess.run(["bash", "-c", f"{line} SET {KEY} {VALUE}"], check=True, capture_output=True, text=True).stdout


def test_what_init_says_to_type_makes_a_cluster_that_tells_listeners_nothing():
    wires = Wires()
    with Machines() as machines:
        assert use_by_hand(machines) == "OK\n"
        for node in range(NODES):
            client = machines.client(node, password=machines.password())
            assert client.get(KEY) == VALUE
            client.rpush(f"{KEY}:{node}", VALUE)
        cluster = redis.RedisCluster(machines.addresses[1], 12001, ssl=True, password=machines.password(),
                                     ssl_ca_certs=machines.path("ca", "ca.crt"), decode_responses=True)
        assert cluster.get(KEY) == VALUE
        secrets = [KEY, VALUE, machines.password()]
    heard = wires.stop()
    assert len(heard) > 10000
    assert not [secret for secret in secrets if secret.encode() in heard]


def test_the_wires_of_a_trusted_network_tell_all():
    """So the listener does hear."""
    wires = Wires()
    with Machines("--insecure") as machines:
        redis.Redis(machines.addresses[0], 7001).set(KEY, VALUE)
    assert VALUE.encode() in wires.stop()


def refused(act):
    try:
        act()
    except (redis.RedisError, OSError) as error:
        return str(error) or type(error).__name__
    return None


def test_strangers_get_nothing():
    with Machines() as machines:
        assert "Authentication required" in refused(machines.client(0).ping)
        assert "invalid username-password" in refused(machines.client(1, password="guessed").ping)
        assert "speaks TLS" in refused(redis.Redis(machines.addresses[2], 7001).ping)
        context = ssl.create_default_context(cafile=machines.path("ca", "ca.crt"))
        context.set_alpn_protocols(["gramme/0"])  # as a node does
        with socket.create_connection((machines.addresses[0], 17001), 10) as plain:
            said = refused(lambda: context.wrap_socket(plain, server_hostname=machines.addresses[0]).recv(1))
            assert "certificate required" in said.lower().replace("_", " "), said


def test_a_user_who_is_switched_off_is_gone_everywhere():
    with Machines() as machines:
        operator = machines.client(0, password=machines.password())
        operator.acl_setuser("shop", enabled=True, passwords=["+of the shop"], keys=["*"], categories=["+@all"])
        shop = machines.client(2, username="shop", password="of the shop")
        assert shop.set("cart", "apples")
        listener = shop.pubsub()
        listener.subscribe("orders")
        operator.acl_setuser("shop", enabled=False, reset_keys=False)
        eventually(lambda: refused(lambda: listener.get_message(timeout=0.1)) is not None, 10, "its connection ends")
        assert "invalid username-password" in refused(shop.ping)


if __name__ == "__main__":
    sys.exit(enter_namespace(__file__, lambda: run_tests(globals())))
