"""The log says who has changed users, access keys, keyspaces, settings and members, and who has failed to log in."""

import base64
import http.client
import re
import sys

from dynamodb.test_dynamodb_port import call, connect
from harness import Cluster, ReplyError, encode, run_tests, wait_until
from support import members
from support.dynamodb_client import Client

FIELD = r'(\w+)=("(?:[^"\\]|\\.)*"|[^ "]*)'
ONE_NODE = {"replicas": 1, "storage": "memory"}


def logged(node, event):
    """The fields of each line of that event. Every line of the log must be well-formed."""
    found = []
    for line in node.log_text().splitlines():
        assert re.fullmatch(f"{FIELD}( {FIELD})*", line), line
        pairs = re.findall(FIELD, line)
        fields = {name: re.sub(r"\\(.)", r"\1", text[1:-1]) if text[:1] == '"' else text for name, text in pairs}
        if fields["event"] == event:
            assert len(fields) == len(pairs), line
            found.append(fields)
    return found


def commands(node, event):
    return [fields["command"] for fields in logged(node, event)]


def reply_to(client, *words):
    client.send(encode(*words))
    return client.read_reply(errors_raise=False)


def test_each_change_names_its_client_and_no_secret():
    with Cluster(1, dynamodb=True, settings=ONE_NODE) as cluster, cluster.nodes[0].connect() as client:
        node = cluster.nodes[0]
        node.ask("ACL", "SETUSER", "ada", "on", ">hush-1", "~*", "+@all")
        client.command("HELLO", 2, "AUTH", "ada", "hush-1", "SETNAME", "deploy")
        key_id, secret = (word.decode() for word in client.command("GRAMME.ACCESSKEY", "CREATE", "ada"))
        stored_hash = client.command("ACL", "GETUSER", "ada")[3][0].decode()
        library = "#!lua name=lib\nredis.register_function('f', function() return 'hush-2' end)"
        for event, words, shown in [
                ("users", ["ACL", "SETUSER", "bob", ">hush-3", "<hush-3", "#" + "ab" * 32, "#" + stored_hash, "+get"],
                 "ACL SETUSER bob >(redacted) <(redacted) >(redacted) >(redacted) +get"),
                ("users", ["acl", "deluser", "bob"], "ACL DELUSER bob"),
                ("access-keys", ["GRAMME.ACCESSKEY", "DELETE", key_id], None),
                ("keyspaces", ["GRAMME.KEYSPACE", "SET", "cart:", "conflict", "lww"], None),
                ("keyspaces", ["GRAMME.KEYSPACE", "DEL", "cart:"], None),
                ("keyspaces", ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"], None),
                ("settings", ["CONFIG", "SET", "slowlog-max-len", "7"], None),
                ("settings", ["CONFIG", "SET", "slowlog-max-len", "7"], None),
                ("settings", ["CONFIG", "SET", "storage", "memory", "slowlog-max-len", "8"], None),
                ("settings", ["CONFIG", "SET", "notify-keyspace-events", "KEA"], None),
                ("settings", ["CONFIG", "SET", "backup-max-age", "3h"], None),
                ("settings", ["CONFIG", "REWRITE"], None),
                ("functions", ["FUNCTION", "LOAD", library], "FUNCTION LOAD '#!lua name=lib'"),
                ("members", ["GRAMME.MEMBERS", "STAGE", "WEIGHT", node.id, "2"], None),
                ("members", ["GRAMME.MEMBERS", "UNSTAGE", "ALL"], None),
                ("members", ["GRAMME.MEMBERS", "ACKNOWLEDGE-LOSS"], None),
                ("members", ["GRAMME.MEMBERS", "FINISH-UPGRADE"], None),
                ("users", ["CONFIG", "SET", "requirepass", "hush-4"], "CONFIG SET requirepass (redacted)")]:
            before = len(logged(node, event + "-changed"))
            client.command(*words)
            [line] = logged(node, event + "-changed")[before:]
            assert [line[name] for name in ("command", "user", "client", "name", "outcome")] == [
                shown or " ".join(words), "ada", f"127.0.0.1:{client.socket.getsockname()[1]}", "deploy", "done"]
        assert [line["access_key"] for line in logged(node, "access-keys-changed")] == [key_id, key_id]

        for words in ["MULTI"], ["ACL", "SETUSER", "queued"], ["EXEC"]:
            client.command(*words)
        assert isinstance(reply_to(client, "ACL", "SETUSER", "typo", "hush-5"), ReplyError)
        assert isinstance(reply_to(client, "EVAL", "return redis.call('acl', 'setuser', 'x')", 0), ReplyError)
        client.command("ACL", "DELUSER", "ada")
        assert commands(node, "users-changed")[-2:] == ["ACL SETUSER queued", "ACL DELUSER ada"]
        assert logged(node, "users-changed")[-1]["user"] == "ada"
        for hidden in "hush", secret, "abab", stored_hash[-20:]:
            assert hidden not in node.log_text(), hidden


def test_a_client_cannot_forge_or_hide_a_line():
    with Cluster(1, dynamodb=True, settings=ONE_NODE) as cluster:
        node = cluster.nodes[0]
        prefix = 'a" user="eve\\\n\r\u2028\x85time=0 event=forged é'.encode() + b"\xff"
        node.ask("GRAMME.KEYSPACE", "SET", prefix, "conflict", "lww")
        assert commands(node, "keyspaces-changed") == [
            "GRAMME.KEYSPACE SET 'a\" user=\"eve\\????time=0 event=forged é?' conflict lww"]
        Client(node).create("orders", ["id"], {"id": "S"})
        assert commands(node, "keyspaces-changed")[1:] == ["CreateTable"]

        rules = [f'~"{number}' + '"' * 200 for number in range(20)] + ["+@all"]
        node.ask("ACL", "SETUSER", "padded", *rules)
        assert "".join(part.removesuffix("...") for part in commands(node, "users-changed")) == " ".join(
            ["ACL SETUSER padded", *rules])


def test_changes_of_members():
    settings = {"replicas": 2, "storage": "memory", "auto-join": "yes"}
    with Cluster(2, settings=settings, room=1) as cluster:
        first, second = founders = list(cluster.nodes)
        newcomer = cluster.add_node(founders)
        newcomer.start()
        wait_until(lambda: any(logged(node, "members-changed") for node in founders), "the join is logged")
        [line] = logged(first, "members-changed") + logged(second, "members-changed")
        assert (line["command"], line["user"]) == (f"JOIN {newcomer.id}", "(auto-join)")
        assert line["client"].endswith(f":{newcomer.peer_port}")

        members.wait_settled(first, 0)
        first.ask("GRAMME.MEMBERS", "STAGE", "WEIGHT", first.id, 2)
        with first.connect() as client:
            assert isinstance(reply_to(client, "GRAMME.MEMBERS", "COMMIT", "0" * 16), ReplyError)
            assert logged(first, "members-changed")[-1]["outcome"] == "failed"


def test_failed_logins_are_logged_at_a_bounded_rate():
    with Cluster(1, dynamodb=True, settings=ONE_NODE) as cluster, cluster.nodes[0].connect() as client:
        node = cluster.nodes[0]
        client.command("ACL", "SETUSER", "ada", "on", ">right", "+@all")
        key_id = client.command("GRAMME.ACCESSKEY", "CREATE", "ada")[0].decode()
        client.command("CONFIG", "SET", "requirepass", "right")
        for words in ["AUTH", "ada", "hush"], ["HELLO", 3, "AUTH", "ada", "hush"], ["AUTH", "hush", "ada"]:
            assert str(reply_to(client, *words)).startswith("WRONGPASS")
        page = http.client.HTTPConnection("127.0.0.1", node.http_port)
        page.request("GET", "/metrics", headers={"Authorization": "Basic " + base64.b64encode(b"ada:hush").decode()})
        assert page.getresponse().status == 401
        for key in (key_id, "hush"), ("hush", key_id):
            call(connect(node.dynamodb_port), key)
        lines = logged(node, "login-failed")
        assert [(line["method"], line["user"], line["access_key"]) for line in lines] == [
            ("AUTH", "ada", ""), ("HELLO", "ada", ""), ("AUTH", "", ""), ("HTTP", "ada", ""),
            ("DynamoDB", "ada", key_id), ("DynamoDB", "", "")]
        assert all(line["client"].startswith("127.0.0.1:") for line in lines)

        attempts = 600
        for number in range(attempts):
            connection = http.client.HTTPConnection("127.0.0.1", node.dynamodb_port,
                                                    source_address=(f"127.0.0.{2 + number % 200}", 0))
            call(connection, (key_id, "hush"))
            connection.close()
        assert node.stop() == 0
        flood = logged(node, "login-failed")[len(lines):]
        assert len(flood) < 70
        assert sum(1 + int(line.get("held_back", 0)) for line in flood) == attempts
        assert "hush" not in node.log_text()


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
