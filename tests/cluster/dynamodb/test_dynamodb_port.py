"""The DynamoDB port of real nodes: HTTP, TLS, signatures and access keys. Most requests name an operation that does not
exist, so UnknownOperationException means that a request has reached the service."""

import datetime
import gzip
import http.client
import json
import pathlib
import socket
import subprocess
import sys
import urllib.request
import zlib
from unittest import mock

from botocore.auth import SigV4Auth, SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from harness import (BINARY, DYNAMODB_PORT_OFFSET, WAIT_SECONDS, Cluster, ReplyError, die_with_parent, free_ports,
                     run_tests, wait_until)
from operations.test_init import Desk
from security.test_tls import one_node

SERVED = "UnknownOperationException"
ANY_KEY = ("any", "any")
TARGET = "DynamoDB_20120810.NoSuchOperation"
GZIP = {"Content-Encoding": "gzip"}


def signed_headers(port, key=ANY_KEY, body=b"{}", service="dynamodb", minutes=0, path="/"):
    request = AWSRequest("POST", f"http://127.0.0.1:{port}{path}", data=body,
                         headers={"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": TARGET})
    now = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
    with mock.patch("botocore.auth.SIGV4_TIMESTAMP", now.strftime("%Y%m%dT%H%M%SZ")):
        SigV4Auth(Credentials(*key), service, "any-region").add_auth(request)
    return dict(request.headers)


def raw_request(port, body=b"{}", length=None):
    headers = {"Host": f"127.0.0.1:{port}", "Content-Length": length or len(body), **signed_headers(port)}
    return ("POST / HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) +
            "\r\n").encode() + body


def connect(port):
    return http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_SECONDS)


def read_error(response):
    body = response.read()
    assert int(response.headers["x-amz-crc32"]) == zlib.crc32(body)
    error = json.loads(body)
    return error["__type"].partition("#")[2], error.get("message")


def call(connection, key=ANY_KEY, body=b"{}", sent_body=None, sent_headers=None, **signing):
    """Returns the name and the message of the error."""
    headers = {**signed_headers(connection.port, key, body, **signing), **(sent_headers or {})}
    connection.request("POST", signing.get("path", "/"), sent_body or body, headers)
    return read_error(connection.getresponse())


def read_to_end(client):
    with client, client.makefile("rb") as file:
        return file.read()


def refusal(node, *words):
    try:
        return node.ask(*words)
    except ReplyError as error:
        return str(error)


def test_http():
    settings = {"replicas": 1, "storage": "memory", "shards": 2, "memory-limit": "64mb"}
    with Cluster(1, dynamodb=True, settings=settings) as cluster:
        node = cluster.nodes[0]
        address = ("127.0.0.1", node.dynamodb_port)
        connection = connect(node.dynamodb_port)
        connection.request("GET", "/")
        assert connection.getresponse().read().startswith(b"healthy")
        assert call(connection, sent_body=iter([b"{", b"}"]))[0] == SERVED  # in chunks
        assert call(connection, sent_headers={"Host": "page.example"})[0] == "AccessDeniedException"

        # More replies than a session keeps unsent, for a client that has already closed its half.
        client = socket.create_connection(address, WAIT_SECONDS)
        client.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" * 1000 + raw_request(node.dynamodb_port) * 3)
        client.shutdown(socket.SHUT_WR)
        replies = read_to_end(client)
        assert (replies.count(b"healthy"), replies.count(SERVED.encode())) == (1000, 3)

        client = socket.create_connection(address, WAIT_SECONDS)
        client.sendall(raw_request(node.dynamodb_port, b" " * (4 << 20), length=1 << 30))
        assert read_to_end(client).startswith(b"HTTP/1.1 413 ")

        # Once this body has arrived, another of 20 MiB does not fit. The probe never sends its own body.
        def probe():
            with socket.create_connection(address, WAIT_SECONDS) as other:
                other.sendall(raw_request(node.dynamodb_port, b"", 20 << 20)[:-2] + b"Expect: 100-continue\r\n\r\n")
                return other.recv(12)

        with socket.create_connection(address, WAIT_SECONDS) as client:
            client.sendall(raw_request(node.dynamodb_port, b" " * (6 << 20), length=20 << 20))
            wait_until(lambda: probe() == b"HTTP/1.1 503", "the memory is taken")
            packed = gzip.compress(b" " * (20 << 20), 1)
            assert call(connection, body=packed, sent_headers=GZIP)[0] == "ThrottlingException"
        wait_until(lambda: probe() == b"HTTP/1.1 100", "the memory is free")
        for mebibytes, expected in ((20, SERVED), (1000, "RequestEntityTooLargeException")):
            assert call(connection, body=gzip.compress(b" " * (1 << 20)) * mebibytes, sent_headers=GZIP)[0] == expected

        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{node.http_port}/metrics", timeout=WAIT_SECONDS) as metrics:
            assert b"\ngramme_dynamodb_refused_signatures_total " in metrics.read()
        wait_until(lambda: node.info()["gramme_dynamodb_connections"] == "1", "only the idle connection is open")
        assert node.stop() == 0
        assert connection.sock.recv(1) == b""


