"""Runs real nodes on this machine for the tests of this folder: configurations in a temporary folder, free ports on
loopback, processes that are gone when the test is, however it ends.

Start the programs in the subfolders with scripts/run-script, which puts this folder on the import path.

GRAMME names the binary; without it, build/release/gramme beside the sources. With
GRAMME_TEST_CONSISTENCY=linearizable, every cluster's default keyspace is linearizable, unless the test chooses.

A program named test_*.py must pass on a busy machine, so its clusters get long timeouts, 64 partitions and, if there is
room, a temporary folder in memory. Benchmarks and acceptance runs get the shipped defaults and a real disk.
"""

import atexit
import collections
import contextlib
import ctypes
import glob
import os
import pathlib
import random
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BINARY = os.environ.get("GRAMME", os.path.join(ROOT, "build", "release", "gramme"))
PEER_PORT_OFFSET = 10000
HTTP_PORT_OFFSET = 1000
DYNAMODB_PORT_OFFSET = 2000
DEV_MOVED_PORT_OFFSET = 5000
# All that a node may listen on.
PORT_OFFSETS = (0, HTTP_PORT_OFFSET, DYNAMODB_PORT_OFFSET, DEV_MOVED_PORT_OFFSET, PEER_PORT_OFFSET)
# No port of one of these thousands, with any of the offsets, is that of another with any. The last one is used only as far
# as its ports lie below the range from which the kernel gives ports to clients.
PORT_THOUSANDS = (10000, 16000, 22000)
FIRST_EPHEMERAL_PORT = 32768
PORTS_A_BLOCK = 20
BROWSERS_REFUSE_PORT = 10080  # the only one of the Fetch standard's bad ports that lies in these ranges
WINDOW = 400  # requests under way on a connection
BATCH = 100  # requests in one write
_clusters = []
_claims = []

IS_TEST = os.path.basename(sys.argv[0]).startswith("test_")
# An installed node has a shard for each processor, and a single shard hides some faults from clients.
SHARDS = 2 if os.path.basename(os.path.dirname(os.path.abspath(sys.argv[0]))) == "clients" else 1
# No test waits this long unless it is going to fail.
WAIT_SECONDS = int(os.environ.get("GRAMME_TEST_WAIT_SECONDS", 120))
LINEARIZABLE = {"consistency": "linearizable", "durability": "sync"}

Timeouts = collections.namedtuple("Timeouts", "deadline_ms extra_silence_ms")
PATIENT = Timeouts(10000, 30000)  # a node is unreachable only if its connections close, as when it is killed
DETECTING = Timeouts(10000, 1500)  # for tests that pause a node or partition the network
SHIPPED = Timeouts(None, 0)  # for tests of the timeouts themselves

DISK_FOLDER = os.environ.get("TMPDIR", "/var/tmp")  # Debian 13 keeps /tmp in memory
MEMORY_FOLDER = "/dev/shm"
MEMORY_FOLDER_BYTES_MIN = 4 << 30


def _can_use_memory_folder():
    if not os.access(MEMORY_FOLDER, os.W_OK):
        return False
    status = os.statvfs(MEMORY_FOLDER)
    return status.f_bavail * status.f_frsize >= MEMORY_FOLDER_BYTES_MIN and not status.f_flag & os.ST_NOEXEC


if IS_TEST and _can_use_memory_folder():
    tempfile.tempdir = MEMORY_FOLDER
if IS_TEST:  # for nodes that other programs start, such as `gramme dev`
    os.environ["GRAMME_EXTRA_SILENCE_MS"] = str(DETECTING.extra_silence_ms)


# --- RESP over a plain socket -----------------------------------------------------------------------------------------

class ReplyError(Exception):
    """An error reply."""


def read_reply(file, errors_raise=True):
    """Error replies are raised, or returned like others."""
    return finish_reply(file, file.readline(), errors_raise)


def read_items(file, count, finish, *arguments):
    """Reads the items of an array. Most are bulk strings, which get a fast path; finish(file, line, *arguments) reads
    any other."""
    items = []
    for _ in range(count):
        line = file.readline()
        if b"$0" < line < b"$:":
            items.append(file.read(int(line[1:])))
            if file.read(2) != b"\r\n":
                raise ConnectionError("the connection ended within a bulk string")
        else:
            items.append(finish(file, line, *arguments))
    return items


