#!/usr/bin/python3
"""Stock clients by TLS, with nothing but the authority's file; and what they say where they should have used it."""

import os
import subprocess
import sys

import redis

from servers import MOVED_OFFSET, harness
from test_clients import INSTALLED, install_npm_clients

from support.certificates import Authority  # in tests/cluster

HERE = os.path.dirname(os.path.abspath(__file__))


class Secured(harness.Cluster):
    """Nodes where clients must speak TLS."""

    def __init__(self, nodes=1):
        super().__init__(nodes, start=False, settings={"replicas": nodes, "storage": "memory", "tls-clients": "yes",
                                                       "moved-port-offset": MOVED_OFFSET})
        self.authority = Authority(self.folder)
        files = self.authority.sign("server")
        for node in self.nodes:
            self.write_config(node, self.authority.settings(files))
            node.start()
        for node in self.nodes:
            harness.wait_until(lambda node=node: "event=ready" in node.log_text(), "it is ready")


def program(*words, **environment):
    done = subprocess.run(words, capture_output=True, text=True, timeout=60, env={**os.environ, **environment},
                          check=False)
    return (done.stdout + done.stderr).strip()


def test_redis_py():
    with Secured() as cluster:
        port, authority = cluster.nodes[0].port, cluster.authority.certificate
        for client in (redis.Redis(port=port, ssl=True, ssl_ca_certs=authority, ssl_check_hostname=True),
                       redis.from_url(f"rediss://127.0.0.1:{port}?ssl_ca_certs={authority}")):
            assert client.set("k", "x" * 1000000)
            assert client.get("k") == b"x" * 1000000
            client.close()
        # Since version 5 redis-py starts with CLIENT SETINFO and ignores its error, unless it has no name to send.
        anonymous = {"lib_name": None, "lib_version": None} if redis.VERSION >= (5,) else {}
        try:
            raise AssertionError(redis.Redis(port=port, **anonymous).get("k"))
        except redis.ResponseError as error:
            assert "this port speaks TLS" in str(error) and "ssl=True" in str(error)


def test_a_cluster_client():
    """It connects to the addresses that CLUSTER SLOTS names, and holds the certificates against them."""
    with Secured(3) as cluster:
        client = redis.RedisCluster("127.0.0.1", cluster.nodes[0].port + MOVED_OFFSET, ssl=True, ssl_check_hostname=True,
                                    ssl_ca_certs=cluster.authority.certificate)
        for i in range(300):
            assert client.set(f"k{i}", i)
            assert client.get(f"k{i}") == b"%d" % i
        client.close()


def test_clients_of_npm():
    install_npm_clients()
    with Secured() as cluster:
        said = program("node", os.path.join(HERE, "secure.js"), str(cluster.nodes[0].port), cluster.authority.certificate,
                       NODE_PATH=os.path.join(INSTALLED, "node_modules"))
        assert said.splitlines() == [f"{name}: ok" for name in
                                     ("ioredis", "ioredis-5", "iovalkey", "redis", "redis-4", "redis-5")], said


def test_phpredis():
    with Secured() as cluster:
        said = program("php", os.path.join(HERE, "secure.php"), str(cluster.nodes[0].port), cluster.authority.certificate)
        assert said == "ok", said


def test_tools_of_redis():
    with Secured() as cluster:
        node, authority = cluster.nodes[0], cluster.authority.certificate
        said = program("redis-cli", "-u", f"rediss://127.0.0.1:{node.port}", "--cacert", authority, "SET", "k", "v")
        assert said == "OK", said
        said = program("redis-benchmark", "-p", str(node.port), "--tls", "--cacert", authority, "-t", "set,get", "-n",
                       "2000", "-c", "8", "-P", "16", "--csv")
        assert said.count('"SET"') == said.count('"GET"') == 1, said


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
