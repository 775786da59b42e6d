#!/usr/bin/python3
"""`gramme import --follow`. The cut-over repairs any difference, so these tests compare the two sides before it."""

import fcntl
import os
import pty
import signal
import sys
import termios

from moving import (FAR_FUTURE_MS, PATIENCE_S, SHORT_DEADLINE, Importer, Interceptor, Load, Redis, address, ask,
                    assert_same, contents, fill_large, fill_samples, gramme, redis_cluster, start_gramme)
from servers import PASSWORD, USER, Secure, harness

FOLLOWING = "now following"


def wait_equal(importer, node, *sources, databases=(0, 3, 15)):
    wanted = {key: value for source in sources for key, value in contents(source, databases).items()}
    importer.wait_until(lambda: contents(node, databases) == wanted, "both sides are equal")


def dumps(redis):
    return redis("INFO", "commandstats").split(b"cmdstat_dump:")[1].split(b",")[0]


def test_changes_of_all_kinds_arrive():
    replayed = ["LPUSH large:list a b", "RPOP large:list", "LSET large:list 5 x", "SPOP large:set 3",
                "HINCRBY large:hash n 2", "HINCRBYFLOAT large:hash f 0.1", "ZINCRBY large:zset 2 m",
                "EXPIRE large:set 9000", "XADD large:stream MAXLEN 995 * f v", "XACK large:stream billing 8-7",
                "XREADGROUP GROUP billing new COUNT 2 STREAMS large:stream >", "PERSIST large:hash",
                "ZPOPMIN large:zset"]
    copied = ["INCR n", "MSET a 1 b 2", "RENAME hash:few renamed", "MOVE set:few 3", "COPY zset:few copy DB 15",
              "SORT list:int16 STORE sorted", "LMOVE large:list moved LEFT RIGHT", "DEL string:2 string:3",
              "SMOVE set:int16 large:set 1", "EVAL redis.call('set','undeclared',1) 0", "SELECT 3", "LPUSH list:few x"]
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        fill_samples(redis)
        fill_large(redis, 1000)
        with Importer(redis.url, address(node), "--follow") as importer:
            importer.wait_for(FOLLOWING)
            before = dumps(redis)
            for commands in (replayed, copied, ["SWAPDB 3 15"]):
                for command in commands:
                    redis(*command.split())
                wait_equal(importer, node, redis)
                assert commands is not replayed or dumps(redis) == before, "a large key was copied again"
            importer.wait_for(FOLLOWING, times=2)
            assert redis("WAIT", 1, 300) == 0
            for command in ("MULTI", "CLIENT KILL TYPE replica", "DEL copy", "SET unheard 1", "EXEC"):
                redis(*command.split())
            wait_equal(importer, node, redis)
            assert "repaired" not in importer.cut_over()


def test_the_importer_and_a_node_are_killed_under_load():
    with Redis("--repl-diskless-sync", "no") as redis, start_gramme(3, **SHORT_DEADLINE) as cluster, \
            Load(redis, 20, 200) as load:
        redis("RPUSH", "large:list", *range(5000))
        words = (redis.url, address(cluster.nodes[0]), "--follow")
        with Importer(*words) as importer:
            importer.wait_for(FOLLOWING)
        with Importer(*words, "--yes") as importer:  # replayed pushes look like those of a client
            importer.wait_for(FOLLOWING)
            cluster.nodes[0].kill()
            redis("SET", "while down", 1)
            importer.wait_until(lambda: ask(cluster.nodes[1], "GET", "while down"), "another node takes over")
            load.advance(200)
            load.stopping.set()
            load.join()
            importer.process.send_signal(signal.SIGUSR1)
            importer.wait_for("waiting until all members")
            redis("INCR", "forgotten writer")
            cluster.nodes[0].start()
            assert "a client still writes" in importer.cut_over()
        assert_same(contents(cluster.nodes[0]), contents(redis))


def test_the_cut_over_repairs_a_write_that_arrived_late():
    with Redis() as redis, start_gramme(**SHORT_DEADLINE) as cluster:
        node = cluster.nodes[0]
        redis("RPUSH", "list", *["x" * 100] * 200)
        proxy = Interceptor(node, b"late")
        with Importer(redis.url, address(proxy), "--follow", "--quick") as importer:
            importer.wait_for(FOLLOWING)
            redis("RPUSH", "list", "late")
            importer.wait_until(lambda: proxy.held, "the push is replayed")
            proxy.hang_up()
            wait_equal(importer, node, redis)
            assert ask(node, *proxy.held) == 202
            assert "repaired 1 key" in importer.cut_over()
        assert_same(contents(node), contents(redis))


def test_a_quick_cut_over_names_what_it_has_left_out():
    library = "#!lua name=late\nredis.register_function('f', function() return 1 end)" + " " * 2**20
    with start_gramme() as cluster:
        for command in (("SET", "late", 1), ("FUNCTION", "LOAD", library)):
            with Redis("--databases", 20) as redis, \
                    Importer(redis.url, address(cluster.nodes[0]), "--follow", "--quick") as importer:
                importer.wait_for(FOLLOWING)
                redis("SELECT", 17)
                redis(*command)
                assert '"late"' in importer.cut_over(code=1)


