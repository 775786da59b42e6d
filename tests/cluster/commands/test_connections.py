"""Conversations as clients hold them: all written before any is read, half closed, too large, with messages and pauses in
between; and other protocols than RESP at the clients' port. What was sent is answered, in order, or refused in words that
the client can read."""

import contextlib
import random
import socket
import sys
import time

from harness import WAIT_SECONDS, Cluster, encode, run_tests

MIB = 1024 * 1024
IN_MEMORY = {"storage": "memory", "durability": "none"}


@contextlib.contextmanager
def one_of_three():
    with Cluster(3, settings=IN_MEMORY) as cluster:
        yield cluster.nodes[0]


def test_all_is_written_before_any_reply_is_read():
    value = b"x" * 4000
    with one_of_three() as node, node.connect() as client:
        assert client.command("SET", "page", value) == "OK"
        client.send(encode("GET", "page") * 3000 + encode("SET", "copy", value) * 3000 + encode("MULTI")
                    + encode("GET", "copy") * 3000 + encode("EXEC"))
        for _ in range(3000):
            assert client.read_reply() == value
        for _ in range(3000):
            assert client.read_reply() == "OK"
        assert client.read_reply() == "OK"
        for _ in range(3000):
            assert client.read_reply() == "QUEUED"
        assert client.read_reply() == [value] * 3000


def test_large_values_in_one_pipeline():
    value = b"x" * (8 * MIB)
    with one_of_three() as node, node.connect(timeout=60) as client:
        assert client.command("SET", "large", value) == "OK"
        client.send(encode("GET", "large") * 12)
        for _ in range(12):
            assert client.read_reply() == value


def test_a_client_that_sends_no_more_is_answered():
    """Its stream ends right behind the last command, as that of `nc -N` does, and it reads slowly."""
    with one_of_three() as node, node.connect() as client:
        value = b"x" * 100000
        assert client.command("SET", "page", value) == "OK"
        client.send(encode("GET", "page") * 200 + encode("PING"))
        client.socket.shutdown(socket.SHUT_WR)
        for index in range(200):
            assert client.read_reply() == value
            time.sleep(0.02 if index % 2 == 0 else 0)
        assert client.read_reply() == "PONG"
        assert client.closed_within(WAIT_SECONDS)


def test_what_is_too_large_is_refused_in_words():
    with one_of_three() as node, node.connect(timeout=60) as client:
        client.send(encode("SET", "k", b"x" * (17 * MIB)) + encode("PING"))
        assert "16777216" in str(client.read_reply(errors_raise=False))
        assert client.read_reply() == "PONG"
        client.send(encode("GET", b"k" * (20 * MIB)) + encode("MSET", *[b"x" * (10 * MIB)] * 8) + encode("PING"))
        assert "16777216" in str(client.read_reply(errors_raise=False))
        assert "67108864" in str(client.read_reply(errors_raise=False))
        assert client.read_reply() == "PONG"
        client.send(b"*1048577\r\n" + b"$1\r\na\r\n" * 1048577 + encode("PING"))
        assert "1048576" in str(client.read_reply(errors_raise=False))
        assert client.read_reply() == "PONG"
        client.send(encode("MULTI") + encode("SET", "a", "1") + encode("SET", "k", b"x" * (17 * MIB)) + encode("EXEC"))
        assert [client.read_reply(), client.read_reply()] == ["OK", "QUEUED"]
        assert "16777216" in str(client.read_reply(errors_raise=False))
        assert str(client.read_reply(errors_raise=False)).startswith("EXECABORT")
        assert client.command("MGET", "a", "k") == [None, None]


def test_the_last_error_reaches_a_client_that_is_still_writing():
    """To close the socket over bytes that nobody read would take the error away with them."""
    with one_of_three() as node, node.connect(timeout=60) as client:
        client.send(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870913\r\n")
        for _ in range(60):
            client.send(b"x" * MIB)
        assert str(client.read_reply(errors_raise=False)) == "ERR Protocol error: invalid bulk length"
        assert client.closed_within(WAIT_SECONDS)


def test_other_protocols_run_no_command():
    requests = [
        b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 14\r\n\r\n",
        b"PUT /x HTTP/1.1\r\nContent-Length: 14\r\n\r\n",
        b"OPTIONS * HTTP/1.0\r\n\r\n",
        b"hOsT: 127.0.0.1\r\n",
        b"post something\r\n",
        encode("post"),
    ]
    with one_of_three() as node:
        for request in requests:
            with node.connect() as browser:
                browser.send(request + b"SET evil 1\r\n\r\n")
                assert browser.socket.recv(100) == b"", request
        with node.connect() as client:
            client.send(encode("PING") + requests[0] + b"SET evil 1\r\n")
            assert client.read_reply() == "PONG"
            assert client.closed_within(WAIT_SECONDS)
        with node.connect() as client:
            client.send(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")
            assert "TLS" in str(client.read_reply(errors_raise=False))
            assert client.closed_within(WAIT_SECONDS)
        with node.connect() as client:
            assert client.command("GET", "evil") is None
            assert client.command("SET", "line", "GET / HTTP/1.1") == "OK"
        assert node.log_text().count("event=client-refused") == 2, "one line for each protocol"
        assert "address=127.0.0.1:" in node.log_text()


def test_a_pause_begins_behind_its_batch():
    with one_of_three() as node, node.connect() as client, node.connect() as other:
        client.send(encode("MULTI") + encode("CLIENT", "PAUSE", "60000", "WRITE") + encode("SET", "a", "1") + encode("EXEC"))
        assert [client.read_reply() for _ in range(4)] == ["OK", "QUEUED", "QUEUED", ["OK", "OK"]]
        other.send(encode("MULTI") + encode("SET", "b", "1"))
        assert other.read_reply() == "OK"
        other.socket.settimeout(0.5)
        with contextlib.suppress(TimeoutError):
            assert other.socket.recv(100) == b"", "a write was taken while writes pause"
        assert client.command("CLIENT", "UNPAUSE") == "OK"


def test_messages_follow_what_was_sent_before():
    rng = random.Random(15)
    with one_of_three() as node, node.connect() as publisher:
        for round_ in range(30):
            with node.connect() as listener:
                listener.send(encode("HELLO", "3") + encode("SUBSCRIBE", "ch") + encode("INCR", f"n{round_}") * 20)
                while b"subscribe" not in listener.file.readline():
                    pass
                time.sleep(rng.choice([0, 0.002]))
                assert publisher.command("PUBLISH", "ch", "hello") == 1
                text = b""
                while b"hello" not in text:
                    text += listener.file.readline()
                assert text.endswith(b":20\r\n>3\r\n$7\r\nmessage\r\n$2\r\nch\r\n$5\r\nhello\r\n"), text


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
