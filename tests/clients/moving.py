"""What the tests of `gramme import` and `gramme export` share: Redis servers, sample data and a running importer."""

import contextlib
import functools
import os
import random
import signal
import socket
import subprocess
import tempfile
import threading
import time

from servers import MOVED_OFFSET, harness

PATIENCE_S = 120
FAR_FUTURE_MS = 4102444800123
# After a write in doubt, the importer waits for one whole deadline.
SHORT_DEADLINE = {"deadline-ms": 4000}
MARKERS = (b"gramme:import-in-progress", b"gramme:export-in-progress")
RETRIED_ERRORS = ("BUSY ", "LOADING ", "NOQUORUM ", "NOREPLICAS ")
# With these limits, a few elements reach every encoding.
SMALL_ENCODINGS = ["--hash-max-ziplist-entries", 8, "--zset-max-ziplist-entries", 8, "--list-max-ziplist-size", 8,
                   "--list-compress-depth", 1, "--stream-node-max-entries", 8]


class Redis:
    """A redis-server of any version. Calling it runs a command."""

    def __init__(self, *options, binary="redis-server", file=None):
        self.folder = tempfile.TemporaryDirectory(prefix="gramme-redis-")
        self.port = harness.free_ports(2)
        self.url = f"redis://127.0.0.1:{self.port}"
        self.file = os.path.join(self.folder.name, "dump.rdb")
        self.major = int(subprocess.check_output([binary, "--version"], text=True).split("v=")[1].split(".")[0])
        if file:
            os.symlink(file, self.file)
        if self.major >= 7:
            options = ("--enable-debug-command", "yes", "--sanitize-dump-payload", "yes", *options)
        words = [binary, "--port", self.port, "--bind", "127.0.0.1", "--dir", self.folder.name, "--save", "",
                 "--logfile", "log", "--repl-diskless-sync-delay", 0, *options]
        self.words = [str(word) for word in words]
        self.start()

    def restart(self, moves=False):
        """Loses all that was not saved. A server can move once, to the next port."""
        self.connection.close()
        self.process.kill()
        self.process.wait()
        if moves:
            self.port += 1
            self.words[self.words.index("--port") + 1] = str(self.port)
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.words, preexec_fn=harness.die_with_parent)
        harness.eventually(self.is_ready, PATIENCE_S, "redis-server has started")
        self.connection = self.connect()

    def is_ready(self):
        assert self.process.poll() is None, read_file(os.path.join(self.folder.name, "log"))[-3000:].decode()
        with contextlib.suppress(OSError, harness.ReplyError), self.connect() as connection:
            return connection.command("DBSIZE") >= 0

    def connect(self, timeout=PATIENCE_S):
        return harness.Resp(self.port, timeout)

    def __call__(self, *words):
        return self.connection.command(*words)

    def save(self):
        harness.wait_until(lambda: b"rdb_bgsave_in_progress:0" in self("INFO"), "no replica is being sent a snapshot")
        self("SAVE")
        return self.file

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()
        self.process.kill()
        self.process.wait()
        self.folder.cleanup()