def finish_reply(file, line, errors_raise):
    """Reads the reply that begins with the line."""
    if not line.endswith(b"\r\n"):
        raise ConnectionError("the connection ended within a reply")
    kind, rest = line[:1], line[1:-2]
    if kind == b"+":
        return rest.decode()
    if kind == b"-":
        error = ReplyError(rest.decode(errors="replace"))
        if errors_raise:
            raise error
        return error
    if kind == b":":
        return int(rest)
    if kind == b"$":
        size = int(rest)
        if size < 0:
            return None
        data = file.read(size)
        if file.read(2) != b"\r\n":
            raise ConnectionError("the connection ended within a bulk string")
        return data
    if kind == b"*":
        count = int(rest)
        return None if count < 0 else read_items(file, count, finish_reply, errors_raise)
    raise ValueError(f"not a reply: {line!r}")


class Resp:
    """A connection that speaks RESP2, or whatever bytes a test wants to say."""

    def __init__(self, port, timeout=WAIT_SECONDS, host="127.0.0.1"):
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb", 1 << 16)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, data):
        self.socket.sendall(data)

    def read_reply(self, errors_raise=True):
        return read_reply(self.file, errors_raise)

    def command(self, *words):
        self.send(encode(*words))
        return self.read_reply()

    def closed_within(self, seconds):
        """True when the other end closes; what it sends before is read and dropped."""
        deadline = time.monotonic() + seconds
        try:
            while time.monotonic() < deadline:
                self.socket.settimeout(max(0.01, deadline - time.monotonic()))
                if not self.socket.recv(1 << 16):
                    return True
        except TimeoutError:
            return False
        except OSError:
            return True
        return False


class RetryingClient:
    """For tests with faults. It repeats a command that the node refused without any effect. After INDOUBT or a broken
    connection it repeats the command only if that is `idempotent`. Any other reply is final."""

    REFUSALS = ("BUSY", "LOADING", "NOQUORUM", "NOREPLICAS", "TRYAGAIN")

    @classmethod
    def may_repeat(cls, reply, idempotent):
        code = str(reply).split()[0] if isinstance(reply, ReplyError) else None
        return code in cls.REFUSALS or (idempotent and code == "INDOUBT")

    def __init__(self, node, idempotent=False):
        self.node = node
        self.idempotent = idempotent
        self.connection = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.connection is not None:
            self.connection.close()
            self.connection = None

    def command(self, *words):
        deadline = time.monotonic() + WAIT_SECONDS
        while True:
            try:
                self.connection = self.connection or self.node.connect()
                return self.connection.command(*words)
            except ReplyError as error:
                if not self.may_repeat(error, self.idempotent) or time.monotonic() > deadline:
                    raise
            except OSError:
                was_sent = self.connection is not None
                self.close()
                if was_sent and not self.idempotent or time.monotonic() > deadline:
                    raise
            time.sleep(0.05)


def encode(*words):
    parts = [b"*%d\r\n" % len(words)]
    for word in words:
        if not isinstance(word, bytes):
            word = str(word).encode()
        parts.append(b"$%d\r\n%s\r\n" % (len(word), word))
    return b"".join(parts)


