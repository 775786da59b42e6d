"""Takes the programs out of the manual's pages, and points them at a test node."""

import os
import pathlib
import re

from servers import harness

EXAMPLES = pathlib.Path(harness.ROOT, "examples", "dynamodb")


def for_node(path, port):
    """The file's text, in which every documented address is that of the test node."""
    ports = {"7001": port, "9001": port + harness.DYNAMODB_PORT_OFFSET}
    text = re.sub(r"\b10\.0\.0\.\d\b", "127.0.0.1", path.read_text("utf-8"))
    return re.sub(r"\b[79]001\b", lambda old: str(ports[old[0]]), text)


def programs(page, language, port):
    return re.findall(rf"(?s)```{language}\n(.*?)```", for_node(pathlib.Path(harness.ROOT, "docs", page), port))


def environment(port):
    """The variables that the manual exports. The others keep the tools away from the user's profile and from AWS."""
    exported = re.findall(r"(AWS_\w+)=(\S+)", "".join(programs("guide/dynamodb.md", "console", port)))
    return dict(exported, PATH=f"{os.path.dirname(os.path.abspath(harness.BINARY))}:{os.environ['PATH']}",
                SANDBOX_PORT=str(port), AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull,
                AWS_SHARED_CREDENTIALS_FILE=os.devnull)
