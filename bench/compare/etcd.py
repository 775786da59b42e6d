"""Three etcd members on loopback with their default settings, which sync every write before it is acknowledged."""

import json
import os
import shutil
import subprocess
from http.client import HTTPConnection, HTTPException
from typing import Any

import systems as untyped_systems

systems: Any = untyped_systems

MEMBERS = 3
PEER_PORT_STEP = 10
LOAD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "etcd_load.py")
LOAD_LIMIT_S = 600


def url(port: int) -> str:
    return f"http://{systems.LOOPBACK}:{port}"


def is_healthy(port: int) -> bool:
    connection = HTTPConnection(systems.LOOPBACK, port, timeout=1)
    try:
        connection.request("GET", "/health")
        return connection.getresponse().status == 200
    except (OSError, HTTPException):
        return False
    finally:
        connection.close()


class Etcd(systems.System):  # type: ignore[misc]  # the base class has no annotations
    def __init__(self, port: int) -> None:
        super().__init__("etcd", "etcd, three members", port)
        self.ports = [port + number for number in range(MEMBERS)]

    def missing(self) -> str | None:
        has_client = subprocess.run([LOAD, "--help"], capture_output=True).returncode == 0
        return None if shutil.which("etcd") and has_client else "install the packages etcd-server and python3-grpcio"

    def start(self, folder: str) -> None:
        super().start(folder)
        members = ",".join(f"{port}={url(port + PEER_PORT_STEP)}" for port in self.ports)
        for port in self.ports:
            clients, peers = url(port), url(port + PEER_PORT_STEP)
            self._run(["etcd", "--name", str(port), "--data-dir", os.path.join(folder, str(port)),
                       "--listen-client-urls", clients, "--advertise-client-urls", clients,
                       "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
                       "--initial-cluster", members])

    def is_ready(self) -> bool:
        return all(is_healthy(port) for port in self.ports)

    def cpu_us(self, plan: Any, mix: str, connections: int, depth: int) -> float:
        words = [LOAD, mix, "--ports", *self.ports, "--pids", *self.pids(), "--connections", connections,
                 "--depth", depth, "--keys", plan.keys, "--value-bytes", plan.value_bytes, "--seconds", plan.phase_s]
        return float(json.loads(subprocess.check_output(list(map(str, words)), timeout=LOAD_LIMIT_S))["cpu_us"])
