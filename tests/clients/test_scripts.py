#!/usr/bin/python3
"""Scripts as libraries send them: each is answered as redis-server answers it, locks have one holder, Django counts
exactly while a node dies and comes back, and PHP's sessions lose nothing."""

import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

import django
import redis
from django.conf import settings

import redis_versions
import runaway_scripts
from same_replies import read_reply
from servers import RedisCluster, harness, start_gramme

# Text, keys, arguments. Between them the key "k" is as it was left.
SCRIPTS = [
    ("return 1", 0, []),
    ("return {1, 2.9, -2.9, 'three', true, false, nil, 8}", 0, []),
    ("return {ok = 'fine'}", 0, []),
    ("return {err = 'MINE it is'}", 0, []),
    ("return redis.error_reply('mine')", 0, []),
    ("return redis.status_reply('mine')", 0, []),
    ("return KEYS[1] .. ARGV[1] .. #ARGV", 1, ["k", "a", "b"]),
    ("return redis.call('set', KEYS[1], ARGV[1])", 1, ["k", "v"]),
    ("return redis.call('get', KEYS[1])", 1, ["k"]),
    ("return {redis.call('append', KEYS[1], 'w'), redis.call('strlen', KEYS[1]), redis.call('get', KEYS[1])}", 1, ["k"]),
    ("return redis.call('incr', KEYS[1])", 1, ["k"]),
    ("return redis.pcall('incr', KEYS[1]).err", 1, ["k"]),
    ("local ok, why = pcall(redis.call, 'incr', KEYS[1]) return {tostring(ok), type(why)}", 1, ["k"]),
    ("redis.call('del', KEYS[1]) return redis.call('exists', KEYS[1])", 1, ["k"]),
    ("for i = 1, 10 do redis.call('incrby', KEYS[1], i) end return redis.call('get', KEYS[1])", 1, ["k"]),
    ("return redis.call('pexpire', KEYS[1], 1000000)", 1, ["k"]),
    ("return redis.call('pttl', KEYS[1]) > 800000", 1, ["k"]),
    ("return redis.call('type', KEYS[1])", 1, ["k"]),
    ("return redis.call('type', KEYS[1]).ok", 1, ["k"]),
    ("redis.call('del', KEYS[1]) redis.call('hset', KEYS[1], 'f', 1, 'g', 2) return redis.call('hlen', KEYS[1])", 1,
     ["k"]),
    ("return {redis.call('hincrby', KEYS[1], 'f', 5), redis.call('hget', KEYS[1], 'f')}", 1, ["k"]),
    ("return redis.call('hget', KEYS[1], 'none')", 1, ["k"]),
    ("return redis.call('get', KEYS[1])", 1, ["k"]),
    ("redis.call('hdel', KEYS[1], 'f') redis.call('get', KEYS[1]) return 'never'", 1, ["k"]),
    ("return redis.call('hkeys', KEYS[1])", 1, ["k"]),
    ("redis.call('del', KEYS[1]) for i = 1, 5 do redis.call('rpush', KEYS[1], i) end "
     "redis.call('ltrim', KEYS[1], 0, 2) return redis.call('lrange', KEYS[1], 0, -1)", 1, ["k"]),
    ("redis.call('del', KEYS[1]) redis.call('zadd', KEYS[1], 1.5, 'a', 2, 'b') "
     "return redis.call('zrange', KEYS[1], 0, -1, 'withscores')", 1, ["k"]),
    ("redis.call('zremrangebyscore', KEYS[1], 0, 1.7) return redis.call('zcard', KEYS[1])", 1, ["k"]),
    ("return redis.call('set', KEYS[1], 'x', 'nx')", 1, ["k"]),
    ("return redis.call('set', KEYS[1], 'x', 'px', 1000, 'xx', 'get')", 1, ["k"]),
    ("return redis.call('nothing', KEYS[1])", 1, ["k"]),
    ("return redis.call('get')", 1, ["k"]),
    ("return redis.call('blpop', KEYS[1], 1)", 1, ["k"]),
    ("return redis.call('multi')", 1, ["k"]),
    ("return redis.call('xread', 'streams', KEYS[1], '$')", 1, ["none"]),
    ("return redis.call('xread', 'block', 0, 'streams', KEYS[1], '$')", 1, ["none"]),
    ("redis.call('select', 3) redis.call('set', KEYS[1], 'there') return redis.call('get', KEYS[1])", 1, ["k"]),
    ("redis.call('del', KEYS[1]) redis.call('select', 3) return {redis.call('get', KEYS[1]), redis.call('del', KEYS[1])}",
     1, ["k"]),
    ("return redis.call('exists', KEYS[1])", 1, ["k"]),
    ("return redis.call('select', 99)", 0, []),
    ("redis.call('sadd', KEYS[1], 'b', 'aa', 'c', 'a', '10', '9') return redis.call('sort', KEYS[1], 'by', 'nosort')", 1,
     ["k"]),
    ("return redis.call('sort', KEYS[1], 'by', 'nosort', 'desc', 'limit', 1, 3)", 1, ["k"]),
    ("local t = {} for i = 1, 7997 do t[i] = i end redis.call('del', KEYS[1]) "
     "return redis.call('rpush', KEYS[1], unpack(t))", 1, ["k"]),
    ("return redis.acl_check_cmd('set', 'k', 1)", 0, []),
    ("return redis.acl_check_cmd('no-such-command', 'k')", 0, []),
    ("return redis.call()", 0, []),
    ("return redis.sha1hex('')", 0, []),
    ("return cjson.encode({1, 'a', true, {b = 2.5}})", 0, []),
    ("return cjson.decode('{\"a\": [1, 2, {\"b\": null}]}').a[2]", 0, []),
    ("return cjson.decode('{')", 0, []),
    ("return cmsgpack.unpack(cmsgpack.pack({1, 2, 'x'}))", 0, []),
    ("return {bit.band(7, 12), bit.bor(1, 8), bit.tohex(255)}", 0, []),
    ("return struct.pack('>I2', 258)", 0, []),
    ("return {string.format('%05.1f', 3.14159), ('abc'):rep(2), ('a,b'):find(',', 1, true), ('x1'):match('%d')}", 0, []),
    ("local t = {} for word in ('one two three'):gmatch('%a+') do t[#t + 1] = word end return t", 0, []),
    ("local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t", 0, []),
    ("return {tostring(1e15), tostring(0.1), tostring(10 / 2), tonumber('0x10'), math.floor(2.7)}", 0, []),
    ("return unpack({1, 2, 3})", 0, []),
    ("return nothing", 0, []),
    ("nothing = 1", 0, []),
    ("return tostring(debug) .. 'x'", 0, []),
    ("return {type(io), type(require)}", 0, []),
    ("this is not Lua", 0, []),
    ("error('mine')", 0, []),
    ("error({err = 'MINE it is'})", 0, []),
    ("return {1, {2, {3, {}}}}", 0, []),
    ("redis.setresp(3) return redis.call('hgetall', KEYS[1])", 1, ["h"]),
    ("return {double = 3.5}", 0, []),
    ("return {map = {a = 1}}", 0, []),
    ("return redis.call('ping')", 0, []),
    ("return redis.call('echo', 12.5)", 0, []),
    ("return #redis.call('time')", 0, []),
    ("return {redis.LOG_DEBUG, redis.LOG_WARNING, tostring(redis.replicate_commands())}", 0, []),
    ("#!lua flags=no-writes\nreturn redis.call('set', KEYS[1], 1)", 1, ["k"]),
    ("#!python\nreturn 1", 0, []),
    ("return 1", -1, []),
    ("return 1", 2, ["k"]),
    ("return 1", "x", []),
]
SCRIPTS = [script for script in SCRIPTS
           if not any(f"'{name.lower()}'" in script[0] for name in redis_versions.DIFFERENT_IN_SCRIPTS)]