def test_a_ttl_that_is_extended_too_late_for_gramme():
    """The source is a replica, whose stream starts in the middle of a database; the cut-over comes from a terminal."""
    def take_terminal():
        harness.die_with_parent()
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)

    keyboard, terminal = pty.openpty()
    with Redis() as redis, Redis("--replicaof", "127.0.0.1", redis.port) as replica, start_gramme() as cluster:
        node = cluster.nodes[0]
        harness.eventually(lambda: b"link_status:up" in replica("INFO"), PATIENCE_S, "the replica is connected")
        redis("SELECT", 3)
        redis("RPUSH", "list", *["x" * 100] * 200)
        assert redis("WAIT", 1, 0) == 1
        with Importer(replica.url, address(node), "--follow", "--quick", stdin=terminal, start_new_session=True,
                      preexec_fn=take_terminal) as importer:
            importer.wait_for("Press Enter")
            importer.process.send_signal(signal.SIGSTOP)
            redis("EVAL", "redis.call('pexpire', 'list', 500) redis.call('pexpireat', 'list', ARGV[1]) "
                          "redis.call('set', 'timer', 1, 'px', 500)", 0, FAR_FUTURE_MS)
            harness.eventually(lambda: not redis("EXISTS", "timer"), PATIENCE_S, "the first TTL has passed")
            importer.process.send_signal(signal.SIGCONT)
            redis("RPUSH", "list", "more")
            wait_equal(importer, node, redis)
            os.write(keyboard, b"\n")
            assert importer.process.wait(PATIENCE_S) == 0 and "comparing" not in importer.output()


def test_a_redis_cluster_whose_slot_moves():
    with redis_cluster() as (first, second), start_gramme() as cluster:
        node, slot = cluster.nodes[0], first("CLUSTER", "KEYSLOT", "b")
        first("RPUSH", "b", *["x" * 100] * 200)
        second("SET", "a", 1)
        harness.replies(node, [harness.encode("SELECT", 3), harness.encode("SET", "old", 1)])
        with Importer(first.url, address(node), "--follow", "--replace") as importer:
            importer.wait_for(FOLLOWING)
            second("CLUSTER", "SETSLOT", slot, "IMPORTING", first("CLUSTER", "MYID"))
            first("CLUSTER", "SETSLOT", slot, "MIGRATING", second("CLUSTER", "MYID"))
            first("MIGRATE", "127.0.0.1", second.port, "b", 0, 60000)
            second("ASKING")
            second("RPUSH", "b", "while moving")
            importer.wait_until(lambda: ask(node, "LLEN", "b") == 201, "the importer follows ASK")
            for redis in (second, first):
                redis("CLUSTER", "SETSLOT", slot, "NODE", second("CLUSTER", "MYID"))
            second("RENAME", "b", "{b}2")
            first("SET", "c", 1)
            wait_equal(importer, node, first, second, databases=[0])
            importer.cut_over()
        assert not contents(node, [3])


def test_a_host_with_tls_and_passwords_that_forbids_psync():
    secure, port = Secure(), harness.free_ports(1)
    authority, (certificate, key) = secure.authority.certificate, secure.authority.sign("redis")
    with Redis("--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
               authority) as redis, start_gramme(**secure.settings()) as cluster:
        node, password_file = cluster.nodes[0], os.path.join(cluster.folder, "password")
        with open(password_file, "w", encoding="utf-8-sig") as file:
            file.write(PASSWORD + "\r\n")
        redis("ACL", "SETUSER", "mover", "on", ">top/secret", "~*", "&*", "+@all", "-psync")
        redis("SET", "before", 1)
        url = f"rediss://mover:top%2Fsecret@127.0.0.1:{port}"
        words = (address(node), "--ca", authority, "--user", USER, "--password-file", password_file,
                 "--source-cert", certificate, "--source-key", key, "--source-ca", authority)
        for more, code, message in (((url.replace("top", "no"), *words), 4, "password is wrong"),
                                    ((url, *words[:-2]), 4, "--source-ca"), ((url, *words, url), 2, "unexpected"),
                                    ((url, *words), 1, "use --scan"), ((url, *words, "--scan"), 1, "notify-keyspace")):
            output = gramme("import", *more, "--follow", code=code)
            assert message in output and "secret" not in output, output
        assert ask(node, "EXISTS", "gramme:import-in-progress") == 0
        redis("CONFIG", "SET", "notify-keyspace-events", "EA")
        with Importer(url, *words, "--follow", "--scan") as importer:
            importer.wait_for(FOLLOWING)
            redis("RENAME", "before", "after")
            redis("COPY", "after", "copy", "DB", 3)
            wait_equal(importer, node, redis)
            redis("FLUSHDB")  # sends no notification
            assert "repaired 1 key" in importer.cut_over()
        assert_same(contents(node), contents(redis))
        redis("CONFIG", "SET", "requirepass", "plain")
        assert "--source-password-file" in gramme("import", redis.url, "--check", code=1, REDISCLI_AUTH="")
        words = (f"redis://mover@{address(redis)}", "--check", "--source-password-file", password_file)
        assert "--source-user" in gramme("import", *words, code=2)
        assert "1 key can be" in gramme("import", redis.url, "--check", REDISCLI_AUTH="plain")


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