def pipelined(node, requests, on_reply, timeout=WAIT_SECONDS):
    """Sends the requests, at most WINDOW ahead of their replies; on_reply(n, reply) in order. Ends at the end of the
    requests or of the connection; how many were answered."""
    answered = 0
    try:
        with node.connect(timeout) as connection:
            room = threading.Semaphore(WINDOW // BATCH)
            over = threading.Event()

            def send():
                with contextlib.suppress(OSError):
                    for first in range(0, len(requests), BATCH):
                        room.acquire()
                        if over.is_set():
                            return
                        connection.send(b"".join(requests[first:first + BATCH]))

            sender = threading.Thread(target=send, daemon=True)
            sender.start()
            try:
                while answered < len(requests):
                    on_reply(answered, connection.read_reply(errors_raise=False))
                    answered += 1
                    if answered % BATCH == 0:
                        room.release()
            finally:
                over.set()
                room.release()
                sender.join(10)
    except OSError:
        pass
    return answered


def replies(node, requests, timeout=WAIT_SECONDS):
    """The reply to each of the requests; errors are among them."""
    found = []
    answered = pipelined(node, requests, lambda _, reply: found.append(reply), timeout)
    assert answered == len(requests), f"node {node.index}: {answered} of {len(requests)} answers"
    return found


# --- nodes ------------------------------------------------------------------------------------------------------------

def die_with_parent():
    ctypes.CDLL("libc.so.6").prctl(1, signal.SIGKILL)


def _is_free(port):
    if port == BROWSERS_REFUSE_PORT:
        return False
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def _claim(port):
    """False when another process of tests has the block of ports that begins there. The claim ends with this one."""
    claim = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    try:
        claim.bind(("127.0.0.1", port))
    except OSError:
        claim.close()
        return False
    _claims.append(claim)
    return True


def free_ports(count):
    """The first of `count` ports in a row that are free, and that no other test is given; so are those that lie any of
    PORT_OFFSETS above them."""
    bases = [base for first in PORT_THOUSANDS for base in range(first, first + 1000 - max(count - 1, 0), PORTS_A_BLOCK)
             if base + count + max(PORT_OFFSETS) <= FIRST_EPHEMERAL_PORT]
    for base in random.sample(bases, len(bases)):
        if (all(_claim(block) for block in range(base, base + max(count, 1), PORTS_A_BLOCK)) and
                all(_is_free(port + offset) for port in range(base, base + count) for offset in PORT_OFFSETS)):
            return base
    raise RuntimeError("no free ports")


def _named(reply):
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


class Node:
    def __init__(self, cluster, index):
        self.zone = f"zone-{index % cluster.zones if cluster.zones else index}"
        self.weight = 1
        self.cluster = cluster
        self.index = index
        self.port = cluster.base_port + index
        self.peer_port = self.port + PEER_PORT_OFFSET
        self.http_port = self.port + HTTP_PORT_OFFSET
        self.dynamodb_port = self.port + DYNAMODB_PORT_OFFSET
        self.host = self.peer_host = cluster.host
        self.begin_with = []  # the words of a command that runs the binary elsewhere
        self.binary = BINARY
        self.id = os.urandom(16).hex()
        self.folder = os.path.join(cluster.folder, f"node-{index}")
        self.config = os.path.join(cluster.folder, f"node-{index}.conf")
        self.log = os.path.join(cluster.folder, f"node-{index}.log")
        self.environment = {}
        self.process = None

    def start(self):
        environment = {**os.environ, "GRAMME_EXTRA_SILENCE_MS": str(self.cluster.timeouts.extra_silence_ms),
                       **self.environment}
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*self.begin_with, self.binary, "server", "--config", self.config],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment,
                                            preexec_fn=die_with_parent)

    def rewrite_config(self, *changes):
        """Each change is what stands there, and what is to stand there instead."""
        with open(self.config, encoding="utf-8") as file:
            text = file.read()
        for before, after in changes:
            text = text.replace(before, after)
        with open(self.config, "w", encoding="utf-8") as file:
            file.write(text)

    def replace_disk(self):
        """Deletes the data of a stopped node, and lets the node start without it, as an operator does."""
        shutil.rmtree(self.folder, ignore_errors=True)
        os.mkdir(self.folder, 0o700)
        with open(os.path.join(self.folder, "new-node"), "wb"):
            pass

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.process.wait()

    def stop(self, seconds=WAIT_SECONDS):
        """A clean stop; its exit code."""
        self.signal(signal.SIGTERM)
        return self.process.wait(seconds)

    def pause(self):
        """Until all of its threads have stopped: on a busy machine some go on for a tenth of a second, and answer."""
        self.signal(signal.SIGSTOP)
        wait_until(lambda: set(self.thread_states()) <= {"T", "t"}, f"node {self.index} has stopped")

    def thread_states(self):
        tasks = f"/proc/{self.process.pid}/task"
        for thread in os.listdir(tasks):
            with contextlib.suppress(OSError), open(f"{tasks}/{thread}/stat", errors="replace") as file:  # it may end
                yield file.read().rpartition(")")[2].split()[0]

    def resume(self):
        self.signal(signal.SIGCONT)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def connect(self, timeout=WAIT_SECONDS):
        return Resp(self.port, timeout, self.host)

    def connect_to_stay(self):
        """A node that can serve no key closes its connections, but not those that have sent READONLY."""
        connection = self.connect()
        connection.command("READONLY")
        return connection

    def ask(self, *words, idempotent=False):
        """Sends one command through a RetryingClient."""
        with RetryingClient(self, idempotent) as client:
            return client.command(*words)

    def create_key(self, command, key, *arguments):
        """Runs the command unless the key exists, which makes it safe to repeat after INDOUBT."""
        script = "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call(unpack(ARGV)) end"
        self.ask("EVAL", script, 1, key, command, key, *arguments, idempotent=True)

    def ask_all(self, commands):
        """Pipelines idempotent commands whose order does not matter, and repeats the failed ones as ask() does."""
        found = replies(self, [encode(*words) for words in commands])
        return [self.ask(*words, idempotent=True) if RetryingClient.may_repeat(reply, True) else reply
                for words, reply in zip(commands, found)]

    def wait_reachable(self, count):
        """Waits until this node can reach exactly `count` members, itself included."""
        wait_until(lambda: self.info("cluster").get("gramme_members_reachable") == str(count),
                   f"node {self.index} reaches {count} members")

    def info(self, section="all"):
        with self.connect() as connection:
            text = connection.command("INFO", section).decode()
        return dict(line.split(":", 1) for line in text.splitlines() if ":" in line and not line.startswith("#"))

    def is_ready(self, in_sync=False):
        try:
            info = self.info("cluster")
            return info.get("gramme_ready") == "1" and (not in_sync or (
                info["gramme_uninformed_partitions"] == self.info("health")["gramme_health_catching_up"] == "0"))
        except (OSError, ReplyError, ValueError):
            return False

    def explain(self, keys):
        """For each key what each of its replicas holds, by the names that GRAMME.EXPLAIN gives. A replica that has to ask
        its disk says that it is busy, which tells nothing: it knows when it is asked again."""
        found = {}
        deadline = time.monotonic() + WAIT_SECONDS
        while waiting := [key for key in keys if key not in found]:
            assert time.monotonic() < deadline, f"replicas are busy for {len(waiting)} keys"
            for key, reply in zip(waiting, replies(self, [encode("GRAMME.EXPLAIN", key) for key in waiting])):
                replicas = [_named(replica) for replica in _named(reply)["replicas"]]
                if all(replica["status"] != b"busy" for replica in replicas):
                    found[key] = replicas
        return [found[key] for key in keys]

    def resident_bytes(self):
        with open(f"/proc/{self.process.pid}/statm", encoding="ascii") as file:
            return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")

    def log_text(self):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()


