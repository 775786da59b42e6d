#!/usr/bin/python3
"""Runs those `sh` blocks of the manual that need certificates, a Redis server or lost machines, on loopback."""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile

from manual_programs import environment, programs
from moving import Importer, Redis, ask, gramme
from servers import harness
from support.manual import user_command
from support.members import Refused, address, gramme_cluster, told
from support.sandbox import sandbox


def block(page, word, port, language="sh"):
    found, = [text for text in programs(page, language, port) if word in text]
    return found


def run(script, port, folder):
    done = subprocess.run(["bash", "-ec", script], cwd=folder, env=environment(port), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=harness.WAIT_SECONDS, check=False)
    assert done.returncode == 0, f"{script}\n{done.stdout}"
    return done.stdout


@contextlib.contextmanager
def installed_node():
    """Gives a function that runs a block, with one folder in place of /etc/gramme and /root/gramme."""
    port = harness.free_ports(1)
    with tempfile.TemporaryDirectory() as folder:
        gramme("init", f"127.0.0.1:{port}", "--tls", "--folder", folder)
        with subprocess.Popen([harness.BINARY, "server", "--config", f"{folder}/gramme.conf"],
                              env={"GRAMME_SHARDS": "1"}, stderr=subprocess.DEVNULL,
                              preexec_fn=harness.die_with_parent) as node:
            def follow(page, word):
                script = re.sub("/etc/gramme|/root/gramme|/root", folder, block(page, word, port))
                return run(script.replace("systemctl reload gramme", f"kill -HUP {node.pid}"), port, folder)

            try:
                gramme("cluster", "wait-healthy", "--config", f"{folder}/gramme.conf")
                yield follow, pathlib.Path(folder), port
            finally:
                node.kill()


def test_the_commands_with_certificates():
    with installed_node() as (follow, folder, port):
        follow("operations/install.md", "--password-file")
        subprocess.run(["redis-cli", "-s", folder / "clients.sock", *user_command("security.md", "reports")],
                       check=True, stdout=subprocess.DEVNULL)
        assert follow("operations/security.md", "cert client").endswith("PONG\n")

        old = (folder / "node.crt").read_text()
        follow("operations/security.md", "renewed")
        new = (folder / "node.crt").read_text()
        assert new != old
        harness.wait_until(lambda: new in run(f"openssl s_client -connect 127.0.0.1:{port} </dev/null", port, folder),
                           "the node shows its new certificate")


def test_the_configuration_of_prometheus():
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "prometheus.yml").write_text(block("operations/monitoring.md", "scrape", 7001, "yaml"))
        run("promtool check config --syntax-only prometheus.yml", 7001, folder)


def test_moving_from_redis_with_the_listed_rights_and_back():
    def start(word):
        text = block("guide/moving-from-redis.md", word, node.port).replace("redis://127.0.0.1", urls[word])
        _, command, *words = text.split()
        return Importer(*words, command=command)

    with sandbox() as node, Redis() as redis, harness.Resp(node.port) as client:
        rights = block("guide/moving-from-redis.md", "+psync", node.port, "text").split()
        redis("ACL", "SETUSER", "mover", "on", ">secret", *rights)
        urls = {"import": redis.url.replace("//", "//mover:secret@"), "export": redis.url}
        redis("SET", "there", "1")
        with start("import") as importer:
            importer.wait_for("lag")
            importer.cut_over()
        client.command("SET", "back", "2")
        with start("export") as exporter:
            exporter.wait_for("lag")
            exporter.cut_over()
        assert redis("MGET", "there", "back") == [b"1", b"2"]


def test_removing_lost_machines():
    with harness.Cluster(3, timeouts=harness.DETECTING) as cluster:
        node, *lost = cluster.nodes
        gramme("cluster", "wait-healthy", "--port", node.port)
        for other in lost:
            other.kill()
        harness.wait_until(lambda: sum(member["reachable"] for member in told(node)["members"]) == 1, "two are missed")
        review, confirm = block("operations/scaling.md", "remove-lost", node.port).strip().splitlines()

        def is_removed():
            """The command refuses until the failure detector calls the members dead."""
            with contextlib.suppress(Refused):
                digest = re.search(r"--confirm (\w+)", gramme_cluster(*review.split()[2:], address(node)))[1]
                gramme_cluster(*confirm.replace("DIGEST", digest).split()[2:], address(node))
                return True
            return False

        harness.wait_until(is_removed, "the lost members are removed")
        assert ask(node, "INCR", "survivors") == 1


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
