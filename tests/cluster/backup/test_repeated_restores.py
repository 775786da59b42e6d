"""Restores into a cluster that has a part of the backup: after a flush, after an interrupted restore, or beside another
restore."""

import contextlib
import json
import select
import socket
import subprocess
import sys
import time

from backup.test_backup import Folder
from backup.test_collected_backups import collect, restore, run
from backup.test_restore_in_place import collections, describe, expect
from dynamodb import test_dynamodb_data as tables
from dynamodb.test_dynamodb_data import ALONE, call, create, item, put, scan
from harness import BINARY, WAIT_SECONDS, Cluster, run_tests, wait_until


@contextlib.contextmanager
def restore_held(cluster, path, text, *flags, occurrence=1):
    """Relays a restore's connections, and holds them just before it sends the text for that time. Yields the process,
    and a function that relays the rest."""
    node, peers, tails = cluster.nodes[0], {}, {}

    def relay(remaining):
        """Returns the held bytes and their receiver."""
        deadline = time.monotonic() + WAIT_SECONDS
        while process.poll() is None:
            assert time.monotonic() < deadline, "the restore hangs"
            for ready in select.select([listener, *peers], [], [], 0.05)[0]:
                if ready is listener:
                    client = stack.enter_context(listener.accept()[0])
                    server = stack.enter_context(socket.create_connection((node.host, node.port)))
                    peers.update({client: server, server: client})
                    tails[client] = b""
                elif ready in peers and not (data := ready.recv(1 << 20)):
                    del peers[peers.pop(ready)]
                elif ready in peers:
                    if ready in tails and remaining:
                        remaining -= (tails[ready] + data).count(text)
                        tails[ready] = data[1 - len(text):]
                        if remaining <= 0:
                            return data, peers[ready]
                    peers[ready].sendall(data)
        assert not remaining, f"the restore has ended before it sent {text}"
        return None

    def go_on(replacement=text, code=0):
        receiver.sendall(held.replace(text, replacement))
        relay(0)
        assert process.returncode == code
        return json.loads(process.stdout.read())

    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        command = [BINARY, "restore", path, "--into", f"127.0.0.1:{listener.getsockname()[1]}", "--json", *flags]
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        try:
            held, receiver = relay(occurrence)
            yield go_on
        finally:
            process.kill()


def interrupt(cluster, path, text, *flags, occurrence=1):
    with restore_held(cluster, path, text, *flags, occurrence=occurrence):
        pass


def named(result, among="missing"):
    return {finding["kind"]: sorted(finding.get("items", [])) for finding in result[among]}


def test_a_kept_collection_is_named_only_if_it_lacks_elements():
    def change(commands):
        """Each command gets the small and the large collection of its type."""
        run(node, [[name, prefix + kind, *rest] for prefix in sizes for name, kind, *rest in commands])

    sizes = {"small:": 6, "large:": 5000}
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        node = old.nodes[0]
        run(node, [command for prefix, count in sizes.items() for command in collections(prefix, count, "")])
        run(node, [["RPUSH", "twice", "a", "a", "b"], ["SADD", "retyped", "a"], ["SET", "string", "old"],
                   ["XADD", "sparse", "2-0", "f", "v"], ["XADD", "sparse", "9-0", "f", "v"],
                   ["HSET", "ttl", "a", 1, "b", 2], ["HPEXPIRE", "ttl", 1500, "FIELDS", 1, "a"], ["SELECT", 3],
                   ["SADD", "other", "a"]])
        collect(old, folder)
        restore(new, folder)
        for cluster in old, new:  # one rewrites keys, and the other merges them
            node = cluster.nodes[0]
            change([["HSET", "hash", 3, "newer", "more", 1], ["SADD", "set", "more"],
                    ["ZADD", "zset", -1, 3, 0, "more"], ["LPUSH", "list", *"abcdefg"],
                    ["LINSERT", "list", "AFTER", 3, "more"], ["XADD", "stream", "*", "f", "v"]])
            run(node, [["LMOVE", "large:list", "large:list", "RIGHT", "LEFT"], ["SET", "string", "new"],
                       ["HDEL", "ttl", "a"], ["DEL", "sparse"],
                       *[["XADD", "sparse", f"{n}-0", "f", "v"] for n in range(1, 11)]])
            assert restore(cluster, folder)["complete"]
            change([["HDEL", "hash", 4], ["SREM", "set", 4], ["ZREM", "zset", 4], ["LREM", "list", 1, 4],
                    ["XDEL", "stream", "4-1"]])
            run(node, [["LSET", "twice", 0, "b"], ["SET", "retyped", "a"], ["XDEL", "sparse", "9-0"], ["SELECT", 3],
                       ["SADD", "other", "b"], ["SREM", "other", "a"]])
            before = {database: describe(node, database) for database in (0, 3)}
            lacking = [prefix + kind for prefix in sizes for kind in ("hash", "set", "zset", "list", "stream")]
            assert named(restore(cluster, folder, code=1)) == {
                "existing-collections": sorted([*lacking, "twice", "retyped", "sparse", "(database 3) other"])}
            expect(node, before)
        assert not restore(old, folder, "--accept-missing")["complete"]
        run(old.nodes[0], [["ACL", "SETUSER", "default", "-smismember"]])
        assert named(restore(old, folder, "--prefix", "small:set"), "notes") == {"unchecked-collections": ["small:set"]}


