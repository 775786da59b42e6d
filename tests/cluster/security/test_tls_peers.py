"""TLS between nodes: each proves by its certificate which node it is."""

import contextlib
import os
import re
import subprocess
import sys

from harness import BINARY, WAIT_SECONDS, Cluster, run_tests, wait_until
from support.certificates import Authority


@contextlib.contextmanager
def secured(nodes=3, peers="require", **settings):
    """A cluster whose nodes have certificates; it is not started."""
    with Cluster(nodes, start=False, room=1, settings={"storage": "memory", **settings}) as cluster:
        authority = Authority(cluster.folder)
        for node in cluster.nodes:
            configure(node, authority, peers)
        yield cluster, authority


def configure(node, authority, peers, files=None, tls_clients="no"):
    files = files or authority.sign_node(node)
    node.cluster.write_config(node, {**authority.settings(files), "tls-clients": tls_clients, "tls-peers": peers})


def writes(node, key="k", value="v"):
    with node.connect(60) as connection:
        assert connection.command("SET", key, value) == "OK"
        assert connection.command("GET", key) == value.encode()


def reaches_all(node):
    return node.info("health")["gramme_health_members_missing"] == "0"


def says(node, event, why):
    return re.search(f'event={event} .*why="[^"]*{why}', node.log_text())


def begin_without(cluster, node):
    """A new cluster serves only after all its members have met. Leaves that node stopped, with an empty log."""
    cluster.start_new()
    cluster.kill(node)
    os.remove(node.log)


def check_refused(cluster, stranger, why_others, why_stranger):
    """The others serve without it, and both sides say why."""
    stranger.start()
    others = [node for node in cluster.nodes if node is not stranger]
    wait_until(lambda: all(says(node, "peer-refused", why_others) for node in others), f"others say: {why_others}")
    wait_until(lambda: says(stranger, "peer-refused", why_stranger), f"the stranger says: {why_stranger}")
    assert "event=link-up" not in stranger.log_text()
    for node in others:
        writes(node)


def test_nodes_speak_tls_alone():
    with secured(shards=2) as (cluster, _):
        cluster.start()
        for node in cluster.nodes:
            writes(node)
            wait_until(lambda: int(node.info()["gramme_tls_connections"]) >= 8, "two lanes to each shard of each peer")
            assert int(node.info()["gramme_tls_handshakes_failed"]) == 0, node.log_text()


def test_large_values_pass_between_nodes():
    with secured() as (cluster, _):
        cluster.start()
        writes(cluster.nodes[0], "large", "x" * (4 << 20))


def test_tls_is_turned_on_without_a_pause():
    """Three rolling restarts; at no time does a write fail for want of nodes that understand each other."""
    with secured(peers="no") as (cluster, authority):
        cluster.start()
        for peers in ("accept", "prefer", "require"):
            for node in cluster.nodes:
                assert node.stop() == 0
                configure(node, authority, peers)
                writes(cluster.nodes[node.index - 1], f"{peers}-{node.index}")
                node.start()
                wait_until(lambda node=node: node.is_ready() and reaches_all(node), f"{node.index} is back: {peers}")
                writes(node, f"{peers}-{node.index}")
        for node in cluster.nodes:
            wait_until(lambda: int(node.info()["gramme_tls_connections"]) >= 4, "all links use TLS")


def test_a_node_joins_a_cluster_that_speaks_tls_alone():
    with secured() as (cluster, authority):
        for node in cluster.nodes:
            configure(node, authority, "require", tls_clients="yes")
            node.start()
        wait_until(lambda: all("event=ready" in node.log_text() for node in cluster.nodes), "they are ready")
        node = cluster.add_node(cluster.nodes[:2])
        files = authority.sign_node(node)
        cluster.write_config(node, {**authority.settings(files), "tls-clients": "yes", "tls-peers": "require"},
                             cluster.nodes[:2])
        node.start()
        wait_until(lambda: 'state="not a member yet"' in node.log_text(), "a seed has answered it")

        def gramme(*words):
            told = subprocess.run([BINARY, "cluster", *words, f"127.0.0.1:{cluster.nodes[0].port}", "--tls", "--ca",
                                   authority.certificate], capture_output=True, text=True, timeout=60, check=False)
            assert told.returncode == 0, (words, told.stdout, told.stderr)
            return told.stdout

        wait_until(lambda: node.id[:8] in gramme("status"), "the member knows of the new node")
        gramme("join", node.id[:8])
        gramme("commit", re.search("gramme cluster commit ([0-9a-f]+)", gramme("plan"))[1])
        wait_until(lambda: "event=ready members=4" in node.log_text(), "it is a member")


def test_a_certificate_of_another_authority_is_refused():
    with secured() as (cluster, authority):
        stranger = cluster.nodes[2]
        begin_without(cluster, stranger)
        files = Authority(cluster.folder, "other").sign_node(stranger, "forged")
        configure(stranger, authority, "require", files)
        check_refused(cluster, stranger, "the other end's certificate was rejected: unable to get local issuer certificate",
                      "the other end rejected the connection: unknown CA")
        wait_until(lambda: says(stranger, "certificate-unusable", "does not verify against tls-ca-cert-file"),
                   "the stranger has checked its own certificate")


def test_a_node_that_speaks_no_tls_is_kept_out():
    with secured() as (cluster, authority):
        plain = cluster.nodes[2]
        begin_without(cluster, plain)
        configure(plain, authority, "no")
        plain.start()
        wait_until(lambda: says(plain, "greeting-refused", "the peer uses TLS, but this node has 'tls-peers no'"), "it says so")
        for node in cluster.nodes[:2]:
            wait_until(lambda node=node: says(node, "greeting-refused", "the peer does not use TLS") or
                       says(node, "peer-refused", "check that its tls-peers setting accepts TLS"), "the others say so")
            node.wait_reachable(2)
            writes(node)
        assert "event=link-up" not in plain.log_text()


def test_a_node_does_not_start_with_the_name_of_another():
    with secured(2) as (cluster, authority):
        node, other = cluster.nodes
        for files in (authority.sign_node(node, "taken", node_id=other.id),
                      authority.sign_node(node, "elsewhere", cluster_id="0" * 31 + "1"),
                      authority.sign("client")):
            configure(node, authority, "require", files)
            node.start()
            assert node.process.wait(WAIT_SECONDS) == 3
            assert f"{files[0]}: it does not name this node" in node.log_text()
            told = subprocess.run([BINARY, "check-config", node.config], capture_output=True, text=True, check=False)
            assert told.returncode == 3 and f"{files[0]}: it does not name this node" in told.stderr, told.stderr


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
