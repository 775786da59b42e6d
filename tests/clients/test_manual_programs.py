#!/usr/bin/python3
"""Runs the Python and JavaScript programs of the manual as they are printed there, and examples/dynamodb."""

import subprocess
import sys
import tempfile

from manual_programs import EXAMPLES, environment, programs
from servers import harness
from support.dynamodb_client import Client, item
from support.sandbox import sandbox
from test_clients import INSTALLED, install_npm_clients

PYTHON = [sys.executable, "-c"]
NODE = ["node", "--input-type=module", "--eval"]


def output_of(interpreter, program, port):
    install_npm_clients()
    done = subprocess.run([*interpreter, program], cwd=INSTALLED, env=environment(port), capture_output=True, text=True,
                          timeout=harness.WAIT_SECONDS, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def split_orders(client):
    """Adds items until the stream has a closed shard, and returns their ids."""
    table = client.DescribeTable(TableName="orders")["Table"]
    client.TagResource(ResourceArn=table["TableArn"], Tags=[{"Key": "gramme:split-bytes", "Value": "65536"}])
    ids = [f"order{number}" for number in range(100)]
    client.put_all("orders", [item(id=each, filler="x" * 1000) for each in ids])
    harness.wait_until(
        lambda: len(client.DescribeStream(StreamArn=table["LatestStreamArn"])["StreamDescription"]["Shards"]) > 1,
        "the table has split")
    return ids


def first_lines(command, port, count):
    with tempfile.NamedTemporaryFile("r") as output, open(output.name, "w", encoding="utf-8") as writer:
        def lines():
            output.seek(0)
            return output.read().splitlines()

        with subprocess.Popen(command, env=environment(port), stdout=writer,
                              preexec_fn=harness.die_with_parent) as process:
            try:
                harness.wait_until(lambda: len(lines()) >= count or process.poll() is not None, f"{count} lines")
            finally:
                process.kill()
        return lines()


def test_the_programs_of_the_tutorial():
    with sandbox() as node:
        for language, interpreter in ("python", PYTHON), ("js", NODE):
            program, = programs("getting-started.md", language, node.port)
            assert output_of(interpreter, program, node.port) == "3\n"


def test_the_programs_for_tables():
    with sandbox() as node:
        Client(node).create("carts", ["id"], {"id": "S"})
        for language, interpreter in ("python", PYTHON), ("js", NODE):
            program, = programs("guide/dynamodb.md", language, node.port)
            assert output_of(interpreter, program, node.port) == "3\n"


def test_the_stream_consumer_across_a_split():
    with sandbox() as node:
        client = Client(node)
        client.CreateTable(TableName="orders", BillingMode="PAY_PER_REQUEST",
                           KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                           AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                           StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
        ids = split_orders(client)
        client.put_all("orders", [item(id=each) for each in ids])
        consumer = [sys.executable, EXAMPLES / "stream_consumer.py", f"http://127.0.0.1:{node.dynamodb_port}", "orders"]
        lines = first_lines(consumer, node.port, 2 * len(ids))
        for each in ids:
            assert [line.split()[0] for line in lines if f'"{each}"' in line] == ["INSERT", "MODIFY"], each


def test_the_suite_that_starts_its_own_node():
    output_of([sys.executable], EXAMPLES / "sandbox_test.py", harness.free_ports(1))


def test_the_sentinel_clients():
    """test_sentinel.py runs the same options while nodes fail."""
    with sandbox() as node:
        program, = programs("guide/connect.md", "python", node.port)
        assert output_of(PYTHON, program + 'print(client.incr("visits"))', node.port) == "1\n"
        program, = programs("guide/connect.md", "js", node.port)
        assert output_of(NODE, program + 'console.log(await client.incr("visits")); process.exit();',
                         node.port) == "2\n"


def test_the_client_side_cache():
    with sandbox() as node:
        program, = programs("guide/cache.md", "js", node.port)
        report = "console.log(client.clientSideCache.stats().hitCount); process.exit();"
        assert output_of(NODE, program + report, node.port) == "1\n"


def test_the_job_queue_in_its_linearizable_keyspace():
    with sandbox(GRAMME_KEYSPACE="{mail} consistency linearizable") as node, harness.Resp(node.port) as redis:
        program, = programs("guide/transactions.md", "js", node.port)
        assert output_of(NODE, program + 'worker.on("completed", () => process.exit());', node.port) == "ada\n"
        assert {key.split(b":")[0] for key in redis.command("KEYS", "*")} == {b"{mail}"}


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
