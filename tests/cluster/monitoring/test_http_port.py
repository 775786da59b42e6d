"""What a node tells by HTTP: who may see it, what is never done, and that no visitor is in anybody's way."""

import base64
import contextlib
import email.utils
import http.client
import json
import socket
import sys
import time

from harness import Cluster, encode, run_tests, wait_until
from security.test_tls import one_node
from storage.test_loading import start_held
from support.dynamodb_client import Client, item

MEMORY = {"storage": "memory"}
VISITORS = 64  # at once, as the node has it


def ask(node, path, headers=None, method="GET", host=None, context=None):
    """The response, read; its body is .body."""
    kind = http.client.HTTPConnection if context is None else http.client.HTTPSConnection
    connection = kind(host or node.host, node.http_port, timeout=90, **({"context": context} if context else {}))
    with contextlib.closing(connection):
        connection.request(method, path, headers=headers or {})
        response = connection.getresponse()
        response.body = response.read().decode()
        return response


def login(name, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()}


def state(node, headers=None):
    response = ask(node, "/state.json", headers)
    assert response.status == 200, (response.status, response.body)
    return json.loads(response.body)


def test_documents():
    with Cluster(1, settings={**MEMORY, "shards": 2}) as cluster:
        node = cluster.nodes[0]
        types = {"/": "text/html; charset=utf-8", "/page.js": "text/javascript; charset=utf-8",
                 "/page.css": "text/css; charset=utf-8", "/state.json": "application/json",
                 "/ring.json": "application/json", "/metrics": "text/plain; version=0.0.4; charset=utf-8",
                 "/health/live": "text/plain; charset=utf-8", "/health/ready": "text/plain; charset=utf-8"}
        for path, expected in types.items():
            response = ask(node, path)
            assert (response.status, response.getheader("Content-Type")) == (200, expected), path
            assert response.getheader("Content-Security-Policy") == (
                "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; frame-ancestors 'none'")
            head = ask(node, path, method="HEAD")
            assert (head.status, head.body) == (200, "")
        assert ask(node, "/nothing").status == 404
        date = ask(node, "/health/live").getheader("Date")
        assert date and abs(email.utils.parsedate_to_datetime(date).timestamp() - time.time()) < 600, date
        assert ask(node, f"http://{node.host}/state.json").status == 200
        assert ask(node, "http://elsewhere.example/state.json", {"Host": node.host}).status == 421
        ring = json.loads(ask(node, "/ring.json").body)
        assert ring["members"] == [node.id] and ring["owners"] == [[0]] * 64


def test_an_isolated_node_stays_ready_but_fails_the_check_for_load_balancers():
    with Cluster(3, settings={"deadline-ms": 2000}, dynamodb=True) as cluster:
        node, second, third = cluster.nodes
        client = Client(node)
        client.create("items", ["id"], {"id": "S"})
        wait_until(lambda: ask(node, "/health/serving").status == 200, "the node serves")
        third.kill()
        node.wait_reachable(2)
        assert ask(node, "/health/serving").status == 200
        second.kill()
        wait_until(lambda: ask(node, "/health/serving").status == 503, "the node is isolated")
        assert ask(node, "/health/ready").status == 200
        assert client.error_of("GetItem", TableName="items", Key=item(id="a"), ConsistentRead=True).status == 503
        assert client.connection.sock is None, "the retry needs a new connection"
        second.start()
        wait_until(lambda: ask(node, "/health/serving").status == 200, "the node serves again")


