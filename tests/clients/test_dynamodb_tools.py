#!/usr/bin/python3
"""boto3 behind a load balancer, and an ElectroDB application on the JavaScript SDK, with only their endpoint changed.
The examples of the guide use AWS's command line."""

import contextlib
import decimal
import os
import pathlib
import re
import socket
import subprocess
import sys

import boto3
from boto3.dynamodb.conditions import Attr, Key

from servers import harness
from test_clients import HERE, INSTALLED, install_npm_clients

# Without these, the tools would read the user's profile and ask a metadata service.
os.environ.update(AWS_ACCESS_KEY_ID="any", AWS_SECRET_ACCESS_KEY="any", AWS_DEFAULT_REGION="local", AWS_REGION="local",
                  AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull,
                  AWS_PAGER="")


@contextlib.contextmanager
def load_balancer(cluster):
    """Runs HAProxy with the guide's configuration, and gives its endpoint."""
    guide = pathlib.Path(harness.ROOT, "docs/guide/dynamodb.md").read_text("utf-8")
    port = harness.free_ports(1)
    text = re.search(r"(?s)```text\n(listen .*?)```", guide)[1].replace(":9000", f":{port}")
    for node in cluster.nodes:
        text = text.replace(f"10.0.0.{node.index + 1}:9001 port 8001",
                            f"127.0.0.1:{node.dynamodb_port} port {node.http_port}")
    assert "10.0.0." not in text
    configuration = pathlib.Path(cluster.folder, "haproxy.cfg")
    configuration.write_text(text)
    with subprocess.Popen(["/usr/sbin/haproxy", "-q", "-n", "100", "-f", configuration],
                          preexec_fn=harness.die_with_parent) as proxy:
        try:
            harness.wait_until(lambda: is_listening(port), "HAProxy listens")
            yield f"http://127.0.0.1:{port}"
        finally:
            proxy.kill()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def busiest_node(cluster):
    return max(cluster.nodes, key=lambda node: int(node.info()["gramme_dynamodb_requests"]))


def test_an_electrodb_application():
    install_npm_clients()
    with harness.Cluster(3, dynamodb=True) as cluster:
        environment = dict(os.environ, NODE_PATH=os.path.join(INSTALLED, "node_modules"),
                           AWS_ENDPOINT_URL=f"http://127.0.0.1:{cluster.nodes[1].dynamodb_port}")
        assert subprocess.check_output(["node", os.path.join(HERE, "electrodb_app.js")], env=environment,
                                       timeout=harness.WAIT_SECONDS) == b"done\n"


def test_boto3_survives_the_loss_of_its_node():
    with harness.Cluster(3, dynamodb=True) as cluster, load_balancer(cluster) as endpoint:
        write_and_read(boto3.resource("dynamodb", endpoint_url=endpoint), lambda: busiest_node(cluster).kill())


def write_and_read(resource, kill_its_node):
    table = resource.create_table(
        TableName="readings", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "sensor", "KeyType": "HASH"},
                                                                        {"AttributeName": "time", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": "sensor", "AttributeType": "S"},
                              {"AttributeName": "time", "AttributeType": "N"}])
    table.wait_until_exists()
    readings = [{"sensor": f"s{number % 20}", "time": number, "value": decimal.Decimal(number) / 8}
                for number in range(400)]
    with table.batch_writer() as batch:
        for number, reading in enumerate(readings):
            batch.put_item(Item=reading)
            if number == 200:
                kill_its_node()
    found = table.query(KeyConditionExpression=Key("sensor").eq("s3") & Key("time").gt(100),
                        FilterExpression=Attr("value").lt(40))
    assert found["Items"] == [each for each in readings[3::20] if each["time"] > 100 and each["value"] < 40]
    assert table.scan(Select="COUNT", ConsistentRead=True)["Count"] == 400
    try:
        table.put_item(Item=readings[0], ConditionExpression=Attr("sensor").not_exists())
        raise AssertionError("the condition was ignored")
    except table.meta.client.exceptions.ConditionalCheckFailedException:
        pass


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
