"""`gramme sandbox`: one node for tests, which needs no preparation and leaves nothing behind."""

import os
import subprocess
import sys
import tempfile
import time

from harness import BINARY, Resp, run_tests, wait_until
from support.dynamodb_client import Client, index, item
from support.sandbox import sandbox


def test_the_first_table_waits_for_no_keyspace_and_has_indexes_and_a_ttl():
    with sandbox() as node, Resp(node.port) as redis:
        keyspaces = redis.command("GRAMME.KEYSPACES")
        client = Client(node)
        client.create("carts", ["id"], {"id": "S", "owner": "S"}, "auto",
                      GlobalSecondaryIndexes=[index("by_owner", "owner")])
        assert redis.command("GRAMME.KEYSPACES") == keyspaces
        client.put_all("carts", [item(id="1", owner="ada"), item(id="2", owner="bob", until=int(time.time()) - 60)])
        client.UpdateTimeToLive(TableName="carts", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        wait_until(lambda: client.items("Scan", TableName="carts", IndexName="by_owner") == [item(id="1", owner="ada")],
                   "the index has only the item that has not expired")


def test_variables_change_settings_but_nothing_is_stored():
    with tempfile.TemporaryDirectory() as folder:
        with sandbox(folder, GRAMME_SHARDS="2", GRAMME_STORAGE="rocksdb", GRAMME_DATA=folder) as node:
            with Resp(node.port) as redis:
                assert redis.command("INCR", "visits") == 1
                assert redis.command("CONFIG", "GET", "shards") == [b"shards", b"2"]
                assert redis.command("CONFIG", "GET", "listen-clients")[1] == b"127.0.0.1:%d" % node.port
                assert b"cluster_enabled:0" in redis.command("INFO", "cluster")
        assert os.listdir(folder) == []


def test_mistakes_are_reported():
    for arguments, variables, code, text in [(["--port", "60000"], {}, 2, "55535"),
                                             ([], {"GRAMME_SHARDS": "many"}, 3, "GRAMME_SHARDS")]:
        done = subprocess.run([BINARY, "sandbox", *arguments], env=variables, capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == code and text in done.stderr, done


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