def test_a_node_serves_without_its_page():
    """Its port may be another node's, whose clients' port is 1000 above."""
    with Cluster(1, start=False, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        with socket.create_server((node.host, node.http_port)):
            cluster.start()
            assert "give this node a different 'http-port'" in node.log_text()


def test_nothing_is_changed():
    """Whatever a page in somebody's browser sends here."""
    with Cluster(1, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        for method in ("POST", "PUT", "DELETE", "OPTIONS"):
            response = ask(node, "/state.json", method=method)
            assert (response.status, response.getheader("Allow")) == (405, "GET, HEAD")
        with socket.create_connection((node.host, node.http_port), 10) as connection:
            body = b"SET stolen 1\r\n" + encode("SET", "stolen", "1")
            connection.sendall(b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
            assert connection.makefile("rb").read().startswith(b"HTTP/1.1 413 ")
        with node.connect() as connection:
            assert connection.command("EXISTS", "stolen") == 0


def test_names_that_others_let_point_here():
    with Cluster(1, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        port = node.http_port
        for host, status in ((f"127.0.0.1:{port}", 200), (f"localhost:{port}", 200), (f"[::1]:{port}", 200),
                             ("evil.example", 421), (f"127.0.0.1.evil.example:{port}", 421)):
            for path in ("/", "/state.json", "/metrics"):
                assert ask(node, path, {"Host": host}).status == status, (host, path)
        assert ask(node, "/health/live", {"Host": "anything"}).status == 200


def test_users():
    """The rights that somebody has are those he has as a client."""
    with Cluster(1, settings={**MEMORY, "shards": 2}) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            connection.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
            connection.command("ACL", "SETUSER", "watcher", "on", ">secret", "+info", "+slowlog")
            connection.command("ACL", "SETUSER", "counter", "on", ">secret", "+info")
            connection.command("ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@write")
            connection.command("ACL", "SETUSER", "default", ">a long one")
        refused = ask(node, "/")
        assert refused.status == 401 and refused.getheader("WWW-Authenticate").startswith("Basic "), refused.status
        for path in ("/", "/state.json", "/ring.json", "/metrics"):
            assert ask(node, path).status == 401
            assert ask(node, path, login("watcher", "wrong")).status == 401
            assert ask(node, path, login("nobody", "secret")).status == 401
            assert ask(node, path, login("shop", "secret")).status == 403
            assert ask(node, path, login("counter", "secret")).status == 200
        assert ask(node, "/health/ready").status == 200
        assert "slow" not in state(node, login("counter", "secret"))
        assert state(node, login("watcher", "secret"))["slow"]
        assert state(node, login("", "a long one"))["slow"]


def test_tls():
    """Both are spoken at the one port; a name in the certificate is the node's."""
    with one_node() as (node, authority):
        context = authority.context()
        assert ask(node, "/health/live").status == 200
        assert ask(node, "/metrics", host="localhost", context=context).status == 200
        assert ask(node, "/", {"Host": "localhost"}, host="localhost", context=context).status == 200
        assert ask(node, "/", {"Host": "other.example"}, host="localhost", context=context).status == 421


def test_silent_visitors_make_room():
    with Cluster(1, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        with contextlib.ExitStack() as stack:
            silent = [stack.enter_context(socket.create_connection((node.host, node.http_port), 10))
                      for _ in range(VISITORS + 16)]
            for visitor in silent[:8]:
                with contextlib.suppress(OSError):
                    visitor.sendall(b"GET / HTTP/1.1\r\nHost:")
            assert ask(node, "/metrics").status == 200
            with contextlib.suppress(ConnectionResetError):
                assert silent[0].recv(1) == b"", "the first to come made room"
            for visitor in silent[-VISITORS // 2:]:
                visitor.sendall(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
                assert visitor.recv(100).startswith(b"HTTP/1.1 200 OK"), "and no later one"
        with node.connect() as connection:
            assert connection.command("PING") == "PONG"


def test_several_requests_at_once():
    with Cluster(1, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        with socket.create_connection((node.host, node.http_port), 10) as connection:
            connection.sendall(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n"
                               b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"
                               b"GET /health/live HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            assert connection.makefile("rb").read().count(b"HTTP/1.1 200 OK") == 3


def test_while_it_reads_its_data():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.kill()
        store = start_held(cluster, node)
        wait_until(lambda: node.log_text().count(' for="http"') == 2, "the HTTP port opens, after the others")
        wait_until(lambda: ask(node, "/health/live").status == 200, "it tells that it runs")
        assert ask(node, "/health/ready").status == 503
        assert state(node)["node"]["phase"] == "loading"
        assert "gramme_loading 1\n" in ask(node, "/metrics").body
        store.open()
        wait_until(lambda: ask(node, "/health/ready").status == 200, "it serves")


def test_a_member_that_dies():
    with Cluster(3, settings=MEMORY) as cluster:
        first, _, third = cluster.nodes
        reachable = {member["id"]: member["reachable"] for member in state(first)["cluster"]["members"]}
        assert reachable == {node.id: True for node in cluster.nodes}
        third.kill()

        def is_missed():
            return [member["id"] for member in state(first)["cluster"]["members"] if not member["reachable"]] == [third.id]
        wait_until(is_missed, "the state tells who is missing")
        assert ask(first, "/health/ready").status == 200, "it serves, whatever the cluster is like"


def test_what_clients_write_is_text():
    """Any bytes make good JSON."""
    with Cluster(1, settings=MEMORY) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            connection.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
            connection.command("SET", b'<script>"\x00\xff\x1b', "v")
        words = [entry["words"] for entry in state(node)["slow"]]
        assert ["SET", '<script>"\x00\ufffd\x1b', "v"] in words, words


def test_turned_off():
    with Cluster(1, settings={**MEMORY, "http-port": 0}) as cluster:
        node = cluster.nodes[0]
        try:
            socket.create_connection((node.host, node.http_port), 1).close()
            raise AssertionError("somebody listens")
        except ConnectionRefusedError:
            pass


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
