"""Keyspace notifications on real nodes."""

import contextlib
import sys
import time

from harness import PATIENT, Cluster, ReplyError, encode, replies, run_tests_on, wait_until
from support.regions import RegionCluster
from support.subscriber import Subscriber, set_events

SECOND_PORT = 8
SETTINGS = {"shards": 2, "partitions": 64, "deadline-ms": 10000, "moved-port-offset": SECOND_PORT,
            "notify-keyspace-events": "Kl"}


def with_prefix(test):
    """Gives the test a key prefix of its own."""
    return lambda cluster: test(cluster, f"{test.__name__}:")


def run(node, *commands):
    answers = replies(node, [encode(*words) for words in commands], 60)
    assert not any(isinstance(answer, ReplyError) for answer in answers), answers
    return answers


def setting_of(node):
    return run(node, ["CONFIG", "GET", "notify-keyspace-events"])[0][1].decode()


def names(prefix, count):
    return sorted(f"{prefix}{number}" for number in range(count))


def expire_more(node, prefix, *subscribers):
    """Any repeated event comes before those of keys that expire later."""
    keys = names(prefix + "last", 64)
    run(node, *[["SET", key, "v", "PX", 300] for key in keys])
    for subscriber in subscribers:
        subscriber.await_keys("expired", keys)
    return keys


def test_the_setting_belongs_to_the_cluster(cluster):
    first, _, last = cluster.nodes[:3]
    assert setting_of(last) == "lK"
    for words, text in ((["Eq"], "Invalid event class"), (["Ex", "slowlog-max-len", 5], "separate command")):
        assert text in str(replies(first, [encode("CONFIG", "SET", "notify-keyspace-events", *words)])[0])
    last.kill()
    set_events(first, "Exg")
    for node in cluster.nodes:
        if node is not last:
            node.kill()
    cluster.start()
    wait_until(lambda: all(setting_of(node) == "gxE" for node in cluster.nodes), "the setting has survived")
    cluster.wait_in_sync()


@with_prefix
def test_every_subscriber_gets_each_event_once(cluster, prefix):
    """A cluster client subscribes at the second port of every node, and gets each event from one of them."""
    set_events(cluster.nodes[1], "EA")
    keys = names(prefix, 200)
    with contextlib.ExitStack() as stack:
        plain = [stack.enter_context(Subscriber(node.port)) for node in cluster.nodes]
        shares = [stack.enter_context(Subscriber(node.port + SECOND_PORT)) for node in cluster.nodes]
        run(cluster.nodes[0], *[["SET", key, "v", "PX", 1 + at] for at, key in enumerate(keys[:100])])
        run(cluster.nodes[3], *[words for key in keys[100:]
                                for words in (["HSET", key, "f", 1], ["PEXPIRE", key, 200])])
        plain[0].await_keys("expired", keys)
        keys = sorted(keys + expire_more(cluster.nodes[2], prefix, *plain))
        for subscriber in plain:
            assert subscriber.keys("expired") == subscriber.keys("expire") == keys
        wait_until(lambda: sorted(sum((share.events() for share in shares), [])) == sorted(plain[0].events()),
                   "the second ports share the events")
        assert all(share.messages for share in shares)


@with_prefix
def test_commands_that_take_several_steps(cluster, prefix):
    node = cluster.nodes[0]
    a, b, c, big, other = names(prefix, 5)
    set_events(node, "EA")
    with Subscriber(cluster.nodes[2].port) as subscriber, cluster.nodes[1].connect() as blocked:
        def check(command, *events):
            replies(node, [encode(*command)], 60)
            wait_until(lambda: len(subscriber.messages) >= len(events), f"{command[0]} raises {events}")
            assert sorted(subscriber.events()) == sorted(events), (command[:3], subscriber.events())
            subscriber.messages.clear()

        blocked.send(encode("BLMOVE", a, b, "RIGHT", "LEFT", 0))
        check(["RPUSH", a, "x"], ("rpush", a), ("lpush", b), ("rpop", a), ("del", a))
        check(["BLPOP", a, b, 0], ("lpop", b), ("del", b))
        check(["MSET", a, 1, b, 2], ("set", a), ("set", b))
        check(["EVAL", "redis.call('incr', KEYS[1]) redis.call('del', ARGV[1])", 1, a, b], ("incrby", a), ("del", b))
        check(["GEOADD", c, 1, 1, "x"], ("zadd", c))
        check(["GEORADIUS", c, 1, 1, 5, "km", "STORE", b], ("georadiusstore", b))
        check(["SORT", c, "BY", "weight:*", "GET", "name:*", "STORE", b], ("sortstore", b))
        check(["UNLINK", b, c], ("del", b), ("del", c))
        check(["SADD", big, *names("a" * 200, 6000)], ("sadd", big))
        check(["COPY", big, c], ("copy_to", c))
        check(["RENAME", c, other], ("rename_from", c), ("rename_to", other))
        check(["SDIFFSTORE", a, big, other], ("del", a))
        check(["SDIFFSTORE", a, big, other])
        check(["SUNIONSTORE", a, big, other], ("sunionstore", a))
        assert int(node.info()["gramme_collection_transfers"]) >= 4
        check(["DEL", a, b, big, other], ("del", a), ("del", big), ("del", other))


