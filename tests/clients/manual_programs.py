"""Takes the programs out of the manual's pages, and points them at a test node."""

import os
import pathlib
import re

from servers import harness


def programs(page, language, port):
    text = pathlib.Path(harness.ROOT, "docs/guide", page).read_text("utf-8")
    ports = {"7001": port, "9001": port + harness.DYNAMODB_PORT_OFFSET}
    return re.findall(rf"(?s)```{language}\n(.*?)```", re.sub(r"\b[79]001\b", lambda old: str(ports[old[0]]), text))


def environment(port):
    """The variables that the manual exports. The others keep the tools away from the user's profile and from AWS."""
    exported = re.findall(r"(AWS_\w+)=(\S+)", "".join(programs("testing.md", "sh", port)))
    return dict(exported, PATH=f"{os.path.dirname(os.path.abspath(harness.BINARY))}:{os.environ['PATH']}",
                AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)