def answers(port, protocol):
    with harness.Resp(port) as connection:
        connection.command("DEL", "k")
        connection.command("DEL", "h")
        connection.command("HSET", "h", "f", "1")
        connection.send(harness.encode("HELLO", protocol))
        read_reply(connection.file)
        told = []
        for text, keys, arguments in SCRIPTS:
            connection.send(harness.encode("EVAL", text, keys, *arguments))
            told.append(read_reply(connection.file))
        return told


def test_scripts_are_answered_as_redis_does():
    cluster, _ = start_gramme()
    with cluster, RedisCluster(nodes=1) as origin:
        differing = []
        for protocol in (2, 3):
            wanted = answers(origin.nodes[0].port, protocol)
            for node in cluster.nodes:
                found = answers(node.port, protocol)
                differing += [(script[0], want, got) for script, want, got in zip(SCRIPTS, wanted, found)
                              if repr(want) != repr(got)]
        assert not differing, "\n".join(f"{text!r}\n    Redis:  {want!r}\n    Gramme: {got!r}"
                                        for text, want, got in differing[:40])


def test_texts_are_known_by_name():
    cluster, _ = start_gramme()
    with cluster:
        clients = [redis.Redis(port=cluster.nodes[0].port, decode_responses=True) for _ in range(8)]
        name = clients[0].script_load("return ARGV[1]")
        for client in clients:  # whichever of the node's threads serves it
            assert client.script_exists(name) == [True]
            assert client.evalsha(name.upper(), 0, "told") == "told"
        clients[1].script_flush()
        for client in clients:
            assert client.script_exists(name) == [False]
            try:
                client.evalsha(name, 0)
                raise AssertionError("a text that was flushed")
            except redis.exceptions.NoScriptError:
                pass
        doubled = redis.Redis(port=cluster.nodes[1].port).register_script("return ARGV[1] * 2")
        assert doubled(args=[4], client=redis.Redis(port=cluster.nodes[2].port)) == 8