def test_a_kept_collection_that_cannot_be_read_is_named():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        run(cluster.nodes[0], [["SADD", "set", "a"]])
        collect(cluster, folder)
        with restore_held(cluster, folder, b"SMISMEMBER") as go_on:
            result = go_on(b"NO_COMMAND", code=1)  # any error that is not temporary
        assert named(result) == {"unchecked-collections": ["set"]} and not result["complete"]
        assert restore(cluster, folder)["complete"]


def test_a_kept_table_is_named_only_if_it_lacks_items():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        create(node, "carts")
        put(node, "carts", [item(n) for n in range(2000)])
        for name in "rekeyed", "expiring", "empty":
            create(node, name)
        soon = {"t": {"N": str(int(time.time()) + 2)}}
        put(node, "rekeyed", [item(1)])
        put(node, "expiring", [item(1) | soon])
        call(node, "UpdateTimeToLive", TableName="expiring",
             TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})
        collect(cluster, folder)
        put(node, "carts", [item(7, text="newer"), item("more")])
        call(node, "DeleteItem", TableName="expiring", Key=item(1))
        node.ask("FLUSHALL")
        assert restore(cluster, folder)["kept_tables"] == 4
        call(node, "DeleteItem", TableName="carts", Key=item(1234))
        call(node, "DeleteTable", TableName="rekeyed")
        create(node, "rekeyed", KeySchema=tables.keys("other"), AttributeDefinitions=tables.strings("other"))
        assert named(restore(cluster, folder, code=1)) == {"existing-tables": ["carts", "rekeyed"]}
        assert len(scan(node, "carts")) == 2000 and scan(node, "rekeyed") == []