@contextlib.contextmanager
def redis_cluster():
    """Yields the two primaries of a Redis Cluster. The first has the key "b", and the second "a"."""
    options = ("--cluster-enabled", "yes", "--cluster-node-timeout", 60000)
    with Redis(*options) as first, Redis(*options) as second:
        for epoch, redis, slots in ((1, first, (0, 8191)), (2, second, (8192, 16383))):
            redis("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            redis("CLUSTER", "ADDSLOTSRANGE", *slots)
        first("CLUSTER", "MEET", "127.0.0.1", second.port)
        harness.eventually(lambda: all(b"state:ok" in redis("CLUSTER", "INFO") for redis in (first, second)),
                           PATIENCE_S, "the Redis Cluster is up")
        yield first, second


def read_file(path):
    with open(path, "rb") as file:
        return file.read()


def start_gramme(nodes=1, **settings):
    settings = {"answers-for": "cluster", "moved-port-offset": MOVED_OFFSET, "exchange-period-ms": 200,
                "deadline-ms": 20000, "durability": "interval", **settings}
    cluster = harness.Cluster(nodes, settings=settings, room=MOVED_OFFSET)
    if nodes > 1:
        gramme("cluster", "wait-healthy", address(cluster.nodes[0]), "--timeout", PATIENCE_S)
    return cluster


def address(server):
    return f"127.0.0.1:{server.port}"


def run_patiently(connection, *words):
    """Repeats a command that a slow node has refused without running it."""
    give_up_at = time.monotonic() + PATIENCE_S
    while True:
        try:
            return connection.command(*words)
        except harness.ReplyError as error:
            if not str(error).startswith(RETRIED_ERRORS) or time.monotonic() > give_up_at:
                raise
        time.sleep(0.05)


def ask(server, *words):
    with server.connect(PATIENCE_S) as connection:
        return run_patiently(connection, *words)


def gramme(*words, code=0, **environment):
    done = subprocess.run([harness.BINARY, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=3600, env={**os.environ, **environment})
    assert done.returncode == code, f"exit code {done.returncode}:\n{done.stdout}"
    return done.stdout


def fill_stream(redis, key, count):
    """Has deleted and trimmed entries, some of which are still pending."""
    redis("EVAL", """for i = 1, ARGV[1] do
        if i % 5 == 0 then redis.call('xadd', KEYS[1], i .. '-0', 'other', -i)
        else redis.call('xadd', KEYS[1], i .. '-7', 'name', 'n' .. i, 'age', i) end end""", 1, key, count)
    redis("XGROUP", "CREATE", key, "billing", 0)
    redis("XGROUP", "CREATE", key, "idle", "$")
    redis("XREADGROUP", "GROUP", "billing", "ada", "COUNT", 6, "STREAMS", key, ">")
    redis("XREADGROUP", "GROUP", "billing", "bob", "COUNT", 3, "STREAMS", key, ">")
    redis("XREADGROUP", "GROUP", "billing", "done", "COUNT", 1, "STREAMS", key, ">")
    redis("XCLAIM", key, "billing", "bob", 0, "3-7", "RETRYCOUNT", 5, "JUSTID")
    redis("XACK", key, "billing", "4-7", "10-0")
    redis("XTRIM", key, "MAXLEN", count - 2)
    redis("XDEL", key, "7-7", f"{count}-0")


def fill_samples(redis):
    """Small keys of every type and encoding, with commands that Redis 5 has. The files in rdb_files/ hold the same."""
    numbers = [sign * (1 << bits) + step for bits in (3, 7, 12, 15, 23, 31, 62) for sign in (1, -1) for step in (-1, 0)]
    texts = [b"", b"007", b"\x00\xff\r\n", b"a" * 64, b"abc" * 1400, b"z" * 16378]
    for index, value in enumerate(numbers[::3] + texts):
        redis("SET", f"string:{index}", value)
    redis("MSET", "", "no name", b"\x1b[2J\xff\n", "odd name", 12345, "numeric name")
    redis("PFADD", "visitors", "a", "b", "c")
    for name, values in {"few": [1, "b", ""], "int16": [1, -2], "numbers": numbers, "all": numbers + texts}.items():
        scores = [1.5, "inf", "-inf", 0.1, 1e-300, -7, 1 << 53] * 10
        redis("RPUSH", f"list:{name}", *values, values[0])
        redis("SADD", f"set:{name}", *values)
        redis("HSET", f"hash:{name}", *[word for pair in zip(values, reversed(values)) for word in pair])
        redis("ZADD", f"zset:{name}", *[word for pair in zip(scores, values) for word in pair])
    fill_stream(redis, "stream", 20)
    redis("XADD", "stream:trimmed", "MAXLEN", 0, "5-5", "f", "v")
    redis("XGROUP", "CREATE", "stream:new", "group", "$", "MKSTREAM")
    for key in ("string:1", "hash:all", "stream"):
        redis("PEXPIREAT", key, FAR_FUTURE_MS)
    redis("MOVE", "list:few", 3)
    redis("MOVE", "string:1", 15)


def fill_large(redis, count=4500):
    """Collections that are written and read in parts."""
    redis("EVAL", """for i = 1, ARGV[1] do
        local text = i .. string.rep('x', 60)
        redis.call('rpush', 'large:list', text) redis.call('sadd', 'large:set', text)
        redis.call('hset', 'large:hash', i, text) redis.call('zadd', 'large:zset', i / 7, text) end""", 0, count)
    redis("PEXPIREAT", "large:hash", FAR_FUTURE_MS)
    fill_stream(redis, "large:stream", count)


def pairs(reply):
    return dict(zip(reply[::2], reply[1::2]))


def read_stream(run, key):
    groups = {}
    for group in map(pairs, run("XINFO", "GROUPS", key)):
        name = group[b"name"]
        groups[name] = (group[b"last-delivered-id"],
                        sorted(pairs(consumer)[b"name"] for consumer in run("XINFO", "CONSUMERS", key, name)),
                        [(row[0], row[1], row[3]) for row in run("XPENDING", key, name, "-", "+", 1000000)])
    return groups, pairs(run("XINFO", "STREAM", key))[b"last-generated-id"], run("XRANGE", key, "-", "+")


READERS = {
    "none": lambda run, key: None,
    "string": lambda run, key: run("GET", key),
    "list": lambda run, key: run("LRANGE", key, 0, -1),
    "set": lambda run, key: set(run("SMEMBERS", key)),
    "hash": lambda run, key: pairs(run("HGETALL", key)),
    "zset": lambda run, key: {name: float(at) for name, at in pairs(run("ZRANGE", key, 0, -1, "WITHSCORES")).items()},
    "stream": read_stream,
}


def contents(server, databases=(0, 3, 15)):
    """Reads everything with ordinary commands, so that a mistake in the RDB code cannot hide itself."""
    found = {}
    with server.connect(PATIENCE_S) as connection:
        run = functools.partial(run_patiently, connection)
        for database in databases:
            run("SELECT", database)
            for key in {key for key in run("KEYS", "*") if not key.startswith(MARKERS)}:
                found[database, key] = run("PEXPIRETIME", key), READERS[run("TYPE", key)](run, key)
    return found


def assert_same(found, wanted):
    for key in found.keys() | wanted.keys():
        assert found.get(key) == wanted.get(key), f"{key}: {found.get(key)!r:.600} instead of {wanted.get(key)!r:.600}"


class Importer:
    """`gramme import`, or another command, in the background."""

    def __init__(self, *words, command="import", **popen):
        self.log = tempfile.NamedTemporaryFile()
        popen = {"stdin": subprocess.DEVNULL, "preexec_fn": harness.die_with_parent, **popen}
        self.process = subprocess.Popen([harness.BINARY, command, *map(str, words)], stdout=self.log, stderr=self.log,
                                        **popen)

    def output(self):
        return read_file(self.log.name).decode()

    def wait_until(self, condition, what, seconds=PATIENCE_S):
        def holds():
            has_ended = self.process.poll() is not None
            with contextlib.suppress(harness.ReplyError):  # a key may be half written
                if condition():
                    return True
            assert not has_ended, f"the importer ended before: {what}"
        harness.eventually(holds, seconds, what)

    def wait_for(self, text, times=1, seconds=PATIENCE_S):
        self.wait_until(lambda: self.output().count(text) >= times, f"the importer prints {text!r}", seconds)

    def cut_over(self, code=0, seconds=PATIENCE_S):
        self.process.send_signal(signal.SIGUSR1)
        assert self.process.wait(seconds) == code
        assert "cut-over complete" in self.output()
        return self.output()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            print(self.output()[-3000:])
        self.log.close()


class Load(threading.Thread):
    """INCR, LPUSH and EXPIRE at a bounded rate."""

    def __init__(self, redis, keys, per_second):
        super().__init__(daemon=True)
        self.redis, self.keys, self.pause_s = redis, keys, 40 / per_second
        self.stopping = threading.Event()
        self.count = 0

    def run(self):
        draw = random.Random(1).randrange
        with self.redis.connect() as connection:
            while not self.stopping.wait(self.pause_s):
                commands = [command for _ in range(10) for command in (
                    ("INCR", f"counter:{draw(self.keys)}"), ("LPUSH", f"queue:{draw(self.keys)}", self.count),
                    ("LPUSH", "large:list", draw(1000)), ("EXPIRE", f"counter:{draw(self.keys)}", 9000 + draw(1000)))]
                connection.send(b"".join(harness.encode(*command) for command in commands))
                self.count += len([connection.read_reply() for _ in commands])

    def advance(self, commands):
        goal = self.count + commands
        harness.eventually(lambda: self.count >= goal, PATIENCE_S, "the load goes on")

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()


class Interceptor:
    """A proxy for one connection. It keeps back the first command that has `trigger`, and all after it."""

    def __init__(self, node, trigger):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.server = socket.create_connection(("127.0.0.1", node.port))
        self.server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.trigger = trigger
        self.held = None
        threading.Thread(target=self.forward_commands, daemon=True).start()

    def forward_commands(self):
        self.client, _ = self.listener.accept()
        self.client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.listener.close()
        threading.Thread(target=self.forward_replies, daemon=True).start()
        commands = self.client.makefile("rb")
        while self.trigger not in (command := harness.read_reply(commands)):
            self.server.sendall(harness.encode(*command))
        self.held = command

    def forward_replies(self):
        with contextlib.suppress(OSError):
            while data := self.server.recv(65536):
                self.client.sendall(data)

    def hang_up(self):
        for end in (self.client, self.server):
            end.shutdown(socket.SHUT_RDWR)
