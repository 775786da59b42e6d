"""Runs `gramme sandbox` on free ports."""

import contextlib
import subprocess
import types

from harness import BINARY, DYNAMODB_PORT_OFFSET, Resp, die_with_parent, free_ports, wait_until


def answers(port):
    with contextlib.suppress(ConnectionError), Resp(port) as connection:
        return b"gramme_ready:1" in connection.command("INFO", "cluster")
    return False


@contextlib.contextmanager
def sandbox(folder=None, **variables):
    port = free_ports(1)
    with subprocess.Popen([BINARY, "sandbox", "--port", str(port)], env={"GRAMME_LOG_LEVEL": "error", **variables},
                          cwd=folder, preexec_fn=die_with_parent) as process:
        try:
            wait_until(lambda: answers(port), "the sandbox answers")
            yield types.SimpleNamespace(host="127.0.0.1", port=port, dynamodb_port=port + DYNAMODB_PORT_OFFSET)
        finally:
            process.terminate()
    assert process.returncode == 0
