#!/usr/bin/python3
"""Imports and exports of Redis keys name what they delete, overwrite or leave out."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from moving import Importer, Redis, address, ask, gramme, start_gramme
from servers import harness


def test_a_continued_import_loses_no_write_of_a_client_without_consent():
    with Redis() as source, start_gramme(**{"deadline-ms": 1000}) as cluster:
        node = cluster.nodes[0]
        words = source.url, address(node)
        source("MSET", "same", 1, "outdated", 1, "deleted", 1, "changed", 1, "kept", 1)
        with Importer(*words, "--follow") as follower:
            follower.wait_for("now following")
        source("MSET", "missing", 1, "outdated", 3)
        source("DEL", "deleted", "kept")
        for key in "changed", "kept", "missing":
            before = ask(node, "GET", key)
            ask(node, "SET", key, 2)
            said = gramme("import", *words, code=1)
            assert f'The first is "{key}"' in said and "--yes" in said and ask(node, "GET", key) == b"2", said
            ask(node, *(("SET", key, before) if before else ("DEL", key)))
        ask(node, "MSET", "changed", 2, "kept", 2, "new", 2)
        said = gramme("import", *words, "--yes")
        assert 'deleting "kept" in database 0' in said and 'overwriting "changed" in database 0' in said, said
        assert "1 key deleted and 1 overwritten" in said, said
        assert ask(node, "MGET", "outdated", "deleted", "changed", "new") == [b"3", None, b"1", b"2"]
        said = gramme("import", *words, "--replace")
        assert "1 key deleted and 0 overwritten" in said and "deleting" not in said, said


def test_a_library_of_another_application_is_replaced_only_with_consent():
    code = "#!lua name=tools\nredis.register_function('f', function() return %d end)"
    with Redis() as source, start_gramme(**{"deadline-ms": 1000}) as cluster:
        node = cluster.nodes[0]
        source("FUNCTION", "LOAD", code % 1)
        ask(node, "FUNCTION", "LOAD", code % 2)
        assert 'the library "tools"' in gramme("import", source.save(), address(node), code=1)
        assert ask(node, "FCALL", "f", 0) == 2
        gramme("import", source.url, address(node), "--replace", "--prefix", "a", code=1)
        with Importer(source.url, address(node), "--follow", "--yes") as follower:
            follower.wait_for("now following")
        assert ask(node, "FCALL", "f", 0) == 1
        source("FUNCTION", "FLUSH")
        assert "deleting the library" in gramme("import", source.url, address(node))


def test_an_export_names_the_tables_and_siblings_that_it_leaves_out():
    with tempfile.TemporaryDirectory() as folder, start_gramme(replicas=1) as cluster:
        node = cluster.nodes[0]
        ask(node, "MSET", "a", 1, "z", 1)
        ask(node, "HSET", "hash", "a", 1, "b", 2)
        assert "warning" not in gramme("export", f"{folder}/first.rdb", address(node))
        for value in "ab":
            ask(node, "GRAMME.PUT", "cart", value)
        status, _ = ask(node, "GRAMME.DYNAMODB", "CreateTable", json.dumps({
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}))
        said = gramme("export", f"{folder}/second.rdb", address(node))
        assert status == 200 and 'lacks the DynamoDB table "orders"' in said, said
        assert '"cart" in database 0 has 2 siblings' in said and "siblings of 1 key" in said, said


def test_the_url_of_a_file_gets_advice():
    """Each is refused before anything connects."""
    table = ["--table", "orders"]
    cases = [(["s3://bucket/dump.rdb"], "aws s3 cp"), (["S3://bucket/x", *table], "aws s3 sync"),
             (["gs://user:hunter2@bucket/x"], "Download it first"), (["file:///dump.rdb"], "without file://"),
             (["http://127.0.0.1:1/dump.rdb?signature=hunter2"], "curl"),
             (["s3://bucket/old", *table], "write ./s3:/bucket/old"), (["redis://127.0.0.1:1", *table], "not a Redis")]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "s3:/bucket/old").mkdir(parents=True)
        for words, advice in cases:
            done = subprocess.run([os.path.abspath(harness.BINARY), "import", *words, "127.0.0.1:1"], cwd=folder,
                                  capture_output=True, text=True, check=False)
            assert done.returncode == 2 and advice in done.stderr and "hunter2" not in done.stderr, done


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