@with_prefix
def test_fields_expire(cluster, prefix):
    """The large hash keeps its expiry times in a tree. The small one ends with its last field."""
    node = cluster.nodes[0]
    small, large = names(prefix, 2)
    fields = names("field", 2000)
    set_events(node, "")
    run(node, ["HSET", small, "a", 1, "b", 2], ["HSET", large, "a", 1, "b", 2, "c", 3, *sum(zip(fields, fields), ())],
        ["HEXPIRE", large, 1000, "FIELDS", len(fields), *fields])
    set_events(node, "EA")
    with Subscriber(cluster.nodes[1].port) as subscriber:
        run(node, *[["HPEXPIRE", key, ms, "FIELDS", 1, field] for key in (small, large)
                    for field, ms in (("c", 800000), ("a", 200))])
        subscriber.await_keys("hexpired", [small, large])
        run(node, ["HPERSIST", large, "FIELDS", 1, "c"], ["HGETDEL", large, "FIELDS", 1, "c"],
            *[["HPEXPIRE", key, 200, "FIELDS", 1, "b"] for key in (large, small)])
        subscriber.await_keys("del", [small])
        expire_more(node, prefix, subscriber)
        for key, expected in ((small, "hexpire hexpired hexpire hexpired del"),
                              (large, "hexpire hexpire hexpired hpersist hdel hexpire hexpired")):
            assert [event for event, name in subscriber.events() if name == key] == expected.split(), key


