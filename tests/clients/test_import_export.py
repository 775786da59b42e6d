#!/usr/bin/python3
"""`gramme import` of files and of idle servers, and `gramme export`."""

import glob
import gzip
import os
import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from moving import (FAR_FUTURE_MS, PATIENCE_S, SHORT_DEADLINE, SMALL_ENCODINGS, Importer, Interceptor, Redis, address,
                    ask, assert_same, contents, fill_large, fill_samples, gramme, pairs, read_file, start_gramme)
from servers import MOVED_OFFSET, harness

FILES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "rdb_files")


def stream_counters(redis, key):
    info = pairs(redis("XINFO", "STREAM", key))
    return (info[b"entries-added"], info[b"max-deleted-entry-id"],
            [pairs(group)[b"entries-read"] for group in redis("XINFO", "GROUPS", key)])


def test_everything_goes_there_and_back():
    with Redis(*SMALL_ENCODINGS) as redis, start_gramme(3) as cluster:
        fill_samples(redis)
        fill_large(redis)
        redis("SET", "large:string", os.urandom(600_000))
        wanted, exported = contents(redis), os.path.join(cluster.folder, "out.rdb")
        assert f"{len(wanted)} keys imported" in gramme("import", redis.save(), address(cluster.nodes[0]))
        assert_same(contents(cluster.nodes[1]), wanted)
        assert ask(cluster.nodes[1], "EXISTS", "gramme:import-in-progress") == 0
        assert "no differences" in gramme("import", redis.file, address(cluster.nodes[1]), "--verify")
        cluster.nodes[0].kill()
        for version, options in (9, ("--rdb-version", 9)), (10, ()), (10, ("--live",)):
            assert "no snapshot" not in gramme("export", exported, address(cluster.nodes[2]), *options, "--replace")
            assert read_file(exported).startswith(b"REDIS%04d" % version)
            with Redis(file=exported) as back:
                assert back("DEBUG", "DIGEST") == redis("DEBUG", "DIGEST")
                assert_same(contents(back), wanted)
                for key in ("stream", "large:stream") if version == 10 else ():
                    assert stream_counters(back, key) == stream_counters(redis, key), key
        before = read_file(exported)
        assert "use --replace" in gramme("export", exported, address(cluster.nodes[2]), code=1)
        cluster.nodes[1].kill()
        assert "gave up" in gramme("export", exported, address(cluster.nodes[2]), "--replace", "--timeout", 1, code=1)
        assert read_file(exported) == before and not glob.glob(exported + ".*")


def test_an_export_has_each_transaction_whole():
    accounts = [f"account:{index}" for index in range(2000)]
    with start_gramme(3) as cluster, ThreadPoolExecutor(2) as pool:
        node, path, stopping = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb"), threading.Event()
        for first in range(0, len(accounts), 200):
            ask(node, "MSET", *[word for name in accounts[first:first + 200] for word in (name, 100)])

        def transfer(seed):
            draw, count = random.Random(seed), 0
            with cluster.nodes[seed].connect(PATIENCE_S) as client:
                while not stopping.is_set():
                    payer, payee = draw.sample(accounts, 2)
                    for command in ("MULTI",), ("DECRBY", payer, 7), ("INCRBY", payee, 7), ("EXEC",):
                        client.command(*command)
                    count += 1
            return count

        writers = [pool.submit(transfer, seed) for seed in (1, 2)]
        try:
            for _ in range(3):
                gramme("export", path, address(node), "--replace")
                with Redis(file=path) as redis:
                    assert sum(map(int, redis("MGET", *accounts))) == 100 * len(accounts)
        finally:
            stopping.set()
        assert all(writer.result() > 0 for writer in writers)
        assert read_file(path).startswith(b"REDIS0009")


def test_an_export_says_if_it_is_no_snapshot():
    for settings, rule in ({"storage": "memory"}, "+@all"), ({}, "-gramme.snapshot"):
        with start_gramme(**settings) as cluster:
            node, path = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb")
            ask(node, "MSET", "a:1", 1, "b:1", 2)
            ask(node, "ACL", "SETUSER", "default", rule)
            assert "the file is no snapshot" in gramme("export", path, address(node), "--prefix", "a:")
            with Redis(file=path) as redis:
                assert redis("KEYS", "*") == [b"a:1"]


def test_an_import_recommends_the_single_mode_on_standard_error():
    for mode in "standalone", "single":
        with Redis() as redis, start_gramme(**{"redis-mode": mode}) as cluster:
            redis("SET", "setting", "v")
            for source in redis.save(), f"redis://{address(redis)}":
                done = subprocess.run([harness.BINARY, "import", source, address(cluster.nodes[0]), "--replace"],
                                      capture_output=True, text=True, timeout=PATIENCE_S, check=True)
                assert done.stderr.count("redis-mode single") == (mode != "single"), done
                assert "redis-mode" not in done.stdout