def test_access_keys():
    with Cluster(2, dynamodb=True, settings={"replicas": 2, "storage": "memory"}) as cluster:
        first, second = cluster.nodes
        assert "not found" in refusal(first, "GRAMME.ACCESSKEY", "CREATE", "shop")
        assert "Unknown command" in refusal(first, "ACL", "SETUSER", "shop", "-dynamodb|deletetabel")
        first.ask("ACL", "SETUSER", "shop", "on", "~dynamodb:*", "+dynamodb", "-dynamodb|deletetable")
        key = [word.decode() for word in first.ask("GRAMME.ACCESSKEY", "CREATE", "shop")]
        assert second.ask("GRAMME.ACCESSKEY", "LIST") == [[key[0].encode(), b"shop"]]
        assert key[1].encode() not in b" ".join(second.ask("ACL", "LIST"))

        connection = connect(second.dynamodb_port)
        assert call(connection, key)[0] == SERVED
        for forged in ({"sent_body": b"[]"}, {"sent_headers": {"X-Amz-Target": "DynamoDB_20120810.DeleteTable"}},
                       {"service": "s3"}):
            assert call(connection, key, **forged)[0] == "InvalidSignatureException", forged
        assert call(connection, (key[0], "wrong"))[0] == "InvalidSignatureException"
        assert call(connection, key, minutes=-20)[1].startswith("Signature expired: ")
        assert call(connection, key, minutes=20)[1].startswith("Signature not yet current: ")
        assert call(connection, key, minutes=10, path="/a%20b?z=1&a=2", body=b"{}" + b" " * 200000)[0] == SERVED
        assert second.info()["gramme_dynamodb_refused_signatures"] == "6"

        assert call(connection)[0] == SERVED
        with first.connect() as admin:
            admin.command("ACL", "SETUSER", "default", ">password")
            assert call(connection)[0] == "UnrecognizedClientException"
            for rule, expected in (("off", "UnrecognizedClientException"), ("on", SERVED)):
                admin.command("ACL", "SETUSER", "shop", rule)
                assert call(connection, key)[0] == expected
            assert [admin.command("GRAMME.ACCESSKEY", "DELETE", key[0]) for _ in range(2)] == [1, 0]
            assert call(connection, key)[0] == "UnrecognizedClientException"


