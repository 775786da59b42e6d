"""What monitoring programs read: INFO of a node with several threads, whichever of them answers."""

import collections
import sys

from harness import Cluster, ReplyError, run_tests, wait_until

THREADS = 4
KEYS = 400


def sections(connection, *names):
    """Lines under their headings."""
    found = collections.defaultdict(list)
    heading = None
    for line in connection.command("INFO", *names).decode().splitlines():
        if line.startswith("# "):
            heading = line[2:]
            assert heading not in found, f"{heading} is there twice"
            found[heading] = []
        elif line:
            found[heading].append(line)
    return dict(found)


def fields(connection, name):
    lines = sections(connection, name)[name.capitalize()]
    return dict(line.split(":", 1) for line in lines)


def command_stats(connection, command):
    line = fields(connection, "commandstats")[f"cmdstat_{command}"]
    return {name: float(value) for name, value in (part.split("=") for part in line.split(","))}


def test_counters_are_those_of_the_node():
    """A new connection comes to another thread; what it is told never falls, and leaves nothing out."""
    with Cluster(1, settings={"shards": THREADS}) as cluster:
        node = cluster.nodes[0]
        connections = [node.connect() for _ in range(2 * THREADS)]
        assert connections[0].command("CONFIG", "RESETSTAT") == "OK"
        for number in range(KEYS):
            connection = connections[number % len(connections)]
            assert connection.command("SET", f"key{number}", "v") == "OK"
            assert connection.command("GET", f"key{number}") == b"v"
            assert connection.command("GET", f"none{number}") is None
        for connection in connections:
            try:
                connection.command("GET")
                raise AssertionError("GET without a key")
            except ReplyError:
                pass
        before = 3 * KEYS
        for connection in connections:
            stats = fields(connection, "stats")
            assert int(stats["keyspace_hits"]) == KEYS and int(stats["keyspace_misses"]) == KEYS, stats
            assert int(stats["total_commands_processed"]) > before, stats
            assert int(stats["total_net_input_bytes"]) > 3 * KEYS * 20, stats
            assert int(stats["total_net_output_bytes"]) > 3 * KEYS * 5, stats
            before = int(stats["total_commands_processed"])
            assert fields(connection, "clients")["connected_clients"] == str(len(connections))
            gets = command_stats(connection, "get")
            assert gets["calls"] == 2 * KEYS and gets["rejected_calls"] == len(connections), gets
            assert fields(connection, "errorstats")["errorstat_ERR"] == f"count={len(connections)}"
            assert connection.command("LATENCY", "HISTOGRAM", "set")[1][1] == KEYS
        assert connections[-1].command("CONFIG", "RESETSTAT") == "OK"
        assert fields(connections[0], "stats")["keyspace_hits"] == "0"
        assert "cmdstat_get" not in fields(connections[1], "commandstats")


def test_all_is_there_and_once():
    with Cluster(1, settings={"shards": 2}) as cluster, cluster.nodes[0].connect() as connection:
        plain = sections(connection)
        everything = sections(connection, "everything")
        assert set(everything) - set(plain) == {"Commandstats", "Latencystats"}
        names = [line.split(":", 1)[0] for lines in everything.values() for line in lines]
        assert not [name for name, count in collections.Counter(names).items() if count > 1]
        wanted = {"Clients": ["connected_clients", "blocked_clients", "maxclients"],
                  "Memory": ["used_memory", "maxmemory", "total_system_memory", "number_of_cached_scripts"],
                  "Stats": ["expired_keys", "evicted_keys", "rejected_connections", "total_net_input_bytes"],
                  "Commandstats": ["cmdstat_info"], "Latencystats": ["latency_percentiles_usec_info"]}
        for heading, lines in wanted.items():
            there = [line.split(":", 1)[0] for line in everything[heading]]
            assert set(lines) <= set(there), (heading, there)


def test_scripts_of_all_threads():
    with Cluster(1, settings={"shards": 2}) as cluster:
        connections = [cluster.nodes[0].connect() for _ in range(4)]  # at both threads
        for connection in connections:
            connection.command("SCRIPT", "LOAD", "return 1")
        connections[0].command("EVAL", "return 2", 0)
        counts = {fields(connection, "memory")["number_of_cached_scripts"] for connection in connections}
        assert counts == {"2"}, counts


def clients(connection, *command):
    """Each line's fields, by the client's number."""
    lines = [dict(field.split("=", 1) for field in line.split()) for line in
             connection.command("CLIENT", *command).decode().splitlines()]
    return {int(line["id"]): line for line in lines}