@with_prefix
def test_deleting_by_policy_raises_xdel_only_for_a_removal(cluster, prefix):
    key, = names(prefix, 1)
    set_events(cluster.nodes[0], "EA")
    with Subscriber(cluster.nodes[1].port) as subscriber:
        run(cluster.nodes[0], ["XADD", key, 1, "f", "v"], ["XADD", key, 2, "f", "v"], ["XGROUP", "CREATE", key, "g", 0],
            ["XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">"], ["XDELEX", key, "ACKED", "IDS", 1, 1],
            ["XDELEX", key, "IDS", 1, 1], ["XACKDEL", key, "g", "IDS", 1, 1], ["XACKDEL", key, "g", "IDS", 1, 2],
            ["DEL", key])
        subscriber.await_keys("del", [key])
        assert [event for event, name in subscriber.events() if name == key][4:] == ["xdel", "xdel", "del"]


@with_prefix
def test_msetex_and_trimming_by_policy_raise_their_events(cluster, prefix):
    first, second = names(prefix, 2)
    set_events(cluster.nodes[0], "EA")
    with Subscriber(cluster.nodes[1].port) as subscriber:
        run(cluster.nodes[0], ["MSETEX", 2, first, 1, second, 2, "EX", 100], ["MSETEX", 2, first, 1, second, 2, "NX"],
            ["DEL", first], ["XADD", first, 1, "f", "v"], ["XGROUP", "CREATE", first, "g", 0],
            ["XTRIM", first, "MAXLEN", 0, "ACKED"], ["XTRIM", first, "MAXLEN", 0, "DELREF"], ["EXPIRE", first, 100],
            ["PERSIST", first], ["PERSIST", second])
        subscriber.await_keys("persist", [first, second])
        for key, expected in ((first, "set expire del xadd xgroup-create xtrim expire persist"),
                              (second, "set expire persist")):
            assert [event for event, name in subscriber.events() if name == key] == expected.split(), key


@with_prefix
def test_a_field_that_is_replaced_just_after_its_expiry(cluster, prefix):
    """Most of the writes come before the announcer's next tick. A field that is replaced in time raises nothing."""
    node = cluster.nodes[0]
    keys = names(prefix, 8)
    set_events(node, "")
    set_events(node, "EA")
    with Subscriber(cluster.nodes[1].port) as subscriber:
        for number, key in enumerate(keys):
            run(node, ["HSETEX", key, "EX", 1000, "FIELDS", 1, "stays", 1], ["HSET", key, "stays", 2])
            for write in ["HSET", key, "f", 2], ["DEL", key] if number % 2 else ["HINCRBY", key, "f", 1]:
                run(node, ["HSETEX", key, "PX", 10, "FIELDS", 1, "f", 1])
                time.sleep(0.015)
                run(node, write)
        expire_more(node, prefix, subscriber)
        assert subscriber.keys("hexpired") == sorted(keys * 2), subscriber.keys("hexpired")


class SpringSessions:
    """The commands of Spring Session's RedisIndexedSessionRepository."""

    def __init__(self, node, namespace):
        self.node, self.namespace = node, namespace
        self.index = namespace + "index:PRINCIPAL_NAME_INDEX_NAME:ada"
        letters = setting_of(node)
        set_events(node, letters + "".join(letter for letter in "Egx" if letter not in letters))

    def hash(self, session):
        return f"{self.namespace}sessions:{session}"

    def shadow(self, session):
        return f"{self.namespace}sessions:expires:{session}"

    def save(self, session, seconds, is_new=False):
        minute = self.namespace + "expirations:0"
        created = [["SADD", self.index, session], ["PUBLISH", f"{self.namespace}event:0:created:{session}", "delta"]]
        shadow = [["APPEND", self.shadow(session), ""], ["EXPIRE", self.shadow(session), seconds]]
        run(self.node, ["HMSET", self.hash(session), "maxInactiveInterval", seconds], *(created if is_new else []),
            *(shadow if seconds else [["DEL", self.shadow(session)]]), ["EXPIRE", self.hash(session), seconds + 300],
            ["SADD", minute, f"expires:{session}"], ["EXPIRE", minute, seconds + 300])

    def change_id(self, old, new):
        run(self.node, ["RENAME", self.hash(old), self.hash(new)], ["RENAME", self.shadow(old), self.shadow(new)],
            ["SREM", self.index, old], ["SADD", self.index, new])

    def delete(self, session):
        run(self.node, ["SREM", self.index, session], ["DEL", self.shadow(session)])
        self.save(session, 0)


@with_prefix
def test_spring_session(cluster, prefix):
    node = cluster.nodes[1]
    set_events(node, "")
    sessions = SpringSessions(node, prefix)
    with Subscriber(node.port, "__keyevent@0__:del", "__keyevent@0__:expired",
                    prefix + "event:0:created:*") as listener:
        for session in ("active", "leaves", "anonymous"):
            sessions.save(session, 600, is_new=True)
        sessions.save("active", 1800)
        sessions.delete("leaves")
        sessions.change_id("anonymous", "idle")
        sessions.save("idle", 1)
        listener.await_keys("expired", [sessions.shadow("idle")])
        expire_more(node, "spring", listener)
        assert [event for event in listener.events() if event[1].startswith(prefix)] == [
            ("del", sessions.shadow("leaves")), ("expired", sessions.shadow("idle"))]
        assert sum(":created:" in channel for channel, _ in listener.messages) == 3
        assert run(node, ["HGETALL", sessions.hash("idle")], ["SREM", sessions.index, "idle"],
                   ["SMEMBERS", sessions.index]) == [[b"maxInactiveInterval", b"1"], 1, [b"active"]]


@with_prefix
def test_each_evicted_key_is_announced_once(cluster, prefix):
    """The first keys are older than the policy, so a delete evicts them. Replicas drop the others by themselves."""
    node = cluster.nodes[0]
    keys = names(prefix, 400)
    set_events(node, "Ee")
    run(node, ["FLUSHALL"], *[["SET", key, "v" * 500] for key in keys[:100]],
        ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"], *[["SET", key, "v" * 500] for key in keys[100:]])
    with Subscriber(cluster.nodes[3].port) as subscriber:
        def matches():
            found = run(node, *[["EXISTS", key] for key in keys])
            missing = [key for key, exists in zip(keys, found) if not exists]
            return len(missing) > 300 and subscriber.keys("evicted") == missing

        try:
            run(node, ["CONFIG", "SET", "maxmemory", "20kb"])
            wait_until(matches, "the evicted keys are the missing ones")
        finally:
            run(node, ["CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "noeviction"])


@with_prefix
def test_regions(_, prefix):
    settings = {"shards": 2, "partitions": 16, "deadline-ms": 10000, "keyspace home:": "home-region east"}
    sizes = {"east": 2, "west": 3}
    with RegionCluster(sizes, replicas=2, settings=settings, timeouts=PATIENT) as cluster, \
            contextlib.ExitStack() as stack:
        east = cluster.regions["east"][0]
        set_events(east, "EAm")
        subscribers = [stack.enter_context(Subscriber(node.port)) for node in cluster.nodes]
        keys = names("home:", 20) + names(prefix, 60)
        run(east, *[["SET", key, "v", "PX", 1 + 5 * at] for at, key in enumerate(keys[0::2])],
            *[words for key in keys[1::2] for words in (["SADD", key, "v"], ["PEXPIRE", key, 200])])
        for subscriber in subscribers:
            subscriber.await_keys("expired", keys)
        keys = sorted(keys + expire_more(cluster.regions["west"][0], prefix, *subscribers))
        for subscriber in subscribers:
            assert subscriber.keys("expired") == subscriber.keys("expire") == keys

        # A miss sends nothing to the other region but its event.
        missing = names("m" * 10000, 100)
        before = cluster.bytes_between_regions()
        run(east, *[["GET", key] for key in missing])
        for subscriber in subscribers:
            subscriber.await_keys("keymiss", missing)
        assert 1 <= (cluster.bytes_between_regions() - before) / sum(map(len, missing)) < 2


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(4, settings=SETTINGS, room=SECOND_PORT), globals()))
