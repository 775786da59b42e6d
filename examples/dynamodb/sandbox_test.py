#!/usr/bin/python3
"""A test suite that gives each test an empty node, in place of DynamoDB Local. It needs `gramme` on the PATH.

    python3 examples/dynamodb/sandbox_test.py

Parallel workers each need a port of their own, in the variable SANDBOX_PORT.
"""

import os
import subprocess
import unittest

import boto3  # type: ignore  # boto3 has no annotations

REDIS_PORT = int(os.environ.get("SANDBOX_PORT", "7101"))
DYNAMODB_PORT = REDIS_PORT + 2000


class OrdersTest(unittest.TestCase):
    def setUp(self) -> None:
        command = ["gramme", "sandbox", "--port", str(REDIS_PORT)]
        node = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(node.terminate)
        assert node.stderr and any("event=ready" in line for line in node.stderr), "Gramme did not start"
        self.dynamodb = boto3.client("dynamodb", endpoint_url=f"http://127.0.0.1:{DYNAMODB_PORT}", region_name="local",
                                     aws_access_key_id="any", aws_secret_access_key="any")

    def test_starts_empty(self) -> None:
        self.assertEqual(self.dynamodb.list_tables()["TableNames"], [])


if __name__ == "__main__":
    unittest.main()