def test_files_of_other_versions():
    """tests/cluster/long_runs/moving_from_redis.py has written these with real servers."""
    refused = {"redis-5.0": [], "redis-6.2": [], "redis-7.2": [], "redis-7.4": [], "redis-8.8": ["array", "vectors"],
               "valkey-9.1": []}
    assert len(glob.glob(f"{FILES}/*.rdb")) == len(refused)
    with Redis() as redis:
        fill_samples(redis)
        wanted = contents(redis)
    for name, keys in refused.items():
        with start_gramme() as cluster:
            output = gramme("import", f"{FILES}/{name}.rdb", address(cluster.nodes[0]), code=1 if keys else 0)
            assert sorted(line.split('"')[1] for line in output.splitlines() if line.startswith("cannot")) == keys
            with cluster.nodes[0].connect(PATIENCE_S) as client:
                client.command("SELECT", 1)
                for key in ("ttls:packed", "ttls:table") if name >= "redis-7.4" else ():
                    assert client.command("HPEXPIRETIME", key, "FIELDS", 2, "a", "b") == [-1, FAR_FUTURE_MS]
            assert_same(contents(cluster.nodes[0]), wanted)
            if name == "redis-8.8":
                groups = contents(cluster.nodes[0], [1])[1, b"released"][1][0]
                assert [row[1] for row in groups[b"group"][2]] == [b"gramme-unclaimed", b"ada"]


def test_field_ttls_go_there_and_back():
    names = [f"f{index}" for index in range(5000)]
    with start_gramme() as cluster:
        node, path = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb")

        def times():
            return [ask(node, "HPEXPIRETIME", key, "FIELDS", len(names), *names) for key in ("small", "large")]

        for key, count in ("small", 3), ("large", len(names)):
            ask(node, "HSET", key, *[word for name in names[:count] for word in (name, "x" * 60)])
            ask(node, "HPEXPIREAT", key, FAR_FUTURE_MS, "FIELDS", 300, *names[1:301])
        wanted = times()
        ask(node, "SET", "plain", 1)
        said = gramme("export", path, address(node), "--rdb-version", 10, code=1)
        assert 'cannot export "large"' in said and "lacks 2 keys; use --rdb-version 12" in said, said
        with Redis(file=path) as redis:
            assert redis("KEYS", "*") == [b"plain"]
        for live in (), ("--live",):
            assert "the file is RDB 12" in gramme("export", path, address(node), "--replace", *live)
            assert read_file(path).startswith(b"REDIS0012")
            assert "no differences" in gramme("import", path, address(node), "--verify")
        for version, magic in (12, b"REDIS0012"), (80, b"VALKEY080"):
            gramme("export", path, address(node), "--rdb-version", version, "--replace")
            assert read_file(path).startswith(magic)
            assert "no differences" in gramme("import", path, address(node), "--verify")
            for key in "small", "large":
                ask(node, "HPERSIST", key, "FIELDS", 1, "f1")
            assert "2 differences" in gramme("import", path, address(node), "--verify", code=1)
            gramme("import", path, address(node), "--replace")
            assert times() == wanted