def test_a_second_run_finishes_a_table_from_any_step():
    with Folder() as folder, Cluster(1, settings=ALONE) as old:
        node = old.nodes[0]
        orders = tables.create_orders(node)
        call(node, "UpdateContinuousBackups", TableName="orders",
             PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        path = collect(old, folder)["path"]
        expected = tables.definition(node, "orders")
        steps = [(b"UpdateTimeToLive", 1), (b"BatchWriteItem", 1), (b"TagResource", 1), (b"UpdateTable", 1),
                 (b"DescribeTable", 4), (b"StreamSpecification", 1), (b"UntagResource", 1)]
        for number, (text, occurrence) in enumerate(steps):
            flags = "--table", "orders", "--as", f"copy{number}"
            interrupt(old, path, text, *flags, occurrence=occurrence)
            flags += ("--replace",) if text == b"UntagResource" else ()
            assert restore(old, path, *flags)["restored_tables"] == 1, text
            assert scan(node, f"copy{number}") == orders, text
            assert str(tables.definition(node, f"copy{number}")).replace(f"copy{number}", "orders") == str(expected)
        wait_until(lambda: scan(node, "copy4", IndexName="by-late") == scan(node, "orders", IndexName="by-late"),
                   "the index is complete")


def test_a_second_run_fills_a_table_and_keeps_what_clients_wrote():
    tags = [{"Key": f"tag{n:02}", "Value": ""} for n in range(50)]
    items = [item(n) for n in range(2000)]
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        create(node, "carts", Tags=tags)
        put(node, "carts", items)
        path = collect(cluster, folder)["path"]
        call(node, "DeleteTable", TableName="carts")
        interrupt(cluster, path, b"BatchWriteItem", occurrence=65)
        written = scan(node, "carts")
        absent = next(one for one in items if one not in written)
        newer = [one | {"by": {"S": "client"}} for one in (written[0], absent)]
        put(node, "carts", newer)
        collect(cluster, folder)
        assert named(restore(cluster, folder, code=1)) == {"half-restored": ["carts"], "existing-tables": ["carts"]}
        interrupt(cluster, path, b"UntagResource")
        call(node, "DeleteItem", TableName="carts", Key=written[1])
        assert restore(cluster, path)["restored_tables"] == 1
        assert scan(node, "carts") == tables.in_order(
            newer + [one for one in items if one not in (written[0], written[1], absent)])
        arn = tables.describe(node, "carts")["TableArn"]
        assert call(node, "ListTagsOfResource", ResourceArn=arn)["Tags"] == tags


def test_a_second_run_into_a_new_cluster_adds_the_rest():
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        source, target = old.nodes[0], new.nodes[0]
        run(source, [["SET", "string", "old"], ["SADD", "set", "old"], ["RPUSH", "large", *["x" * 10000] * 300],
                     ["ACL", "SETUSER", "ada", "on", ">a"], ["ACL", "SETUSER", "bob", "on", ">b"],
                     ["GRAMME.KEYSPACE", "SET", "", "conflict", "lww"],
                     ["GRAMME.KEYSPACE", "SET", "cache:", "maxmemory", "9mb", "maxmemory-policy", "allkeys-lru"]])
        collect(old, folder)
        create(target, "first")  # like a change of N, this raises the version of the keyspaces
        for text, occurrence in (b"cache:", 1), (b"\r\nlarge\r\n", 2), (b"allkeys-lru", 1), (b"SETUSER", 2):
            interrupt(new, folder, text, occurrence=occurrence)
        run(target, [["SET", "string", "new"], ["SADD", "set", "new"], ["RPUSH", "large", "new"]])
        assert restore(new, folder)["complete"]
        assert run(target, [["GET", "string"], ["SCARD", "set"], ["LLEN", "large"]]) == [b"new", 2, 301]
        assert target.ask("ACL", "USERS") == source.ask("ACL", "USERS")
        assert target.ask("GRAMME.KEYSPACES")[1] == source.ask("GRAMME.KEYSPACES")[1]
        run(target, [["GRAMME.KEYSPACE", "SET", "", "conflict", "siblings", "durability", "none"]])
        assert named(restore(new, folder, code=1)) == {"keyspaces": ["(default)"]}, "the operator's choice stays"


def test_a_list_that_a_client_begins_during_a_restore_into_an_empty_cluster_is_named():
    with Folder() as folder, Cluster(1, settings=ALONE) as old, Cluster(1, settings=ALONE) as new:
        run(old.nodes[0], [["RPUSH", "jobs", "old"], ["RPUSH", "copied", "old"], ["INCR", "count"]])
        collect(old, folder)
        with restore_held(new, folder, b"CHECKED") as go_on:
            run(new.nodes[0], [["RPUSH", "jobs", "new"], ["RPUSH", "copied", "old"], ["SET", "count", 5]])
            result = go_on(code=1)
        assert result["kept"] == 3 and named(result) == {"existing-collections": ["jobs"]}, result


def test_a_restore_survives_another_that_runs_meanwhile():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        run(node, [["RPUSH", "large", *["x" * 10000] * 300], ["SET", "other", 1]])
        create(node, "carts")
        put(node, "carts", [item(1)])
        collect(cluster, folder)
        run(node, [["FLUSHALL"]])
        with restore_held(cluster, folder, b"GRAMME.RESTORE", "--prefix", "large", occurrence=2) as go_on:
            restore(cluster, folder, "--prefix", "other")
            assert go_on()["complete"]
        assert sorted(node.ask("KEYS", "*")) == [b"large", b"other"] and node.ask("LLEN", "large") == 300
        for text in b"CreateTable", b"BatchWriteItem":
            call(node, "DeleteTable", TableName="carts")
            with restore_held(cluster, folder, text) as go_on:
                restore(cluster, folder)
                put(node, "carts", [item(1, by="client")])
                assert go_on()["complete"]
            assert scan(node, "carts") == [item(1, by="client")] and restore(cluster, folder)["kept_tables"] == 1


def test_access_keys_are_named_only_if_the_secret_differs():
    secret = "0123456789abcdef" * 2
    with Folder() as folder, Cluster(1, settings={**ALONE, "dynamodb-secret": secret}) as old:
        _, (key, _) = run(old.nodes[0], [["ACL", "SETUSER", "shop", "on"], ["GRAMME.ACCESSKEY", "CREATE", "shop"]])
        old.nodes[0].ask("SET", "k", "v")
        path = collect(old, folder)["path"]
        assert subprocess.run(["grep", "-rqi", secret, path], check=False).returncode == 1
        assert restore(old, folder)["notes"] == []
        dead = {"access-keys": [f"{key.decode()} (user shop)"]}
        for other, expected in (secret, {}), (secret[::-1], dead), (None, dead):
            with Cluster(1, settings={**ALONE, "dynamodb-secret": other}) as new:
                assert named(restore(new, folder), "notes") == expected
                assert restore(new, folder, "--prefix", "k")["notes"] == []


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
