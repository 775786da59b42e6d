"""CLIENT TRACKING across real nodes with different numbers of shards. The last test kills a node."""

import itertools
import sys
import time

from harness import Cluster, Resp, encode, read_reply, run_tests_on, wait_until
from support.regions import RegionCluster, ask

NUMBERS = itertools.count()
MODES = ((), ("BCAST",))


class Flushed(Exception):
    """The whole cache was invalidated."""


class Push(list):
    pass


class Client(Resp):
    """A RESP3 connection that collects its invalidations."""

    def __init__(self, node, *options, tracks=True):
        super().__init__(node.port)
        self.invalidated = []
        self.broken = []
        self.command("HELLO", 3)
        if tracks:
            assert self.command("CLIENT", "TRACKING", "ON", *options) == "OK"

    def read_value(self):
        kind = self.file.peek(1)[:1]
        if kind not in (b">", b"%", b"~", b"*", b"_"):
            return read_reply(self.file)
        count = self.file.readline()[1:]
        if kind == b"_":
            return None
        items = [self.read_value() for _ in range(int(count) * (2 if kind == b"%" else 1))]
        return Push(items) if kind == b">" else items

    def take(self, push):
        assert isinstance(push, Push), push
        if push[0] == b"tracking-redir-broken":
            self.broken.append(push[1])
        elif push[1] is None:
            raise Flushed
        else:
            self.invalidated += [key.decode() for key in push[1]]

    def read_reply(self, errors_raise=True):
        while isinstance(value := self.read_value(), Push):
            self.take(value)
        return value

    def expect(self, *keys):
        """Waits for those invalidations, and returns all that have come."""
        while not set(keys) <= set(self.invalidated):
            self.take(self.read_value())
        found, self.invalidated = self.invalidated, []
        return found

    def expect_flush(self):
        while self.read_value() != [b"invalidate", None]:
            pass


def new_keys(count):
    return [f"key:{next(NUMBERS)}" for _ in range(count)]


def run(client, commands, key):
    for command in commands.split(";"):
        client.command(*(word.replace("KEY", key) for word in command.split()))


def check_invalidation(cluster, mode, before, read, change):
    (key,) = new_keys(1)
    with cluster.nodes[1].connect() as writer:
        began = time.monotonic()
        run(writer, before, key)
        wait_until(lambda: is_replicated(cluster, key), "the replicas agree")
        with Client(cluster.nodes[0], *mode) as client:
            client.command("PING")
            client.invalidated.clear()  # BCAST may report a write from just before it began
            run(client, read + ";PING", key)
            if change == "PING" and time.monotonic() - began > 0.9:
                return  # the key may have expired before the read, and then no invalidation is due
            assert key not in client.invalidated, (mode, read)
            run(writer, change, key)
            client.expect(key)


def is_replicated(cluster, key):
    (copies,) = cluster.nodes[0].explain([key])
    return len({copy.get("context") for copy in copies if copy["role"] == b"owner"}) == 1


def test_every_kind_of_read_and_change(cluster):
    ask(cluster.nodes[0], "FUNCTION", "LOAD", "REPLACE",
        "#!lua name=reader\nredis.register_function('read', function(keys) return redis.call('get', keys[1]) end)")
    cases = [
        ("PING", "GET KEY", "SET KEY 1"),
        ("SET KEY 1", "MGET a b c d KEY", "INCR KEY"),
        ("SET KEY 1", "TTL KEY", "EXPIRE KEY 100"),
        ("SET KEY 1", "EXISTS KEY", "RENAME KEY other"),
        ("HSET KEY f 1", "HGETALL KEY", "HINCRBY KEY f 1"),
        ("SADD KEY 1", "SUNION nothing KEY", "DEL KEY nothing"),
        ("RPUSH KEY 1", "MULTI;LLEN KEY;GET a;EXEC", "LPOP KEY"),
        ("SET KEY 1", "EVAL return(redis.call('get','KEY')) 0", "EVAL redis.call('set','KEY',2) 1 KEY"),
        ("SELECT 3", "SELECT 3;GET KEY", "SET KEY 1"),
        ("HSET KEY f 1 g 2;HPEXPIRE KEY 1000 FIELDS 1 f", "HLEN KEY", "PING"),
        ("SET KEY 1", "FCALL read 1 KEY", "DEL KEY"),
        ("SET KEY 1 PX 1000", "GET KEY", "PING"),
        ("SET KEY 1 PX 1000", "MGET KEY KEY KEY KEY KEY", "PING"),
    ]
    for mode, case in itertools.product(MODES, cases):
        check_invalidation(cluster, mode, *case)