def test_wrong_files_are_explained_and_write_nothing():
    good = read_file(f"{FILES}/redis-7.2.rdb")
    cases = [(b"", "is empty"), (good[:7], "truncated"), (good[:len(good) // 2], "is truncated"),
             (good[:-3], "is truncated"), (good.replace(b"no name", b"no game"), "checksum is wrong"),
             (good[:9] + b"\x63" + good[10:], "is damaged before byte 10"), (good + good, "follow the end"),
             (b"REDIS0042\x63", "RDB version 42 and a record of type 99"), (gzip.compress(good)[:-5], "truncated"),
             (harness.encode("SELECT", 0), "append-only"), (good + harness.encode("DEL", "k"), "append-only"),
             (b"file appendonly.aof.1.base.rdb seq 1 type b\n", "manifest"), (b'{"key": "value"}', "not an RDB file")]
    with start_gramme() as cluster:
        target, path = address(cluster.nodes[0]), os.path.join(cluster.folder, "wrong.rdb")
        for data, message in cases:
            with open(path, "wb") as file:
                file.write(data)
            assert message in gramme("import", path, target, code=1), message
        assert "is a folder" in gramme("import", cluster.folder, target, code=1)
        assert "No such file" in gramme("import", path + ".missing", target, code=1)
        assert "secret" not in gramme("import", f"redis:/:secret@{target}", target, code=1)
        assert "secret" not in gramme("import", path, f"redis://{target}?password=secret", code=2)
        assert "is a Gramme node" in gramme("import", f"redis://{target}", target, code=1)
        assert "needs a running server" in gramme("import", path, target, "--follow", code=2)
        assert ask(cluster.nodes[0], "DBSIZE") == 0
        with open(path, "wb") as file:
            file.write(gzip.compress(good))
        gramme("import", path, target)
        assert "no differences" in gramme("import", f"{FILES}/redis-7.2.rdb", target, "--verify")


def test_what_cannot_be_imported_is_named():
    with Redis("--databases", 20) as redis, start_gramme() as cluster:
        target = address(cluster.nodes[0])
        redis("MSET", "good", 1, "far", 2, "k" * 70000, 3)
        redis("MOVE", "far", 17)
        redis("SETRANGE", b'long\x1b"\n', 16 << 20, "x")
        redis("FUNCTION", "LOAD", "#!lua name=tools\nredis.register_function('f', function() end)" + " " * 2**20)
        for words in ((redis.save(), "--check"), (redis.url, "--check"), (redis.file,), (redis.url, "--replace")):
            output = gramme("import", *words, target, code=1)
            for part in ('"far" in database 17', r'"long\x1b\"\x0a" in database 0: it has a string that is longer',
                         'library "tools"', "name is too long", "1 key ", "4 items"):
                assert part in output, output
            assert ask(cluster.nodes[0], "KEYS", "*") == ([] if "--check" in words else [b"good"])
        assert "not a Gramme node" in gramme("import", redis.file, address(redis), code=1)


def test_verify_names_each_difference_and_replace_repairs_it():
    changes = [("DEL", "string:2"), ("SET", "extra", 1), ("SET", "set:few", 1), ("APPEND", "string:3", 0),
               ("PEXPIREAT", "hash:all", FAR_FUTURE_MS + 1), ("RPOPLPUSH", "list:all", "list:all"),
               ("ZADD", "zset:few", 2, "b"), ("HSET", "hash:few", "b", 2), ("XACK", "stream", "billing", "6-7")]
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        fill_samples(redis)
        gramme("import", redis.url, address(node))
        for change in changes:
            ask(node, *change)
        changed = contents(node)
        output = gramme("import", redis.url, address(node), "--verify", code=1)
        named = {line.split('"')[1] for line in output.splitlines() if line.startswith('"')}
        assert named == {words[1] for words in changes}
        assert "already has keys" in gramme("import", redis.url, address(node), code=1)
        assert_same(contents(node), changed)
        gramme("import", redis.save(), address(node), "--replace")
        assert ask(node, "EXISTS", "extra") == 1
        gramme("import", redis.url, address(node), "--replace")
        with Redis("--replicaof", "127.0.0.1", redis.port + 1) as empty:
            assert "not in sync" in gramme("import", empty.url, address(node), "--replace", code=1)
        assert_same(contents(node), contents(redis))


def test_an_import_survives_a_lost_reply_and_can_be_run_again():
    with Redis() as redis, start_gramme(**SHORT_DEADLINE) as cluster:
        node = cluster.nodes[0]
        redis("RPUSH", "list", *range(5000))
        for is_killed in (False, True):
            ask(node, "DEL", "list")
            proxy = Interceptor(node, b"3000")
            with Importer(redis.save(), address(proxy)) as importer:
                importer.wait_until(lambda: proxy.held, "the list is half written")
                ask(node, *proxy.held)
                if not is_killed:
                    proxy.hang_up()
                    assert importer.process.wait(PATIENCE_S) == 0 and "will be compared" in importer.output()
            if is_killed:
                assert "already has keys" in gramme("import", redis.url, address(node), code=1)
                assert "continuing" in gramme("import", redis.file, address(node))
            assert_same(contents(node), contents(redis))


def test_an_export_is_complete_where_nodes_list_only_their_share():
    with start_gramme(3, **{"answers-for": "node", "write-quorum": 3}) as cluster:
        node, path = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb")
        for key in range(100):
            ask(node, "SET", key, key)
        assert "port for cluster clients" in gramme("export", path, f"127.0.0.1:{node.port + MOVED_OFFSET}", code=1)
        cluster.nodes[2].kill()
        harness.eventually(lambda: sum(ask(other, "DBSIZE") for other in cluster.nodes[:2]) >= 100, PATIENCE_S,
                           "the other nodes list its share too")
        with Importer(path, address(node), "--live", command="export") as exporter:
            exporter.wait_for("exporting", times=2)
            cluster.nodes[2].start()
            assert exporter.process.wait(PATIENCE_S) == 0
        with Redis(file=path) as redis:
            assert redis("DBSIZE") == 100


def test_an_export_reads_a_key_in_pages_if_it_is_too_large_for_dump():
    """Without the right to MEMORY USAGE, the export learns of the key's size only from that error."""
    with start_gramme(**{"memory-limit": "128mb"}) as cluster, cluster.nodes[0].connect() as client:
        path, count = os.path.join(cluster.folder, "out.rdb"), 180_000
        for first in range(0, count, 10_000):
            client.command("SADD", "set", *range(first, first + 10_000))
        client.command("ACL", "SETUSER", "default", "-memory")
        client.send(harness.encode("DUMP", "set"))
        assert str(client.read_reply(errors_raise=False)).startswith("ERR")
        gramme("export", path, address(cluster.nodes[0]), "--live")
        with Redis(file=path) as redis:
            assert redis("SCARD", "set") == count


def test_a_stream_value_whose_encoding_depends_on_the_server():
    with start_gramme() as cluster:
        node, path = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb")
        ask(node, "XADD", "stream", "1-1", "field", "z" * 16378)
        assert "--new-listpacks" in gramme("export", path, address(node))
        assert b"z\x00\xff\xff" in read_file(path)
        gramme("export", path, address(node), "--replace", "--new-listpacks")
        assert b"z\x7f\xff" in read_file(path)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