class Cluster:
    """Nodes with configurations of their own. `settings` are lines of the configuration, name to value; `node_settings`
    are those of single nodes, by index; `clock_offsets_ms` makes their clocks differ; there are ports for `room` nodes
    that may come later. Each node is in a zone of its own, or they take turns in so many `zones`.

    `timeouts` is PATIENT, DETECTING or SHIPPED. `on_disk` keeps the data out of the memory folder. With `dynamodb`,
    each node serves the DynamoDB API on its `dynamodb_port`. With `shipped`, the nodes run as installed ones do: on a
    real disk, with the default timeouts and the default numbers of partitions and shards."""

    timeouts = PATIENT if IS_TEST else SHIPPED
    dynamodb_secret = None

    def __init__(self, nodes=3, start=True, settings=None, node_settings=None, clock_offsets_ms=(), host="127.0.0.1",
                 room=0, zones=0, timeouts=None, on_disk=False, dynamodb=False, shipped=False):
        if shipped:
            timeouts, on_disk, settings = SHIPPED, True, {"partitions": None, "shards": None, **(settings or {})}
        self.timeouts = timeouts or self.timeouts
        self.dynamodb_secret = os.urandom(16).hex() if dynamodb else None
        self.zones = zones
        self.folder = tempfile.mkdtemp(prefix="gramme-test-", dir=DISK_FOLDER if on_disk else None)
        self.base_port = free_ports(nodes + room)
        self.cluster_id = os.urandom(16).hex()
        self.secret = os.urandom(16).hex()
        self.host = host
        self.settings = {"shards": SHARDS, **(settings or {})}
        if os.environ.get("GRAMME_TEST_CONSISTENCY") == "linearizable" and "consistency" not in self.settings:
            self.settings.update(LINEARIZABLE)
        self.nodes = [Node(self, index) for index in range(nodes)]
        for index, offset_ms in enumerate(clock_offsets_ms):
            self.nodes[index].environment["GRAMME_CLOCK_OFFSET_MS"] = str(offset_ms)
        for node in self.nodes:
            self.write_config(node, (node_settings or {}).get(node.index, {}))
        _clusters.append(self)
        if start:
            self.start_new()

    def add_node(self, seeds, settings=None):
        """One that is to join by those nodes; it is not started yet."""
        node = Node(self, len(self.nodes))
        self.nodes.append(node)
        self.write_config(node, settings or {}, seeds)
        return node

    def write_config(self, node, settings, seeds=()):
        lines = [f"cluster-id {self.cluster_id}", f"cluster-secret {self.secret}", f"node-id {node.id}",
                 f"data {node.folder}"]
        for other in [node] if seeds else self.nodes:
            lines.append(f"member {other.id} {other.zone} {other.weight} {other.host}:{other.port} "
                         f"{other.peer_host}:{other.peer_port}")
        lines += [f"seed {seed.host}:{seed.port}" for seed in seeds]
        defaults = {"http-port": node.http_port, "deadline-ms": self.timeouts.deadline_ms,
                    "partitions": 64 if IS_TEST and not seeds else None}
        if self.dynamodb_secret:
            defaults.update({"dynamodb-port": node.dynamodb_port, "dynamodb-secret": self.dynamodb_secret})
        lines += [f"{name} {value}" for name, value in {**defaults, **self.settings, **settings}.items()
                  if value is not None]
        with open(node.config, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")

    def start(self):
        for node in self.nodes:
            node.start()
        self.wait_ready()

    def start_new(self):
        """Starts a new cluster. A test also waits until the replicas are in sync: if a node fails before that, the
        others cannot tell that a key is absent."""
        self.start()
        if IS_TEST:
            self.wait_in_sync()

    def wait_in_sync(self):
        wait_until(lambda: all(node.is_ready(in_sync=True) for node in self.nodes if node.is_running()),
                   "the replicas are in sync")

    def kill(self, *victims):
        """Kills the nodes, and waits until the other members have noticed."""
        for node in victims:
            node.kill()
        self.wait_connected()

    def wait_connected(self):
        running = [node for node in self.nodes if node.is_running()]
        for node in running:
            node.wait_reachable(len(running))

    def wait_ready(self, seconds=WAIT_SECONDS, nodes=None):
        deadline = time.monotonic() + seconds
        waiting = list(self.nodes if nodes is None else nodes)
        while waiting:
            waiting = [node for node in waiting if not node.is_ready()]
            for node in waiting:
                if not node.is_running():
                    raise RuntimeError(f"node {node.index} ended: {node.log_text()[-2000:]}")
            if waiting and time.monotonic() > deadline:
                raise RuntimeError(f"not ready in time: {[node.index for node in waiting]}: "
                                   f"{waiting[0].log_text()[-2000:]}")
            time.sleep(0.04 if waiting else 0)

    def replicas_and_others(self, key):
        """The key's replicas in their order of preference, and the other nodes."""
        others = {f"{node.host}:{node.port}".encode(): node for node in self.nodes}
        (copies,) = self.nodes[0].explain([key])
        return [others.pop(copy["address"]) for copy in copies if copy["role"] == b"owner"], list(others.values())

    def close(self):
        for node in self.nodes:
            if node.is_running():
                node.process.kill()
        for node in self.nodes:
            if node.process is not None:
                node.process.wait()
        if os.environ.get("GRAMME_TEST_KEEP"):
            print(f"kept: {self.folder}")
        else:
            shutil.rmtree(self.folder, ignore_errors=True)
        if self in _clusters:
            _clusters.remove(self)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            for node in self.nodes:
                with contextlib.suppress(OSError):
                    print(f"--- the end of the log of node {node.index}\n{node.log_text()[-1500:]}")
        self.close()


def _close_all():
    for cluster in list(_clusters):
        cluster.close()


atexit.register(_close_all)
for _number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
    signal.signal(_number, lambda number, _frame: sys.exit(128 + number))


# --- tests ------------------------------------------------------------------------------------------------------------

@contextlib.contextmanager
def many_files():
    """This process, and nodes that it starts meanwhile, may open so many: 8,192, or all that the machine allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    files = 8192 if hard == resource.RLIM_INFINITY else min(hard, 8192)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, hard))
    try:
        yield files
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def tables_of_keys(folder):
    """The table files of a node's folder or backup that hold keys, with the largest last. The others have log
    records and vote records, whose names contain those words."""
    paths = glob.glob(os.path.join(glob.escape(folder), "db", "*.sst"))
    return sorted((path for path in paths if not re.search(b"logs|vote", pathlib.Path(path).read_bytes())),
                  key=os.path.getsize)


def wait_until(condition, what):
    """Polls until the condition returns a true value, and returns that value."""
    return eventually(condition, WAIT_SECONDS, what)


def eventually(condition, seconds, what):
    """Like wait_until(), with a time limit of its own. To save CPU time, it polls less often as the wait grows longer,
    and when the condition starts programs."""
    began = time.monotonic()
    while True:
        children_s = sum(os.times()[2:4])
        if result := condition():
            return result
        waited = time.monotonic() - began
        if waited > seconds:
            raise AssertionError(f"not within {seconds} s: {what}")
        cost_s = sum(os.times()[2:4]) - children_s
        time.sleep(min(0.5, max(0.02, (waited - 0.5) / 10, 10 * cost_s)))


class Skipped(Exception):
    """The test cannot run on this machine, for the reason given."""


def skip(reason):
    """Ends the running test without a verdict. In CI that is a failure, so that no test stops running unnoticed."""
    assert os.environ.get("GRAMME_STRICT") != "ON", f"CI may not skip a test: {reason}"
    raise Skipped(reason)


def run_tests(names):
    """Runs every test_... of the module whose globals() these are, or those that the command line names; the exit
    status."""
    chosen = sys.argv[1:]
    return run_each({name: function for name, function in names.items() if name.startswith("test_") and
                     callable(function) and (not chosen or name in chosen)})


def keep_between_tests(cluster):
    """run_each() closes all other clusters after each test."""
    _clusters.remove(cluster)


def _cpu_seconds():
    """The CPU time of this process and of its children that have ended."""
    return sum(os.times()[:4])


def run_tests_on(cluster, names):
    """As run_tests(), for tests that share one cluster and take it as their argument."""
    with cluster:
        keep_between_tests(cluster)
        return run_tests({name: (lambda test=test: test(cluster)) for name, test in names.items() if callable(test)})


def run_each(functions):
    """Runs them, by name, and counts; the exit status."""
    passed = failed = skipped = 0
    for name, function in functions.items():
        began, cpu_before, claims_before = time.monotonic(), _cpu_seconds(), len(_claims)
        try:
            function()
            passed += 1
            print(f"ok   {name} ({time.monotonic() - began:.1f} s, CPU {_cpu_seconds() - cpu_before:.1f} s)", flush=True)
        except Skipped as reason:
            skipped += 1
            print(f"skip {name}: {reason}", flush=True)
        except Exception:  # whatever it is, the other tests are still worth running
            failed += 1
            print(f"FAIL {name} ({time.monotonic() - began:.1f} s)\n{traceback.format_exc()}", flush=True)
        finally:
            _close_all()
            while len(_claims) > claims_before:  # or long files that run side by side would use up the ports
                _claims.pop().close()
    print(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
    return 1 if failed or not passed + skipped else 0
