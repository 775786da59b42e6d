"""Clients that leave without waiting for their replies, or while they are blocked."""

import itertools
import socket
import struct
import sys

from harness import Cluster, encode, wait_until, run_tests_on
from security.test_tls import TlsResp, one_node

INCREMENT = "return redis.call('incr', KEYS[1])"
FIN_WAIT2, TIME_WAIT, CLOSE = 5, 6, 7


def close(client):
    client.close()


def reset(client):
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()


def half_close(client):
    """Returns when the node's kernel has acknowledged the end of the stream."""
    client.socket.shutdown(socket.SHUT_WR)
    wait_until(lambda: client.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] in
               (FIN_WAIT2, TIME_WAIT, CLOSE), "the end of the stream is acknowledged")


def quit_and_close(client):
    client.send(encode("QUIT"))
    client.close()


def wait_until_ended(observer, client_id):
    wait_until(lambda: not observer.command("CLIENT", "LIST", "ID", client_id), "the session ends")


def send_and_leave(client, observer, commands, leave):
    """The pause keeps the node from replying before everything is sent, and the client has left."""
    with client:
        client_id = client.command("CLIENT", "ID")
        assert observer.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
        client.send(commands)
        leave(client)
        assert observer.command("CLIENT", "UNPAUSE") == "OK"
        wait_until_ended(observer, client_id)


def test_commands_run_after_their_client_has_left(cluster):
    node = cluster.nodes[0]
    with node.connect() as observer:
        for leave in (close, reset, half_close, quit_and_close):
            key = leave.__name__
            unfinished = encode("MULTI") + encode("INCR", key) + encode("SET", "other", 1)
            commands = encode("EVAL", INCREMENT, 1, key) + encode("GET", key) + unfinished + encode("EXEC")
            send_and_leave(node.connect(), observer, commands * 10 + unfinished, leave)
            assert observer.command("GET", key) == b"20", key


def test_a_long_pipeline_without_replies(cluster):
    node = cluster.nodes[0]
    with node.connect() as observer, node.connect() as client:
        client_id = client.command("CLIENT", "ID")
        client.send(encode("CLIENT", "REPLY", "OFF") + encode("EVAL", INCREMENT, 1, "long", "x" * 4000) * 100)
        client.close()
        wait_until_ended(observer, client_id)
        assert observer.command("GET", "long") == b"100"


def test_commands_run_after_a_tls_client_has_left(_):
    with one_node() as (node, authority), node.connect() as observer:
        for leave in (close, reset):
            key = leave.__name__
            send_and_leave(TlsResp(node, authority.context()), observer, encode("EVAL", INCREMENT, 1, key) * 20, leave)
            assert observer.command("GET", key) == b"20", key


def block(worker, observer, commands):
    worker_id = worker.command("CLIENT", "ID")
    worker.send(commands)
    wait_until(lambda: b"flags=b" in observer.command("CLIENT", "LIST", "ID", worker_id), "the worker blocks")
    return worker_id


def test_a_worker_that_has_left_takes_nothing(cluster):
    node = cluster.nodes[0]
    queues = [("BRPOP empty {} 0", "LPUSH {} job"), ("BLMOVE {} busy LEFT LEFT 0", "LPUSH {} job"),
              ("BLMPOP 0 1 {} LEFT", "LPUSH {} job"), ("BZPOPMIN {} 0", "ZADD {} 1 job"),
              ("XREADGROUP GROUP g c BLOCK 0 STREAMS {} >", "XADD {} * name job")]
    with node.connect() as observer, cluster.nodes[1].connect() as producer:
        for key, ((take, add), leave) in enumerate(itertools.product(queues, (close, reset, half_close))):
            if "XADD" in add:
                assert producer.command("XGROUP", "CREATE", key, "g", "$", "MKSTREAM") == "OK"
            with node.connect() as worker:
                worker_id = block(worker, observer, encode(*take.format(key).split()) + encode("SET", "behind", 1))
                leave(worker)
                wait_until_ended(observer, worker_id)
            producer.command(*add.format(key).split())
            assert "job" in repr(producer.command(*take.format(key).split()))
        assert producer.command("EXISTS", "behind") == 0


def test_a_hang_up_behind_unread_input_is_noticed(cluster):
    """A node stops reading when 64 KiB of commands wait behind a blocked one."""
    node = cluster.nodes[0]
    with node.connect() as observer, node.connect() as worker, cluster.nodes[1].connect() as other:
        worker_id = block(worker, observer, encode("BRPOP", "jobs", 0) + encode("ECHO", "x" * 70000))
        other.send(encode("BRPOP", "jobs", 0))
        half_close(worker)
        observer.command("LPUSH", "jobs", "job")
        assert other.read_reply() == [b"jobs", b"job"]
        wait_until_ended(observer, worker_id)


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={"shards": 2}), globals()))
