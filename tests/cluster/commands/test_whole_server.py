"""Commands that a client of one server expects to cover all of it, and commands that refuse instead of misleading."""

import os
import sys

from harness import Cluster, Resp, encode, run_tests_on, wait_until

OFFSET = 4
SETTINGS = {"storage": "memory", "shards": 2, "redis-mode": "standalone", "answers-for": "cluster",
            "moved-port-offset": OFFSET}


def reply_to(client, *words):
    client.send(encode(*words))
    return client.read_reply(errors_raise=False)


def values_of(cluster, setting):
    return [node.ask("CONFIG", "GET", setting)[1] for node in cluster.nodes]


def test_a_pause_holds_the_writers_of_all_nodes(cluster):
    first, second, third = cluster.nodes
    with second.connect() as writer, Resp(first.port + OFFSET) as second_port:
        assert first.ask("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
        writer.send(encode("SET", "paused", "v"))
        wait_until(lambda: second.info("clients")["blocked_clients"] == "1", "the write is held")
        assert third.ask("GET", "paused") is None
        assert third.ask("CLIENT", "UNPAUSE") == "OK"
        assert writer.read_reply() == "OK"

        assert second_port.command("CLIENT", "PAUSE", 600000, "WRITE") == "OK"
        assert writer.command("SET", "paused", "w") == "OK"
        second_port.command("CLIENT", "UNPAUSE")

        assert first.ask("CLIENT", "PAUSE", 50) == "OK"
        assert writer.command("GET", "paused") == b"w"


def test_settings_change_and_are_saved_on_all_nodes(cluster):
    first, _, third = cluster.nodes
    assert first.ask("CONFIG", "SET", "busy-reply-threshold", 7000) == "OK"
    assert values_of(cluster, "busy-reply-threshold") == [b"7000"] * 3
    with Resp(first.port + OFFSET) as second_port:
        second_port.command("CONFIG", "SET", "slowlog-max-len", 9)
    assert values_of(cluster, "slowlog-max-len") == [b"9", b"128", b"128"]
    assert first.log_text().count("event=settings-changed") == 2

    assert first.ask("CONFIG", "REWRITE") == "OK"
    for node in cluster.nodes:
        with open(node.config, encoding="utf-8") as file:
            assert "\nbusy-reply-threshold 7000\n" in file.read()
    os.rename(third.config, third.config + ".away")
    with first.connect() as client:
        error = str(reply_to(client, "CONFIG", "REWRITE"))
    os.rename(third.config + ".away", third.config)
    assert error.startswith("ERR Rewriting config file") and f":{third.port})" in error, error
    assert first.log_text().count("outcome=in-doubt") == 1


def test_resets_cover_all_nodes(cluster):
    first, second, _ = cluster.nodes
    with second.connect() as client:
        client.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
        reply_to(client, "AUTH", "nobody", "wrong")
        client.command("STRLEN", "key")
        client.command("CONFIG", "SET", "slowlog-log-slower-than", -1)
        for reset, has_entries in [(["SLOWLOG", "RESET"], lambda: client.command("SLOWLOG", "LEN")),
                                   (["ACL", "LOG", "RESET"], lambda: client.command("ACL", "LOG")),
                                   (["CONFIG", "RESETSTAT"], lambda: "cmdstat_strlen" in second.info())]:
            assert has_entries(), reset
            assert first.ask(*reset) == "OK"
            assert not has_entries(), reset


def test_no_touch_is_refused_where_reads_count(cluster):
    with cluster.nodes[0].connect() as client:
        assert client.command("CLIENT", "NO-TOUCH", "ON") == "OK"
        cluster.nodes[0].ask("GRAMME.KEYSPACE", "SET", "page:", "maxmemory", "1mb", "maxmemory-policy", "allkeys-lru")
        assert "not supported" in str(reply_to(client, "CLIENT", "NO-TOUCH", "ON"))
        assert client.command("CLIENT", "NO-TOUCH", "OFF") == "OK"


def test_no_ok_while_a_reachable_node_does_not_answer(_):
    with Cluster(3, settings={**SETTINGS, "deadline-ms": 100}, room=OFFSET) as cluster:
        first, second, third = cluster.nodes
        third.pause()
        with first.connect_to_stay() as client:
            for line in ("CLIENT PAUSE 0", "CLIENT UNPAUSE", "CLIENT KILL ID 1", "CLIENT UNBLOCK 1", "SCRIPT FLUSH",
                         "SCRIPT KILL", "FUNCTION KILL", "CONFIG SET slowlog-max-len 5", "CONFIG REWRITE",
                         "CONFIG RESETSTAT", "SLOWLOG RESET", "LATENCY RESET", "HOTKEYS RESET", "ACL LOG RESET"):
                assert str(reply_to(client, *line.split())).startswith("INDOUBT"), line
            assert first.log_text().count("outcome=in-doubt") == 2

            cluster.kill(second, third)
            assert client.command("CLIENT", "UNPAUSE") == "OK"
            assert str(reply_to(client, "GRAMME.ACCESSKEY", "DELETE", "GRAM" + "A" * 16)).startswith("NOQUORUM")


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings=SETTINGS, room=OFFSET), globals()))
