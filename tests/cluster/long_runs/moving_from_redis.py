"""The acceptance runs of `gramme import` and `gramme export`."""

import contextlib
import os
import random
import re
import shutil
import statistics
import subprocess
import sys
import time

import harness

sys.path.append(os.path.join(harness.ROOT, "tests", "clients"))
from moving import (FAR_FUTURE_MS, SMALL_ENCODINGS, Importer, Load, Redis, address, ask, fill_large,  # noqa: E402
                    fill_samples, fill_stream, gramme, read_file, start_gramme)

HOUR_S = 3600
DEFAULTS = {"exchange-period-ms": 5000, "deadline-ms": 1000, "durability": "sync"}
FILL = """for i = ARGV[1] + 0, ARGV[2] - 1 do
    local key, text, kind = 'key:' .. i, redis.sha1hex(i), i % 10
    if kind == 0 then redis.call('rpush', key, text, i, 'c')
    elseif kind == 1 then redis.call('sadd', key, text, i, 'c')
    elseif kind == 2 then redis.call('zadd', key, i / 3, text, 1, 'b')
    elseif kind == 3 then redis.call('hset', key, 'name', text, 'age', i)
    elseif i % 100 == 4 then redis.call('xadd', key, i .. '-1', 'text', text)
    else redis.call('set', key, text) end
    if i % 7 == 0 then redis.call('pexpireat', key, ARGV[3]) end
end"""
EXPIRING_FIELDS = """for i = 0, 5999 do
    redis.call('hset', 'large', i, i)
    if i % 2 == 0 then redis.call('hpexpireat', 'large', ARGV[1] + i, 'FIELDS', 1, i)
    else redis.call('hpexpire', 'large', 50 * i, 'FIELDS', 1, i) end
    if i % 10 == 1 then
        redis.call('hset', 'brief' .. i, 'f', i)
        redis.call('hpexpire', 'brief' .. i, 50 * i, 'FIELDS', 1, 'f')
    end
end"""


def fill(redis, keys, large_mb):
    fill_samples(redis)
    for first in range(0, keys, 10000):
        redis("EVAL", FILL, 0, first, min(first + 10000, keys), FAR_FUTURE_MS)
    fill_stream(redis, "large:stream", 20)
    for words in (("RPUSH", "large:list"), ("XADD", "large:stream", "*", "body")):
        harness.replies(redis, [harness.encode(*words, os.urandom(1000)) for _ in range(large_mb * 1000)])