def test_own_writes_invalidate_before_the_next_reply(cluster):
    for mode, write in itertools.product(MODES, ("SET KEY 1", "INCR KEY", "MSET KEY 1 a 2", "SADD KEY 1")):
        with Client(cluster.nodes[0], *mode) as client:
            (key,) = new_keys(1)
            run(client, f"TYPE KEY;{write};ECHO next", key)
            assert key in client.invalidated, (mode, write)


def check_not_invalidated(cluster, options, commands):
    key, marker = new_keys(2)
    with Client(cluster.nodes[0], *options) as client:
        run(client, commands, key)
        run(client, "CLIENT CACHING YES;GET KEY" if "OPTIN" in options else "GET KEY", marker)
        ask(cluster.nodes[1], "SET", marker, 1)
        assert key not in client.expect(marker), (options, commands)


def test_options_suppress_invalidations(cluster):
    for mode, write in itertools.product(MODES, ("SET KEY 1", "HSET KEY f 1", "MSET KEY 1 a 2")):
        check_not_invalidated(cluster, (*mode, "NOLOOP"), f"TYPE KEY;{write}")
    check_not_invalidated(cluster, ("OPTIN",), "CLIENT CACHING YES;GET a;GET KEY;SET KEY 1")
    check_not_invalidated(cluster, ("OPTOUT",), "CLIENT CACHING NO;MULTI;GET a;GET KEY;EXEC;SET KEY 1")
    check_not_invalidated(cluster, (), "GET KEY;RESET;HELLO 3;CLIENT TRACKING ON;SET KEY 1")


def test_a_blocked_client_gets_invalidations(cluster):
    for mode in MODES:
        key, queue = new_keys(2)
        with Client(cluster.nodes[0], *mode) as client:
            client.command("GET", key)
            client.send(encode("BLPOP", queue, 0))
            ask(cluster.nodes[1], "SET", key, 1)
            client.expect(key)
            ask(cluster.nodes[1], "RPUSH", queue, 1)
            assert client.read_reply() == [queue.encode(), b"1"]


def test_a_redirect_reaches_any_node(cluster):
    ids = set()
    for node in cluster.nodes * 2:
        first, second = new_keys(2)
        with node.connect() as target:
            target_id = target.command("CLIENT", "ID")
            assert 0 < target_id < 2 ** 53 and target_id not in ids
            ids.add(target_id)
            target.command("SUBSCRIBE", "__redis__:invalidate")
            with Client(cluster.nodes[0], "REDIRECT", target_id) as client:
                client.command("MGET", first, second)
                ask(cluster.nodes[1], "SET", first, 1)
                assert target.read_reply() == [b"message", b"__redis__:invalidate", [first.encode()]]
                target.command("QUIT")
                ask(cluster.nodes[1], "SET", second, 1)
                assert client.read_value() == [b"tracking-redir-broken", target_id]
                line = ask(cluster.nodes[0], "CLIENT", "LIST", "ID", client.command("CLIENT", "ID")).decode()
                assert " flags=tR " in line and f" redir={target_id} " in line


def test_bad_options_are_refused(cluster):
    many = " ".join(f"PREFIX {number}:" for number in range(1025))
    cases = {f"ON REDIRECT {number}": "does not exist" for number in (0, -1, 99999, 2 ** 43 + 99999, 2 ** 63 - 1)}
    cases.update({"ON PREFIX a": "requires BCAST", "ON BCAST OPTIN": "not compatible", "ON OPTIN OPTOUT": "both",
                  "ON BCAST PREFIX a PREFIX ab": "overlaps", "ON BCAST " + many: "too many", "ON REDIRECT": "syntax"})
    cases["ON BCAST " + " ".join(f"PREFIX {number:060000}" for number in range(5))] = "256 KiB"
    with cluster.nodes[0].connect() as client:
        for options, text in cases.items():
            client.send(encode("CLIENT", "TRACKING", *options.split()))
            assert text in str(client.read_reply(errors_raise=False)), options
        assert client.command("CLIENT", "GETREDIR") == -1