def test_what_is_published_is_heard_once():
    """At each node, whichever runs the script; and only if what it wrote is written."""
    cluster, _ = start_gramme()
    with cluster:
        clients = [redis.Redis(port=node.port, socket_timeout=60) for node in cluster.nodes]
        listeners = [client.pubsub() for client in clients]
        for listener in listeners:
            listener.subscribe("news")
            assert listener.get_message(timeout=60)["type"] == "subscribe"
        for number in range(12):
            clients[number % 3].eval("redis.call('set', KEYS[1], 1) redis.call('publish', 'news', ARGV[1])", 1,
                                     f"key{number}", number)
        for number in range(12):  # an EXEC that finds its key changed says nothing of what was said before
            with clients[number % 3].pipeline() as batch:
                batch.watch(f"key{number}")
                clients[0].set(f"key{number}", 2)
                batch.multi()
                batch.incr(f"key{number}").incr(f"key{number}")
                try:
                    batch.execute()
                    raise AssertionError("the key was changed")
                except redis.exceptions.WatchError:
                    pass
        for listener in listeners:
            heard = [int(listener.get_message(timeout=60)["data"]) for _ in range(12)]
            assert sorted(heard) == list(range(12)), heard
            assert listener.get_message(timeout=0.1) is None


def test_a_flush_takes_all_that_scripts_wrote():
    with harness.Cluster(nodes=1) as cluster, cluster.nodes[0].connect() as connection:
        text = "for i = 1, 50 do redis.call('set', KEYS[1], i) end"
        for _ in range(100):
            connection.send(harness.encode("EVAL", text, 1, "k") + harness.encode("FLUSHALL") + harness.encode("GET", "k"))
            assert [connection.read_reply() for _ in range(3)][2] is None


