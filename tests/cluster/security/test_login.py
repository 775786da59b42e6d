"""How commands get in at a node that wants TLS, a certificate and a password, and what they say where they don't. The
node is a redis-server, whose door is the same: it answers that it knows no GRAMME.EXPLAIN."""

import contextlib
import os
import subprocess
import sys
import tempfile

from harness import BINARY, Resp, die_with_parent, free_ports, run_tests, wait_until

INSIDE = "unknown command 'GRAMME.EXPLAIN'"


def gramme(folder, *words, **environment):
    """What it said, whatever the exit code."""
    done = subprocess.run([BINARY, *words], cwd=folder, capture_output=True, text=True, timeout=60, check=False,
                          env={**os.environ, **environment})
    return done.stdout + done.stderr


def answers(port):
    with contextlib.suppress(OSError), Resp(port) as connection:
        connection.send(b"PING\r\n")
        return connection.file.readline() != b""
    return False


@contextlib.contextmanager
def a_server():
    """Its folder, which has what a client may need, its port without TLS, and the one with."""
    with tempfile.TemporaryDirectory(prefix="gramme-test-") as folder:
        port = free_ports(2)
        gramme(folder, "init", f"127.0.0.1:{port + 1}", "--folder", ".")
        gramme(folder, "cert", "ca")
        assert "created" in gramme(folder, "cert", "node", "--config", "gramme.conf")
        assert "created" in gramme(folder, "cert", "client", "bob")
        for name, password in (("right", "pass word\n"), ("wrong", "x"), ("empty", "\n")):
            with open(os.path.join(folder, name), "w", encoding="ascii") as file:
                file.write(password)
        options = ["--port", str(port), "--tls-port", str(port + 1), "--tls-cert-file", "node.crt", "--tls-key-file", "node.key",
                   "--tls-ca-cert-file", "ca.crt", "--requirepass", "pass word", "--save", ""]
        server = subprocess.Popen(["redis-server", *options], cwd=folder, stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
        try:
            wait_until(lambda: answers(port), "redis-server answers")
            yield folder, f"127.0.0.1:{port}", f"127.0.0.1:{port + 1}"
        finally:
            server.kill()
            server.wait()


def test_with_a_password():
    with a_server() as (folder, plain, _):
        def explain(*options, **environment):
            return gramme(folder, "key", "explain", "k", plain, *options, **environment)
        assert INSIDE in explain("--password-file", "right")
        with open(os.path.join(folder, "powershell"), "w", encoding="utf-16") as file:
            file.write("pass word\r\n")
        assert INSIDE in explain("--password-file", "powershell")
        assert INSIDE in explain("--user", "default", GRAMME_PASSWORD="pass word")
        assert "rejected the user 'default'" in explain("--password-file", "wrong")
        assert "rejected the user 'joe'" in explain("--user", "joe", "--password-file", "right")
        assert "must be the password" in explain("--password-file", "empty")
        assert "cannot open none" in explain("--password-file", "none")
        assert "--user needs a password" in explain("--user", "joe")
        assert "NOAUTH Authentication required.: give a password" in gramme(folder, "cluster", "wait-healthy", "--timeout", "0", plain)


def test_with_tls():
    with a_server() as (folder, _, safe):
        def explain(*options, where=safe):
            return gramme(folder, "key", "explain", "k", where, *options)
        mine = ["--cert", "bob.crt", "--key", "bob.key"]
        assert INSIDE in explain("--ca", "ca.crt", *mine, "--password-file", "right")
        assert INSIDE in explain("--tls", "--ca", "ca.crt", *mine)
        assert "unknown authority; pass the authority with --ca" in explain("--tls", *mine)
        assert "requires a client certificate; create one with 'gramme cert client' and pass it with --cert" in explain("--ca", "ca.crt")
        assert "a certificate for other addresses" in explain("--ca", "ca.crt", *mine, where=safe.replace("127.0.0.1", "localhost"))
        assert "--cert and --key must be used together" in explain("--cert", "bob.crt")
        assert "cannot read none: No such file" in explain("--ca", "none")
        assert "cannot use wrong: " in explain("--ca", "wrong")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