def test_a_revoked_key_is_no_dummy_key():
    with Cluster(1, dynamodb=True, settings={"replicas": 1, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        connection = connect(node.dynamodb_port)
        for revocation in ("GRAMME.ACCESSKEY DELETE {}", "ACL DELUSER shop", "ACL SETUSER shop off",
                           "ACL SETUSER shop reset on nopass"):
            node.ask("ACL", "SETUSER", "shop", "on")
            key_id, secret = (word.decode() for word in node.ask("GRAMME.ACCESSKEY", "CREATE", "shop"))
            assert call(connection, (key_id, secret))[0] == SERVED
            for other_id in (key_id.lower(), key_id.capitalize(), key_id[:-1] + "0"):
                assert call(connection, (other_id, secret))[0] == "UnrecognizedClientException", other_id
            node.ask(*revocation.format(key_id).split())
            assert call(connection, (key_id, secret))[0] == "UnrecognizedClientException", revocation
        for dummy in ("local", "gramme", "AKIAIOSFODNN7EXAMPLE"):
            assert call(connection, (dummy, "any"))[0] == SERVED

        presigned = AWSRequest("POST", f"http://127.0.0.1:{connection.port}/", headers={"X-Amz-Target": TARGET})
        SigV4QueryAuth(Credentials(key_id, secret), "dynamodb", "any-region").add_auth(presigned)
        connection.request("POST", presigned.url, b"{}", dict(presigned.headers))
        assert read_error(connection.getresponse())[0] == "MissingAuthenticationTokenException"


def test_targets_gzip_and_web_pages():
    settings = {"replicas": 1, "storage": "memory",
                "dynamodb-cors-origins": "https://Shop.example,http://localhost:3000"}
    with Cluster(1, dynamodb=True, settings=settings) as cluster:
        node = cluster.nodes[0]
        key = [word.decode() for word in node.ask("GRAMME.ACCESSKEY", "CREATE", "default")]
        connection = connect(node.dynamodb_port)

        def send(method, target, body, headers):
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.headers, response.read().decode()

        for path in ("", "//", "/a//b/", "/a/./b/../c", "/../a/..", "/a/.?b=//", "/a%2F/..."):
            for prefix in ("", f"http://127.0.0.1:{connection.port}"):
                headers = signed_headers(connection.port, key, path=path)
                assert SERVED in send("POST", prefix + path, b"{}", headers)[1], prefix + path
                assert "InvalidSignature" in send("POST", prefix + "/other", b"{}", headers)[1]
        with mock.patch("botocore.auth.normalize_url_path", lambda path: path):
            assert call(connection, key, path="/a//")[0] == SERVED

        packed = gzip.compress(b"{" + b" " * 50000) + gzip.compress(b"}")
        assert call(connection, key, packed, sent_headers=GZIP)[0] == SERVED
        listing = {**signed_headers(connection.port), "X-Amz-Target": "DynamoDB_20120810.ListTables"}
        for name in ("GZIP", "identity, x-gzip"):
            chunks = iter([packed[:9], packed[9:]])
            assert "TableNames" in send("POST", "/", chunks, {**listing, "Content-Encoding": name})[1]
        for damaged in (packed[:-1], packed + b"\n", packed[:-8] + bytes(8), zlib.compress(b"{}")):
            assert "not valid gzip" in call(connection, key, damaged, sent_headers=GZIP)[1]

        asks = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "authorization,x-amz-target"}
        for origin in ("https://shop.example", "http://localhost:3000"):
            headers, _ = send("OPTIONS", "/", None, {**asks, "Origin": origin})
            assert headers["Access-Control-Allow-Origin"] == origin
            assert headers["Access-Control-Allow-Headers"] == "authorization,x-amz-target"
            for request in (listing, {}):  # a page can read errors too
                headers, _ = send("POST", "/", b"{}", {**request, "Origin": origin})
                assert headers["Access-Control-Allow-Origin"] == origin
        for origin in ("http://shop.example", "http://localhost:30000", "http://localhost", "null", ""):
            headers, text = send("OPTIONS", "/", None, {**asks, "Origin": origin})
            assert "Access-Control-Allow-Origin" not in headers and "CORS" in text


def test_tls():
    port = free_ports(1)
    with one_node(tls_clients="yes", listen_dynamodb=f"127.0.0.1:{port}") as (_, authority):
        secure = http.client.HTTPSConnection("127.0.0.1", port, timeout=WAIT_SECONDS, context=authority.context())
        assert call(secure, body=b"{}" + b" " * 200000)[0] == SERVED
        assert "https://" in call(connect(port))[1]


def test_max_clients_and_a_node_without_a_secret():
    port = free_ports(1)
    with one_node(max_clients=2, dynamodb_port=port) as (node, _), node.connect() as admin:
        try:
            raise AssertionError(admin.command("GRAMME.ACCESSKEY", "CREATE", "default"))
        except ReplyError as error:
            assert "dynamodb-secret" in str(error)
        connection = connect(port)
        assert call(connection)[0] == SERVED
        assert call(connection, ("GRAM" + "A" * 16, "any"))[0] == "UnrecognizedClientException"
        assert call(connect(port))[0] == "ThrottlingException"


def run_dev(desk, *options):
    """Returns what `gramme dev` has printed, once its endpoint has answered."""
    with subprocess.Popen([BINARY, "dev", "--data", desk.path("dev"), *options], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, preexec_fn=die_with_parent) as dev:
        try:
            printed = ""
            while (line := dev.stdout.readline()) != "ready\n":
                assert line, printed
                printed += line
                if line.startswith("DynamoDB endpoint"):
                    assert call(connect(int(line.rpartition(":")[2])))[0] == SERVED
            return printed
        finally:
            dev.terminate()


def test_dev():
    port = free_ports(2)
    usual = port + DYNAMODB_PORT_OFFSET
    with Desk() as desk:
        with socket.create_server(("127.0.0.1", usual)):
            printed = run_dev(desk, "--nodes", "1", "--replicas", "1", "--storage", "memory", "--base-port", str(port))
            assert f"port {usual} of 127.0.0.1 is taken" in printed and "endpoint" not in printed
        assert f"http://127.0.0.1:{port + 1}\n" in run_dev(desk, "--dynamodb-port", str(port + 1))

        config = pathlib.Path(desk.path("dev", "node1", "gramme.conf"))
        text = config.read_text()
        assert f"\ndynamodb-port {usual}\ndynamodb-secret " in text
        assert f"http://127.0.0.1:{usual}\n" in run_dev(desk)


def test_init():
    def lines(*folder):
        text = pathlib.Path(desk.path(*folder, "gramme.conf")).read_text()
        return dict(line.split() for line in text.splitlines() if line.startswith("dynamodb-"))

    with Desk() as desk:
        desk.run("init", "--folder", "off")
        assert list(lines("off")) == ["dynamodb-secret"]
        assert "http://127.0.0.1:9001\n" in desk.run("init", "127.0.0.1:7001", "127.0.0.1:7002", "--folder", "on",
                                                     "--dynamodb-port", "9001")
        assert lines("on", "node2") == {**lines("on", "node1"), "dynamodb-port": "9002"}
        port = free_ports(2)
        desk.start(desk.run("init", "--folder", "old", "--port", str(port), "--dynamodb-port",
                            str(port + DYNAMODB_PORT_OFFSET)))
        desk.run("cluster", "wait-healthy", "--config", "old/gramme.conf")
        desk.run("init", "--folder", "new", "--port", str(port + 1), "--join", "old/gramme.conf")
        assert lines("new") == {**lines("old"), "dynamodb-port": str(port + 1 + DYNAMODB_PORT_OFFSET)}


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