def test_what_is_being_moved_is_not_given_away():
    """Items go round between two lists while scripts take some: each is in one place."""
    cluster, _ = start_gramme()
    with cluster:
        clients = [redis.Redis(port=node.port, socket_timeout=90) for node in cluster.nodes]
        clients[0].rpush("from", *range(200))
        taken = []

        def move(client):
            while client.lmove("from", "to", "LEFT", "RIGHT") is not None:
                pass

        def take(client):
            while (item := client.eval("return redis.call('lpop', KEYS[1])", 1, "from")) is not None:
                taken.append(item)

        threads = [threading.Thread(target=work, args=(client,)) for work in (move, take) for client in clients]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        found = taken + clients[0].lrange("to", 0, -1) + clients[0].lrange("from", 0, -1)
        assert sorted(map(int, found)) == list(range(200)), (len(taken), len(found))


def test_a_lock_has_one_holder():
    cluster, _ = start_gramme()
    with cluster:
        inside, most, taken = [0], [0], []

        def work(node):
            client = redis.Redis(port=node.port)
            for _ in range(15):
                with client.lock("lock", timeout=600, sleep=0.005):
                    inside[0] += 1
                    most[0] = max(most[0], inside[0])
                    time.sleep(0.001)
                    inside[0] -= 1
                    taken.append(1)

        threads = [threading.Thread(target=work, args=(cluster.nodes[i % 3],)) for i in range(6)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert most[0] == 1 and len(taken) == 90, (most, len(taken))


def use_django(cluster):
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache",
                                           "LOCATION": f"redis://127.0.0.1:{cluster.nodes[0].port}/1"}})
    django.setup()
    from django.core.cache import cache
    return cache


def test_scripts_that_run_away():
    problems = runaway_scripts.run(len(runaway_scripts.BODIES), 1000)
    assert not problems, problems


def test_django_counts_exactly():
    """While another node dies and comes back."""
    cluster, _ = start_gramme()
    with cluster:
        cache = use_django(cluster)
        cache.set("hits", 0, None)
        problems = []

        def count():
            for _ in range(100):
                try:
                    cache.incr("hits")
                except Exception as error:  # pylint: disable=broad-exception-caught
                    problems.append(error)

        threads = [threading.Thread(target=count) for _ in range(8)]
        for thread in threads:
            thread.start()
        cluster.nodes[2].kill()
        cluster.nodes[2].start()
        for thread in threads:
            thread.join()
        # What was in doubt may have counted or not.
        assert 800 - len(problems) <= cache.get("hits") <= 800, (cache.get("hits"), problems[:3])
        assert len(problems) < 40, problems[:3]


PAGE = """<?php
for ($i = 0; $i < 100; $i++) {
    session_id('abc');
    session_start();
    $_SESSION['n'] = ($_SESSION['n'] ?? 0) + 1;
    session_write_close();
}
"""


def test_php_sessions_that_lock_lose_nothing():
    cluster, _ = start_gramme()
    folder = tempfile.mkdtemp()
    with cluster:
        page = os.path.join(folder, "page.php")
        with open(page, "w", encoding="utf-8") as file:
            file.write(PAGE)
        running = []
        for node in cluster.nodes:
            words = ["php", "-d", "session.save_handler=redis", "-d", f"session.save_path=tcp://127.0.0.1:{node.port}",
                     "-d", "session.use_cookies=0", "-d", "redis.session.locking_enabled=1",
                     "-d", "redis.session.lock_retries=-1", "-d", "redis.session.lock_wait_time=2000", page]
            running.append(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        told = [process.communicate(timeout=100)[0] for process in running]
        with redis.Redis(port=cluster.nodes[0].port) as client:
            assert b"n|i:300;" in client.get("PHPREDIS_SESSION:abc"), (client.get("PHPREDIS_SESSION:abc"), told)
    shutil.rmtree(folder)


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
