"""What a node says about itself and its clients, with each `redis-mode`."""

import contextlib
import re
import sys

from harness import Cluster, ReplyError, Resp, encode, run_tests_on, wait_until

OFFSET = 4


def start_cluster():
    """The last node has the mode that a cluster of an earlier release keeps."""
    settings = {"storage": "memory", "shards": 2, "moved-port-offset": OFFSET}
    return Cluster(3, settings=settings, node_settings={2: {"redis-mode": "cluster"}}, room=OFFSET)


def ports_and_modes(cluster):
    return [(cluster.nodes[0].port, b"standalone"), (cluster.nodes[0].port + OFFSET, b"cluster"),
            (cluster.nodes[2].port, b"cluster")]


def test_the_mode_depends_on_the_setting_and_the_port(cluster):
    for port, mode in ports_and_modes(cluster):
        with Resp(port) as client:
            hello = client.command("HELLO")
            assert hello[hello.index(b"mode") + 1] == mode
            assert b"\r\ncluster_enabled:1\r\n" in client.command("INFO")
            assert b"\r\nredis_mode:%s\r\n" % mode in client.command("INFO")
            assert client.command("ROLE") == [b"master", 0, []]
            assert client.command("CLUSTER", "SLOTS")
            client.send(encode("CLUSTER", "NODES"))
            assert isinstance(client.read_reply(errors_raise=False), ReplyError) == (mode == b"standalone")


def test_a_node_logs_the_remedy_for_cluster_nodes_once(cluster):
    for node, lines in (cluster.nodes[1], 1), (cluster.nodes[2], 0):
        with contextlib.ExitStack() as stack:
            for client in [stack.enter_context(node.connect()) for _ in range(4)]:
                client.send(encode("CLUSTER", "NODES"))
                client.read_reply(errors_raise=False)
        assert len(re.findall('cluster-nodes-refused client="127.*redis-mode single', node.log_text())) == lines


def test_a_single_server_shows_no_sign_of_a_cluster(_):
    settings = {"storage": "memory", "shards": 2, "redis-mode": "single", "moved-port-offset": OFFSET}
    with Cluster(3, settings=settings, room=OFFSET) as cluster, cluster.nodes[0].connect() as client:
        for line in ("CLUSTER SLOTS", "cluster shards", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER COUNTKEYSINSLOT 1",
                     "CLUSTER LINKS", "CLUSTER HELP", "ASKING", "EVAL return(redis.pcall('cluster','info')) 0"):
            client.send(encode(*line.split()))
            assert str(client.read_reply(errors_raise=False)) == "ERR This instance has cluster support disabled", line
        for info in client.command("INFO"), client.command("EVAL", "return redis.call('info')", 0):
            assert b"\ncluster_enabled:0\r" in info and b"\nredis_mode:standalone\r" in info
        assert b"standalone" in client.command("HELLO")
        assert client.command("CONFIG", "GET", "cluster-enabled")[1] == b"no"
        assert client.command("CONFIG", "GET", "answers-for")[1] == b"cluster"
        client.command("SENTINEL", "REPLICAS", "mymaster")
        for node in cluster.nodes:
            with Resp(node.port + OFFSET) as second:
                assert second.command("CLUSTER", "SLOTS") and b"cluster_enabled:1" in second.command("INFO")
                assert second.command("ROLE")[0] == b"master"


def test_a_standalone_server_has_the_clients_of_all_nodes(cluster):
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(node.connect()) for node in cluster.nodes for _ in range(2)]
        for worker in workers:
            worker.command("CLIENT", "SETNAME", "mailer")
        for port, mode in ports_and_modes(cluster):
            with Resp(port) as client:
                assert client.command("CLIENT", "LIST").count(b" name=mailer ") == (6 if mode == b"standalone" else 2)
        admin, remote = workers[0], workers[-1]
        remote_id = remote.command("CLIENT", "ID")
        remote.send(encode("BLPOP", "nothing", 0))
        wait_until(lambda: b" flags=b " in admin.command("CLIENT", "LIST", "ID", remote_id), "the worker blocks")
        assert admin.command("CLIENT", "UNBLOCK", remote_id) == 1
        assert remote.read_reply() is None
        assert admin.command("CLIENT", "KILL", "ID", remote_id) == 1
        assert remote.closed_within(60)


def test_info_has_what_dashboards_show(cluster):
    node = cluster.nodes[0]
    with node.connect() as subscriber, node.connect() as watcher:
        subscriber.command("SUBSCRIBE", "news")
        watcher.command("WATCH", "key")
        info = node.info()
    assert (info["pubsub_clients"], info["watching_clients"], info["aof_enabled"]) == ("1", "1", "0")
    for name in ("used_memory_peak", "total_system_memory", "maxmemory"):
        number, unit = re.fullmatch(r"(\d{1,4}\.\d\d)([KMGT])", info[name + "_human"]).groups()
        assert abs(float(number) - int(info[name]) / 1024 ** ("KMGT".index(unit) + 1)) < 0.01, name
    assert int(info["used_memory_peak"]) >= int(info["used_memory"]) > 0
    wait_until(lambda: float(node.info("stats")["instantaneous_output_kbps"]) > 0, "the replies to INFO count")


if __name__ == "__main__":
    sys.exit(run_tests_on(start_cluster(), globals()))