def test_both_ends_of_connections():
    with Cluster(1, settings={"shards": 2}) as cluster:
        node = cluster.nodes[0]
        connections = [node.connect() for _ in range(4)]
        numbers = [connection.command("CLIENT", "ID") for connection in connections]  # each was let in
        listed = clients(connections[0], "LIST")
        for connection, number in zip(connections, numbers):
            own = clients(connection, "INFO")[number]
            assert own["laddr"] == "%s:%d" % connection.socket.getpeername()[:2], own
            assert own["addr"] == "%s:%d" % connection.socket.getsockname()[:2], own
            assert (listed[number]["laddr"], listed[number]["fd"]) == (own["laddr"], own["fd"])
        assert len({client["fd"] for client in listed.values()}) == len(connections)
        assert connections[0].command("CLIENT", "KILL", "LADDR", "127.0.0.1:1") == 0
        assert connections[0].command("CLIENT", "KILL", "LADDR", own["laddr"]) == len(connections) - 1


def test_keys_are_counted_once():
    """What all nodes say adds up to what there is."""
    with Cluster(3, settings={"shards": 2}) as cluster:
        with cluster.nodes[0].connect() as connection:
            for number in range(KEYS):
                assert connection.command("SET", f"key{number}", "v") == "OK"

        def counted():
            total = 0
            for node in cluster.nodes:
                with node.connect() as connection:
                    line = fields(connection, "keyspace").get("db0", "keys=0,")
                    total += int(line.split("=")[1].split(",")[0])
            return total
        wait_until(lambda: counted() == KEYS, "each key is counted at one node")


def test_expired_keys_are_counted_once():
    """Those of all nodes add up to the keys that expired: here as each is written anew."""
    with Cluster(3, settings={"shards": 2}) as cluster:
        def counted():
            total = 0
            for node in cluster.nodes:
                with node.connect() as connection:
                    total += int(fields(connection, "stats")["expired_keys"])
            return total
        with cluster.nodes[0].connect() as connection:
            for number in range(KEYS):
                assert connection.command("SET", f"key{number}", "v", "PX", 1) == "OK"
            wait_until(lambda: not any(connection.command("MGET", *(f"key{number}" for number in range(KEYS)))),
                       "all have expired")
            assert counted() == 0
            for number in range(KEYS):
                assert connection.command("SET", f"key{number}", "w") == "OK"
        wait_until(lambda: counted() == KEYS, "each key is counted at one node")
        for node in cluster.nodes:
            with node.connect() as connection:
                assert connection.command("CONFIG", "RESETSTAT") == "OK"
        assert counted() == 0


def test_monitor_sees_all_threads():
    with Cluster(1, settings={"shards": THREADS}) as cluster:
        node = cluster.nodes[0]
        monitors = [node.connect() for _ in range(2)]
        for monitor in monitors:
            assert monitor.command("MONITOR") == "OK"
        connections = [node.connect() for _ in range(2 * THREADS)]
        for number, connection in enumerate(connections):
            assert connection.command("SELECT", number) == "OK"
            assert connection.command("SET", f"key{number}", 'a "\n\x01') == "OK"
            assert connection.command("AUTH", "default", "secret") == "OK"
            connection.command("CONFIG", "GET", "port")
        # Those of one connection come in their order; threads tell theirs as they come to it.
        for connection in connections:
            assert connection.command("ECHO", "end") == b"end"
        wanted = {"%s:%d" % connection.socket.getsockname()[:2]:
                  [(number, f'"SELECT" "{number}"'), (number, f'"SET" "key{number}" "a \\"\\n\\x01"'),
                   (number, '"AUTH" "(redacted)" "(redacted)"'), (number, '"ECHO" "end"')]
                  for number, connection in enumerate(connections)}
        for monitor in monitors:
            shown = collections.defaultdict(list)
            for _ in range(4 * len(connections)):
                _, database, address, command = monitor.read_reply().split(" ", 3)
                shown[address[:-1]].append((int(database[1:]), command))
            assert shown == wanted, shown
        assert monitors[0].command("RESET") == "RESET"
        assert monitors[0].command("GET", "none") is None


def test_monitor_that_does_not_read_is_closed():
    """Its lines are kept up to a limit, and nobody else waits for it."""
    value = "v" * (8 * 1024 * 1024)
    with Cluster(1, settings={"shards": 2}) as cluster:
        node = cluster.nodes[0]
        monitors = [node.connect() for _ in range(2)]
        for monitor in monitors:
            assert monitor.command("MONITOR") == "OK"
        with node.connect() as connection:
            for _ in range(12):
                assert connection.command("SET", "key", value) == "OK"
            wait_until(lambda: fields(connection, "clients")["connected_clients"] == "1", "both are closed")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
