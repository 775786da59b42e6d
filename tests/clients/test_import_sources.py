#!/usr/bin/python3
"""`gramme import` from sources that are behind, full, restarted or stopping, and from unusual files."""

import contextlib
import re
import select
import signal
import socket
import sys
import tarfile
import tempfile
import threading
from pathlib import Path

from moving import (FAR_FUTURE_MS, Importer, Redis, address, ask, assert_same, contents, gramme, redis_cluster,
                    start_gramme)
from servers import Secure, harness

FOLLOWING = "now following"
LOST = "may have lost data"
MARKER = "gramme:import-in-progress"


def replica_of(primary):
    replica = Redis("--replicaof", "127.0.0.1", primary.port)
    harness.wait_until(lambda: b"link_status:up" in replica("INFO"), "the replica is connected")
    return replica


def exit_code(importer):
    return importer.process.wait(harness.WAIT_SECONDS)


def marker_of_0_3_0(source):
    """What an interrupted import of that release has left, with the port of this source."""
    with tarfile.open(harness.ROOT + "/tests/cluster/old_backups/0.3.0-import.tar.xz") as archive:
        return re.sub(rb":\d+", b":%d" % source.port, archive.extractfile("marker").read())


class Link:
    """A proxy to a server. Its first connection stalls while `flowing` is clear."""

    def __init__(self, server):
        self.server = server
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.flowing = threading.Event()
        self.flowing.set()
        threading.Thread(target=self.serve, args=[True], daemon=True).start()

    def serve(self, is_first):
        with contextlib.suppress(OSError), self.listener.accept()[0] as near, \
                socket.create_connection(("127.0.0.1", self.server.port)) as far:
            threading.Thread(target=self.serve, args=[False], daemon=True).start()
            while data := (sender := select.select([near, far], [], [])[0][0]).recv(65536):
                if is_first:
                    self.flowing.wait()
                (near if sender is far else far).sendall(data)


def test_a_cut_over_waits_for_a_chain_of_replicas_that_is_behind():
    with Redis() as primary, replica_of(link := Link(primary)) as middle, replica_of(middle) as replica, \
            start_gramme() as cluster:
        node = cluster.nodes[0]
        with Importer(replica.url, address(node), "--follow", "--quick") as importer:
            importer.wait_for(FOLLOWING)
            link.flowing.clear()
            primary("SET", "last", 1)
            importer.process.send_signal(signal.SIGUSR1)
            importer.wait_for("is behind its primary")
            link.flowing.set()
            importer.cut_over()
        assert ask(node, "GET", "last") == b"1"


def test_a_replica_whose_primary_cannot_be_asked():
    with Redis() as primary, replica_of(primary) as replica, start_gramme() as cluster:
        primary("ACL", "SETUSER", "default", "-info")
        words = (replica.url, address(cluster.nodes[0]))
        assert "--trust-replica" in gramme("import", *words, "--timeout", 1, code=1)
        with Importer(*words, "--follow", "--trust-replica") as importer:
            importer.wait_for(FOLLOWING)
            importer.cut_over()
        with Importer(*words, "--follow") as importer:
            importer.wait_for("a cut-over would not finish")


def test_a_source_that_has_lost_data_changes_nothing_without_consent():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        words = (redis.url, address(node))
        redis("SET", "counter", 1)
        with Importer(*words, "--follow", "--replace") as importer:
            importer.wait_for(FOLLOWING)
            redis.save()
            redis.restart()
            importer.wait_for(FOLLOWING, times=2)
            redis.save()
            redis("INCR", "counter")
            wanted = contents(redis)
            importer.wait_until(lambda: contents(node) == wanted, "the writes arrive")
            redis.restart()
            assert exit_code(importer) == 1 and LOST in importer.output()
        assert LOST in gramme("import", *words, "--follow", code=1)
        ask(node, "SET", MARKER, marker_of_0_3_0(redis))
        assert LOST in gramme("import", *words, "--follow", code=1)
        assert_same(contents(node), wanted)
        with Importer(*words, "--follow", "--replace") as importer:
            importer.wait_for(FOLLOWING)
        assert_same(contents(node), contents(redis))


def test_an_import_of_0_3_0_continues_and_a_restart_brings_no_deleted_key_back():
    with Redis("--repl-ping-replica-period", 3600) as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        redis("MSET", "copied", 1, "counter", 1)
        ask(node, "MSET", "copied", 1, MARKER, marker_of_0_3_0(redis))
        with Importer(redis.url, address(node), "--follow") as importer:
            importer.wait_for(FOLLOWING)
            assert ask(node, "LINDEX", MARKER, 0).startswith(b"gramme-import 3 all\n")
            importer.process.send_signal(signal.SIGSTOP)
            redis.save()
            redis.restart()
            redis("INCR", "counter")  # needs no consent, because the snapshot has all that the importer has read
            importer.process.send_signal(signal.SIGCONT)
            importer.wait_for(FOLLOWING, times=2)
            redis.save()
            redis("DEL", "copied")
            importer.wait_until(lambda: not ask(node, "EXISTS", "copied"), "the deletion arrives")
            redis.restart()
            assert exit_code(importer) == 1 and LOST in importer.output()
        assert ask(node, "MGET", "copied", "counter") == [None, b"2"]


