#!/usr/bin/python3
"""Sentinel clients follow the entry node when it is killed or frozen.

Each application in sentinel/ knows only the ports in SENTINEL_PORTS. It prints `written NUMBER` for an acknowledged
write, and `worked BEGAN ENDED`, with monotonic times, for a finished write or job."""

import contextlib
import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path

import redis

from servers import Secure, USER, PASSWORD, harness
from test_clients import INSTALLED, install_npm_clients

RECOVERY_S = 3
SIDEKIQ_7_FREEZE_S = 5  # docs/guide/connect.md says why no server could make it three
APPLICATIONS = {
    "redis-py": [sys.executable, "redis_py_app.py"],
    "ioredis": ["node", "ioredis_app.js", "ioredis"],
    "ioredis-5": ["node", "ioredis_app.js", "ioredis-5"],
    "sidekiq": ["sidekiq", "--concurrency", "2", "--require", "./sidekiq_app.rb"],
}


class Application:
    def __init__(self, name, nodes):
        self.name = name
        self.log = Path(nodes[0].cluster.folder, f"{name}.log")
        environment = dict(os.environ, SENTINEL_PORTS=" ".join(str(node.port) for node in nodes),
                           NODE_PATH=os.path.join(INSTALLED, "node_modules"))
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(APPLICATIONS[name], cwd=Path(__file__).resolve().parent / "sentinel",
                                            env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            preexec_fn=harness.die_with_parent)

    def stop(self):
        self.process.kill()
        self.process.wait()

    def records(self, kind):
        lines = self.log.read_text(errors="replace").split("\n")[:-1]
        return [line.split()[1:] for line in lines if line.startswith(kind + " ")]

    def first_success_after(self, moment):
        def look():
            assert self.process.poll() is None, self.log.read_text(errors="replace")[-3000:]
            return next((float(ended) for began, ended in self.records("worked") if float(began) > moment), None)
        return harness.wait_until(look, f"{self.name} works")

    def lost_writes(self, node):
        if self.name == "sidekiq":
            stored = {json.loads(job)["args"][0] for job in node.ask("LRANGE", "queue:kept", 0, -1)}
        else:
            stored = {int(member) for member in node.ask("SMEMBERS", self.name)}
        return {int(number) for number, in self.records("written")} - stored


def entry_node(nodes):
    """Waits until these nodes name the same one among them."""
    def look():
        ports = {tuple(node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") or ()) for node in nodes}
        return next((node for node in nodes if ports == {(node.host.encode(), b"%d" % node.port)}), None)
    return harness.wait_until(look, "the nodes agree")


def processor_waits(processes):
    """The seconds that each thread has waited for a processor."""
    waits = {}
    for process in processes:
        for path in Path(f"/proc/{process.pid}/task").glob("*/schedstat"):
            with contextlib.suppress(OSError, IndexError):  # the thread may end
                waits[path] = int(path.read_text().split()[1]) / 1e9
    return waits


def allowed_s(name, fault):
    if name != "sidekiq" or fault.__name__ != "pause":
        return RECOVERY_S
    major = int(re.search(r"Sidekiq (\d+)", subprocess.check_output(["sidekiq", "--version"], text=True))[1])
    return SIDEKIQ_7_FREEZE_S if major >= 7 else RECOVERY_S


def check_recovery(fault, survivors, applications):
    """On a busy machine, the longest time that a thread has waited for a processor does not count."""
    for application in applications:
        application.first_success_after(time.monotonic())
    processes = [each.process for each in survivors + applications]
    before = processor_waits(processes)
    fault()
    moment = time.monotonic()
    took = {application.name: application.first_success_after(moment) - moment for application in applications}
    waited = max((wait - before.get(path, 0) for path, wait in processor_waits(processes).items()), default=0)
    print(f"     {fault.__name__}:", ", ".join(f"{name} {seconds:.1f} s" for name, seconds in took.items()))
    assert all(seconds <= allowed_s(name, fault) + waited for name, seconds in took.items()), (took, waited)


def test_clients_survive_a_killed_and_a_frozen_node():
    install_npm_clients()
    with (harness.Cluster(3, settings={"shards": 2}, timeouts=harness.SHIPPED) as cluster,
          contextlib.ExitStack() as stack):
        first = entry_node(cluster.nodes)
        worst_order = sorted(cluster.nodes, key=lambda node: (node is not first, node.id))
        applications = [Application(name, worst_order) for name in APPLICATIONS]
        for application in applications:
            stack.callback(application.stop)
        check_recovery(first.kill, worst_order[1:], applications)
        first.start()
        cluster.wait_ready()
        second = entry_node(cluster.nodes)
        survivors = [node for node in cluster.nodes if node is not second]
        check_recovery(second.pause, survivors, applications)
        second.resume()
        stack.close()
        for application in applications:
            assert not application.lost_writes(survivors[0]), application.name


def test_tls_passwords_and_configured_names():
    secure = Secure()
    settings = {**secure.settings(), "storage": "memory", "sentinel-names": "jobs,cache"}
    with secure.folder, harness.Cluster(1, settings={**settings, "replicas": 1}) as cluster:
        address = ("127.0.0.1", cluster.nodes[0].port)
        login = {"ssl": True, "ssl_ca_certs": secure.authority.certificate, "username": USER, "password": PASSWORD}
        entry_node(cluster.nodes)
        sentinel = redis.Sentinel([address], sentinel_kwargs=login, **login)
        assert list(sentinel.sentinels[0].sentinel_masters()) == ["jobs", "cache"]
        client = sentinel.master_for("cache")
        assert client.set("k", "v") and client.acl_whoami() == USER


def test_descriptions_are_maps_in_resp3():
    with harness.Cluster(2, settings={"storage": "memory", "replicas": 2}) as cluster:
        entry = entry_node(cluster.nodes)
        other, = (node for node in cluster.nodes if node is not entry)
        for words, node in (("masters", entry), ("replicas m", other), ("sentinels m", other)):
            output = subprocess.check_output(["redis-cli", "--json", "-p", str(entry.port), "sentinel", *words.split()])
            assert [description["port"] for description in json.loads(output)] == [str(node.port)], words


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