def measure(*words):
    """Runs `gramme`, and returns its peak memory in MB."""
    began, peak_mb = time.monotonic(), 0
    with subprocess.Popen([harness.BINARY, *words], stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            found = re.search(rb"VmHWM:\s*(\d+)", read_file(f"/proc/{process.pid}/status"))
            peak_mb = int(found[1]) * 1024 / 1e6 if found else peak_mb
            time.sleep(0.05)
    assert process.returncode == 0
    print(f"{words[0]} {' '.join(words[3:])}: {time.monotonic() - began:.1f} s, {peak_mb:.0f} MB of memory", flush=True)
    return peak_mb


def has_field_ttls(redis):
    return redis("COMMAND", "INFO", "hexpire") != [None]


def rdb_version(redis):
    if has_field_ttls(redis):
        return "80" if b"valkey_version" in redis("INFO", "server") else "12"
    return "10" if redis.major >= 7 else "9"


def assert_export_equals(cluster, redis, **server):
    path = os.path.join(cluster.folder, "out.rdb")
    measure("export", path, address(cluster.nodes[-1]), "--replace", "--rdb-version", rdb_version(redis))
    with Redis(file=path, **server) as back:
        assert back("DEBUG", "DIGEST") == redis("DEBUG", "DIGEST")


def there_and_back():
    """A million keys of all types, with a list and a stream of 110 MB, go from redis-server to three nodes and back."""
    keys, peaks_mb = int(os.environ.get("KEYS", 1_000_000)), []
    for share in (10, 1):
        with Redis() as redis, start_gramme(3, **DEFAULTS) as cluster:
            fill(redis, keys // share, 110 // share)
            print(f"{redis('DBSIZE')} keys in a file of {os.path.getsize(redis.save()) / 1e6:.0f} MB", flush=True)
            peaks_mb.append(measure("import", redis.file, address(cluster.nodes[0])))
            measure("import", redis.url, address(cluster.nodes[1]), "--verify")
            assert_export_equals(cluster, redis)
    assert peaks_mb[1] < 1.5 * peaks_mb[0], "the importer's memory grows with the file"


def live_import():
    """An import follows INCR, LPUSH and EXPIRE on 100,000 keys, while it and a node are each killed once."""
    with Redis() as redis, start_gramme(3, **DEFAULTS) as cluster, contextlib.ExitStack() as stack:
        fill(redis, int(os.environ.get("KEYS", 100_000)), 10)
        words, began = (redis.url, address(cluster.nodes[0]), "--follow"), time.monotonic()
        with Load(redis, 10000, 5000) as load:
            with Importer(*words) as importer:
                importer.wait_for("now following", seconds=HOUR_S)
                load.advance(20000)
            importer = stack.enter_context(Importer(*words, "--yes"))
            importer.wait_for("now following", seconds=HOUR_S)
            for event in (cluster.nodes[0].kill, cluster.nodes[0].start, load.stopping.set):
                load.advance(60000)
                event()
        stopped = time.monotonic()
        output = importer.cut_over(seconds=HOUR_S)
        lags = [float(lag) for lag in re.findall(r"following: lag ([\d.]+)", output)]
        print(f"{load.count} commands in {stopped - began:.0f} s; lag {statistics.median(lags):.1f} s (median), "
              f"{max(lags)} s at most; cut-over in {time.monotonic() - stopped:.1f} s:",
              "; ".join(re.findall(r"repaired.*|\d+ keys compared.*", output)), flush=True)
        assert_export_equals(cluster, redis)


def delays_s(node, redis, count):
    """How long it takes until a write to Gramme is in Redis."""
    for number in range(count):
        ask(node, "SET", "probe", number)
        began = time.monotonic()
        while redis("GET", "probe") != b"%d" % number:
            time.sleep(0.01)
        yield time.monotonic() - began
        time.sleep(0.2)


def way_back():
    """An export follows a million keys under 5,000 writes a second, and first a tenth of them."""
    keys = int(os.environ.get("KEYS", 1_000_000))
    for count in keys // 10, keys:
        with Redis() as redis, start_gramme(3, **DEFAULTS) as cluster:
            node = cluster.nodes[0]
            load = [os.path.join(os.path.dirname(harness.BINARY), "gramme-load"), "--target", address(node), "--keys",
                    str(count)]
            subprocess.run([*load, "--in-order", "--pipeline", "64", "--operations", str(count)], check=True,
                           stdout=subprocess.DEVNULL)
            began = time.monotonic()
            with subprocess.Popen([*load, "--rate", "5000", "--seconds", str(HOUR_S)]) as writer, \
                    Importer(redis.url, address(node), "--follow", command="export") as exporter:
                try:
                    exporter.wait_for("now following", seconds=HOUR_S)
                    copy_s = time.monotonic() - began
                    delays = sorted(delays_s(node, redis, 60))
                finally:
                    writer.terminate()
                peak_kb = int(re.search(rb"VmHWM:\s*(\d+)", read_file(f"/proc/{exporter.process.pid}/status"))[1])
                stopped = time.monotonic()
                output = exporter.cut_over(seconds=HOUR_S)
            print(f"{count} keys: copied in {copy_s:.1f} s; delay {statistics.median(delays):.2f} s (median), "
                  f"{delays[-1]:.2f} s at most; {peak_kb / 1000:.0f} MB of memory; cut-over in "
                  f"{time.monotonic() - stopped:.1f} s;", re.findall(r"repaired.*|.*compared.*", output), flush=True)
            assert redis("DBSIZE") == ask(node, "DBSIZE")


NEWER_FEATURES = [
    (None, "HSET ttls:packed a 1 b 2", f"HPEXPIREAT ttls:packed {FAR_FUTURE_MS} FIELDS 1 b"),
    (None, f"HSET ttls:table a {'x' * 99} b 2", f"HPEXPIREAT ttls:table {FAR_FUTURE_MS} FIELDS 1 b"),
    ("array", "ARINSERT array 1 2.5 abc a-longer-string"),
    ("vectors", "VADD vectors VALUES 2 1 2 a"),
    (None, "HSET persisted a 1", "HEXPIRE persisted 999 FIELDS 1 a", "HPERSIST persisted FIELDS 1 a"),
    (None, "XADD released 1-1 f v", "XADD released IDMP producer request * f v", "XGROUP CREATE released group 0",
     "XREADGROUP GROUP group ada STREAMS released >", "XNACK released group FAIL IDS 1 1-1"),
]


def add_newer_features(redis):
    """Adds to database 1 what the server has of them. Returns the keys that Gramme must refuse."""
    refused = []
    redis("SELECT", 1)
    for key, *commands in NEWER_FEATURES:
        with contextlib.suppress(harness.ReplyError):
            for command in commands:
                redis(*command.split())
            refused += [key] if key else []
    return refused


def check_version(binary):
    with Redis(*SMALL_ENCODINGS, binary=binary) as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        name = "-".join(re.findall(r"(redis|valkey)_version:(\d+\.\d+)", redis("INFO", "server").decode())[-1])
        fill_samples(redis)
        refused = add_newer_features(redis)
        for source in (redis.url, redis.save()):
            output = gramme("import", source, address(node), "--replace", code=1 if refused else 0)
            assert sorted(re.findall(r'cannot import "(.*)"', output)) == sorted(refused), output
        if "RDB_FILES" in os.environ:
            shutil.copy(redis.file, os.path.join(os.environ["RDB_FILES"], f"{name}.rdb"))
        redis("DEL", "nothing", *refused)
        redis("SELECT", 0)
        fill_large(redis)
        with Importer(redis.url, address(node), "--follow", "--replace") as importer:
            with Load(redis, 100, 2000) as load:
                importer.wait_for("now following")
                redis("XREADGROUP", "GROUP", "billing", "ada", "COUNT", 3, "STREAMS", "large:stream", ">")
                load.advance(2000)
            importer.wait_until(lambda: ask(node, "LLEN", "large:list") == redis("LLEN", "large:list"), "caught up")
            assert "repaired" not in importer.cut_over() and "compared again" not in importer.output()
        assert_export_equals(cluster, redis, binary=binary)
        with Redis(binary=binary) as back:
            gramme("export", back.url, address(node))
            assert back("DEBUG", "DIGEST") == redis("DEBUG", "DIGEST")
        print(f"{name}: equal; refused {refused}", flush=True)


def check_field_ttls(binary, *options):
    """Follows hashes whose fields keep expiring and being renewed, and cuts over while more of them expire."""
    with Redis("--notify-keyspace-events", "EA", binary=binary) as redis, start_gramme() as cluster:
        if not has_field_ttls(redis):
            return
        node, draw = cluster.nodes[0], random.Random(1)
        redis("EVAL", EXPIRING_FIELDS, 0, FAR_FUTURE_MS)
        with Importer(redis.url, address(node), "--follow", *options) as importer:
            importer.wait_for("now following")
            for step in range(600):
                key, name = draw.choice(["large", "small"]), 2 * draw.randrange(3000)
                redis("HINCRBY" if step < 100 else "HSET", key, name, step)
                redis("HPEXPIRE", key, draw.choice([20, 9000]), "FIELDS", 1, name)
                redis(*draw.choice([("HPERSIST", key), ("HEXPIRE", key, HOUR_S)]), "FIELDS", 1, name)
                time.sleep(0.005)
            assert "repaired" not in importer.cut_over()
        path = os.path.join(cluster.folder, "out.rdb")
        gramme("export", path, address(node), "--rdb-version", rdb_version(redis))
        with Redis(file=path, binary=binary) as back:
            for key in "large", "small":
                for words in ("HMGET", key), ("HPEXPIRETIME", key, "FIELDS", 3000):
                    assert back(*words, *range(0, 6000, 2)) == redis(*words, *range(0, 6000, 2))


def redis_versions():
    """Imports from, follows and exports to each program in SERVERS. With RDB_FILES, saves their files there."""
    for binary in os.environ.get("SERVERS", "redis-server").split():
        check_version(binary)
        check_field_ttls(binary)
        check_field_ttls(binary, "--scan")