def test_an_import_of_0_6_0_continues_but_deletes_only_with_consent():
    with Redis() as redis, start_gramme(**{"deadline-ms": 1000}) as cluster:
        node = cluster.nodes[0]
        redis("SET", "copied", 1)
        with Importer(redis.url, address(node), "--follow") as importer:
            importer.wait_for(FOLLOWING)
        ask(node, "SET", MARKER, ask(node, "LINDEX", MARKER, 0).replace(b"gramme-import 3", b"gramme-import 2"))
        redis("DEL", "copied")
        assert 'The first is "copied"' in gramme("import", redis.url, address(node), code=1)
        assert LOST not in gramme("import", redis.url, address(node), "--yes")
        assert ask(node, "DBSIZE") == 0


def test_an_interrupted_import_continues_after_ordinary_deletions():
    with Redis() as redis, start_gramme() as cluster:
        redis("MSET", "a", 1, "b", 2)
        for key in "ab":
            with Importer(redis.url, address(cluster.nodes[0]), "--follow") as importer:
                importer.wait_for(FOLLOWING)
            redis("DEL", key)
        assert ask(cluster.nodes[0], "MGET", "a", "b") == [None, b"2"]


def test_the_primary_of_the_source_restarts_empty():
    with Redis() as primary, replica_of(primary) as replica, start_gramme() as cluster:
        node = cluster.nodes[0]
        primary("SET", "key", 1)
        with Importer(replica.url, address(node), "--follow") as importer:
            importer.wait_until(lambda: ask(node, "GET", "key"), "the key arrives")
            primary.restart()
            assert exit_code(importer) == 1 and LOST in importer.output()
        assert ask(node, "GET", "key") == b"1"


def test_a_cluster_node_restarts_at_another_address_with_an_old_snapshot():
    with redis_cluster() as (first, second), start_gramme() as cluster:
        node = cluster.nodes[0]
        second("SET", "a", 1)
        with Importer(first.url, address(node), "--follow") as importer:
            importer.wait_for(FOLLOWING)
            second.save()
            second("INCR", "a")
            importer.wait_until(lambda: ask(node, "GET", "a") == b"2", "the increment arrives")
            second.restart(moves=True)
            assert exit_code(importer) == 1 and LOST in importer.output()
        assert ask(node, "GET", "a") == b"2"


def test_a_source_at_its_maxmemory():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        redis("SET", "key", 1, "PXAT", FAR_FUTURE_MS)
        redis("RPUSH", "list", *["x" * 100] * 200)
        redis("CONFIG", "SET", "maxmemory", 1)
        with Importer(redis.url, address(node), "--follow", "--quick") as importer:
            importer.wait_for(FOLLOWING)
            redis("LPOP", "list")
            importer.cut_over()
        assert_same(contents(node), contents(redis))


def test_the_source_does_not_wait_for_the_importer_when_it_stops():
    with Redis("--shutdown-timeout", 100000) as redis, start_gramme() as cluster, \
            Importer(redis.url, address(cluster.nodes[0]), "--follow") as importer:
        importer.wait_for(FOLLOWING)
        redis("SET", "key", 1)
        redis.process.terminate()
        assert redis.process.wait(harness.WAIT_SECONDS) == 0


def test_a_certificate_for_another_host():
    secure, other, port = Secure(), Secure(), harness.free_ports(1)
    certificate, key = secure.authority.sign("redis", "DNS:cache")
    with Redis("--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-auth-clients", "no"):
        for host in "127.0.0.1", "localhost":
            words = ("import", f"rediss://{host}:{port}", "--check")
            output = gramme(*words, "--source-ca", secure.authority.certificate, code=4)
            assert "--source-any-name" in output and "gramme cert" not in output, output
            gramme(*words, "--source-any-name", "--source-ca", secure.authority.certificate)
            gramme(*words, "--source-any-name", "--source-ca", other.authority.certificate, code=4)
            gramme(*words, "--source-any-name", code=2)


def with_checksum(data):
    checksum = 0
    for bit in (byte >> place & 1 for byte in data for place in range(8)):
        checksum = (checksum >> 1) ^ (0x95AC9329AC4BC9B5 * ((checksum ^ bit) & 1))
    return data + checksum.to_bytes(8, "little")


def test_sound_files_are_not_called_damaged():
    header, records, mark = b"REDIS0012", b"\x00\x01k\x01v\xff", b"5a" * 20
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "dump.rdb")
        for data, code, message in ((header + records + bytes(8) + mark, 0, "1 key"),
                                    (header + records + bytes(48), 1, "40 bytes follow"),
                                    (with_checksum(header + b"\x6b\x05" + records), 0, "1 key"),
                                    (with_checksum(header + b"\x63" + records), 1, "type 99"),
                                    (with_checksum(header + b"\x63" + records) + mark, 1, "type 99")):
            path.write_bytes(data)
            assert message in gramme("import", path, "--check", code=code), data


def test_an_append_only_folder_and_standard_input():
    with Redis("--appendonly", "yes", "--appendfsync", "always") as redis:
        folder = Path(redis.folder.name, "appendonlydir")
        base, = folder.glob("*.base.rdb")
        gramme("import", base, "--check")
        redis("SET", "key", 1)
        for path in folder, base:
            assert "(AOF); load it into redis-server" in gramme("import", path, "--check", code=1)
    assert "save it to a file" in gramme("import", "-", "--check", code=1)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