def test_broadcasts_hide_keys_that_the_user_may_not_access(cluster):
    ask(cluster.nodes[0], "ACL", "SETUSER", "reader", "on", "nopass", "+@all", "~open:*", "%W~secret:*")
    with Client(cluster.nodes[0], "BCAST") as client:
        client.command("AUTH", "reader", "")
        for key in ("secret:1", "open:1"):
            ask(cluster.nodes[0], "SET", key, 1)
        client.command("PING")
        assert "secret:1" not in client.expect("open:1"), "the user saw the name of a forbidden key"


def test_a_full_table_invalidates_its_oldest_keys(cluster):
    node, keys = cluster.nodes[2], new_keys(30)
    ask(node, "CONFIG", "SET", "tracking-table-max-keys", 10)
    with Client(node) as client:
        for key in keys:
            client.command("GET", key)
        assert client.expect(*keys[:20]) == keys[:20]
        assert node.info()["tracking_total_keys"] == "10"
    ask(node, "CONFIG", "SET", "tracking-table-max-keys", 1000000)
    wait_until(lambda: all(other.info()["gramme_tracking_watches"] == "0" for other in cluster.nodes),
               "the replicas have dropped their watches")


def test_a_flush_empties_the_caches(cluster):
    for mode in MODES:
        with Client(cluster.nodes[0], *mode) as client:
            ask(cluster.nodes[1], "FLUSHALL")
            client.expect_flush()


def test_kill_by_age(cluster):
    node = cluster.nodes[3]
    with node.connect() as old:
        old_id = old.command("CLIENT", "ID")
        assert ask(node, "CLIENT", "KILL", "MAXAGE", 1000) == 0
        wait_until(lambda: ask(node, "CLIENT", "KILL", "ID", old_id, "MAXAGE", 1) == 1, "it is old enough")
        assert old.closed_within(90)


def test_a_write_in_another_region(_):
    with RegionCluster({"east": 1, "west": 1}, replicas=1, round_trip_ms=10) as regions:
        for mode in MODES:
            check_invalidation(regions, mode, "PING", "GET KEY", "SET KEY 1")
        check_not_invalidated(regions, ("NOLOOP",), "GET KEY;GRAMME.PUT KEY 1 SCOPE all-regions")


def open_dependent_clients(cluster):
    subscriber = Client(cluster.nodes[0], "BCAST")
    target, source = cluster.nodes[3].connect(), cluster.nodes[0].connect()
    source.command("CLIENT", "TRACKING", "ON", "REDIRECT", target.command("CLIENT", "ID"))
    far_target = Client(cluster.nodes[0], tracks=False)
    far_source = Client(cluster.nodes[3], "REDIRECT", far_target.command("CLIENT", "ID"))
    return (subscriber, far_target), (source, target, far_source)


def test_the_loss_of_a_node_invalidates_its_keys_and_flushes_only_subscribers(cluster):
    flushed, closed = open_dependent_clients(cluster)
    keys = new_keys(200)
    coordinated = [key for key, copies in zip(keys, cluster.nodes[0].explain(keys))
                   if copies[0]["node"].decode() == cluster.nodes[3].id]
    reader = Client(cluster.nodes[0])
    reader.command("MGET", *keys)
    cluster.nodes[3].kill()
    assert coordinated and len(reader.expect(*coordinated)) < len(keys) // 2
    for client in flushed:
        client.expect_flush()
    for client in closed:
        assert client.closed_within(90)


if __name__ == "__main__":
    SHARDS = {0: {"shards": 2}, 1: {"shards": 3}}
    sys.exit(run_tests_on(Cluster(4, settings={"write-quorum": 3}, node_settings=SHARDS), globals()))
