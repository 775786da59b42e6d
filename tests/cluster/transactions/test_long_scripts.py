"""Scripts over very many keys, and scripts that run for long, on three nodes with default settings."""

import sys

from harness import Cluster, ReplyError, encode, run_tests_on, wait_until

FOREVER = "redis.call('SET', KEYS[1], 'half') redis.call('SET', 'beside', 'half') while true do end"
SCRIPTS = {
    "declared keys": "for i, key in ipairs(KEYS) do redis.call('SET', key, i) end return #KEYS",
    # Each key is known only once the one before it has been read.
    "undeclared keys": "local n = 0 while redis.call('DEL', ARGV[2] .. n + 1) == 1 do n = n + 1 end return n",
    "pops of one list": "local n = 0 while redis.call('LPOP', ARGV[2]) do n = n + 1 end return n",
}


def error_of(client):
    reply = client.read_reply(errors_raise=False)
    assert isinstance(reply, ReplyError), reply
    return str(reply)


def commands_over(count):
    """Each of the scripts over that many keys or items, in an order in which each returns the count."""
    prefix = f"of{count}:"
    keys = [f"{prefix}{i}" for i in range(1, count + 1)]
    return {name: ("EVAL", text, count, *keys) if name == "declared keys" else ("EVAL", text, 1, "first", count, prefix)
            for name, text in SCRIPTS.items()}


def fill_list(client, count):
    for start in range(0, count, 1000):
        client.command("RPUSH", f"of{count}:", *range(start, start + 1000))


def test_scripts_over_many_keys_keep_their_locks(cluster):
    count = 12000
    with cluster.nodes[0].connect(120) as client:
        fill_list(client, count)
        for name, command in commands_over(count).items():
            assert client.command(*command) == count, name
        assert client.command("EXISTS", f"of{count}:", f"of{count}:1", f"of{count}:{count}") == 0


def test_a_script_is_killed_through_any_node(cluster):
    def kills():
        other.send(encode("SCRIPT", "KILL"))
        return other.read_reply(errors_raise=False) == "OK"

    with cluster.nodes[0].connect() as client:
        for node in cluster.nodes:
            with node.connect() as other:
                client.send(encode("EVAL", FOREVER, 1, "killed"))
                wait_until(kills, "SCRIPT KILL finds the script")
                assert error_of(client).startswith("ERR Script killed by user with SCRIPT KILL")
                assert other.command("MGET", "killed", "beside") == [None, None]
                assert not kills()


def test_the_time_limit_can_be_set_under_both_names(cluster):
    for node in cluster.nodes:
        assert node.ask("CONFIG", "GET", "lua-time-limit") == [b"lua-time-limit", b"5000"]
    for node in cluster.nodes:
        with node.connect() as client:
            client.command("CONFIG", "SET", "lua-time-limit", 300)
            assert client.command("CONFIG", "GET", "busy-reply-threshold") == [b"busy-reply-threshold", b"300"]
    with cluster.nodes[0].connect() as client:
        client.send(encode("EVAL", FOREVER, 1, "late"))
        assert "busy-reply-threshold" in error_of(client)
        assert client.command("MGET", "late", "beside") == [None, None]
        # Each key that the script has used adds to the limit, so it then has time for a loop that takes longer.
        _, script, *keys = commands_over(30000)["declared keys"]
        assert client.command("EVAL", script.replace("return", "for i = 1, 1e8 do end return"), *keys) == 30000
    for node in cluster.nodes:
        with node.connect() as client:
            client.command("CONFIG", "SET", "busy-reply-threshold", 5000)


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(), globals()))
