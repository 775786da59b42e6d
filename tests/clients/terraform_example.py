#!/usr/bin/python3
"""Applies examples/dynamodb/main.tf, checks that a second plan is empty, and destroys the table.

Debian has no Terraform, so no suite runs this. The arguments go to `terraform init`, such as -plugin-dir=FOLDER."""

import pathlib
import subprocess
import sys
import tempfile

from manual_programs import EXAMPLES, environment, for_node
from support.dynamodb_client import Client
from support.sandbox import sandbox


def main():
    with sandbox() as node, tempfile.TemporaryDirectory() as folder:
        def terraform(*arguments):
            subprocess.run(["terraform", *arguments], cwd=folder, check=True, timeout=300,
                           env=dict(environment(node.port), HOME=folder, CHECKPOINT_DISABLE="1"))

        pathlib.Path(folder, "main.tf").write_text(for_node(EXAMPLES / "main.tf", node.port), "utf-8")
        terraform("init", *sys.argv[1:])
        terraform("apply", "-auto-approve")
        assert Client(node).ListTables()["TableNames"] == ["sessions"]
        terraform("plan", "-detailed-exitcode")
        terraform("destroy", "-auto-approve")
        assert Client(node).ListTables()["TableNames"] == []


if __name__ == "__main__":
    main()
