#!/usr/bin/python3
"""Runs the Python and JavaScript programs of the manual as they are printed there."""

import subprocess
import sys
import tempfile

from manual_programs import environment, programs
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


def first_lines(program, port, count):
    with tempfile.NamedTemporaryFile("r") as output, open(output.name, "w", encoding="utf-8") as writer:
        def lines():
            output.seek(0)
            return output.read().splitlines()

        with subprocess.Popen([*PYTHON, program], env=environment(port), stdout=writer,
                              preexec_fn=harness.die_with_parent) as process:
            try:
                harness.wait_until(lambda: len(lines()) >= count or process.poll() is not None, f"{count} lines")
            finally:
                process.kill()
        return lines()


def test_the_python_programs_and_the_stream_consumer_across_a_split():
    with sandbox() as node:
        *first, consumer = programs("first-program.md", "python", node.port)
        assert [output_of(PYTHON, program, node.port) for program in first] == ["3\n", "3\n"]
        client = Client(node)
        ids = ["7", *split_orders(client)]
        client.put_all("orders", [item(id=each) for each in ids])
        lines = first_lines(consumer, node.port, 2 * len(ids))
        for each in ids:
            assert [line.split()[0] for line in lines if line.split()[1] == each] == ["INSERT", "MODIFY"], each


def test_the_javascript_programs():
    with sandbox() as node:
        first = programs("first-program.md", "js", node.port)
        assert [output_of(NODE, program, node.port) for program in first] == ["3\n", "3\n"]


def test_the_suite_that_starts_its_own_node():
    port = harness.free_ports(1)
    suite, = programs("testing.md", "python", port)
    output_of(PYTHON, suite + "unittest.main()", port)


def test_the_job_queue_in_its_linearizable_keyspace():
    with sandbox(GRAMME_KEYSPACE="{mail} consistency linearizable") as node, harness.Resp(node.port) as redis:
        program, = programs("queues-and-locks.md", "js", node.port)
        assert output_of(NODE, program + 'worker.on("completed", () => process.exit());', node.port) == "ada\n"
        assert {key.split(b":")[0] for key in redis.command("KEYS", "*")} == {b"{mail}"}


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
