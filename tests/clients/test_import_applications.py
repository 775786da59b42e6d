#!/usr/bin/python3
"""Several applications move into one cluster, and out again with `gramme export URL`."""

import signal
import sys

from moving import (
    FAR_FUTURE_MS,
    SHORT_DEADLINE,
    Importer,
    Interceptor,
    Load,
    Redis,
    address,
    ask,
    assert_same,
    contents,
    fill_large,
    fill_samples,
    gramme,
    redis_cluster,
    start_gramme,
)
from servers import harness

FOLLOWING = "now following"


def keys_of(server, database):
    return {key: value for (_, key), value in contents(server, [database]).items()}


def stop(load):
    load.advance(200)
    load.stopping.set()
    load.join()


def test_an_import_refuses_only_keys_of_the_same_name():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        ask(node, "MSET", "first", 1, "shared", 1, "expired", 1)
        redis("MSET", "blog[1]:a", 2, "blog1:a", 2, "shared", 2)
        redis("SET", "expired", 2, "PX", 200)
        for source in redis.save(), redis.url:
            harness.wait_until(lambda: not redis("EXISTS", "expired"), "the key has expired")
            said = gramme("import", source, address(node), code=1)
            assert '"shared" in database 0 exists on both sides' in said and "(1)" in said, said
            assert ask(node, "DBSIZE") == 3
            assert "1 key imported" in gramme("import", source, address(node), "--prefix", "blog[1]:")
            assert "no differences" in gramme("import", source, address(node), "--prefix", "blog[1]:", "--verify")
            gramme("import", source, address(node), "--database", 0, "--into-database", 5)
            assert_same(keys_of(node, 5), keys_of(redis, 0))
            ask(node, "DEL", "blog[1]:a")
            with node.connect() as client:
                client.command("SELECT", 5)
                client.command("FLUSHDB")
        ask(node, "DEL", "shared")
        gramme("import", redis.file, address(node))
        assert ask(node, "MGET", "first", "expired", "shared") == [b"1", b"1", b"2"]
        ask(node, "SET", "blog1:extra", 1)
        gramme("import", redis.url, address(node), "--prefix", "blog1:", "--replace")
        assert ask(node, "MGET", "first", "blog1:extra", "blog1:a") == [b"1", None, b"2"]
        for words in ("--prefix", ""), ("--prefix", "blog*"), ("--into-database", 1), ("--database", 16):
            gramme("import", redis.url, address(node), *words, code=2)


def test_a_live_import_leaves_the_keys_of_other_applications_alone():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        ask(node, "MSET", "first", 1, "later", 1)
        redis("SET", "second", 2)
        with Importer(redis.url, address(node), "--follow") as importer:
            importer.wait_for(FOLLOWING)
            redis("FLUSHALL")
            importer.wait_for(FOLLOWING, times=2)
            assert ask(node, "MGET", "first", "second") == [b"1", None]
            redis("SET", "later", 2)
            assert importer.process.wait(60) == 1 and 'The first is "later"' in importer.output()
        assert ask(node, "GET", "later") == b"1"


def test_a_live_import_takes_over_no_key_of_a_client():
    for key in "reused", "changed":
        with Redis() as redis, start_gramme() as cluster:
            node = cluster.nodes[0]
            ask(node, "SET", "equal", 1)
            redis("MSET", "reused", 1, "changed", 1)
            with Importer(redis.url, address(node), "--follow") as importer:
                importer.wait_for(FOLLOWING)
                redis("MSET", "equal", 1, "seen", 1)
                importer.wait_until(lambda node=node: ask(node, "EXISTS", "seen"), "the writes arrive")
                redis("DEL", "equal", "reused")
                importer.wait_until(lambda node=node: not ask(node, "EXISTS", "reused"), "the deletion arrives")
                ask(node, "SET", key, 2)
                importer.process.send_signal(signal.SIGUSR1)
                assert importer.process.wait(60) == 1 and f'The first is "{key}"' in importer.output()
            assert ask(node, "MGET", "equal", key) == [b"1", b"2"]


def test_an_import_of_a_file_keeps_a_key_that_a_client_creates_meanwhile():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        redis("SET", "k", "file")
        proxy = Interceptor(node, b"RPUSH")  # of the marker, which follows the search for collisions
        with Importer(redis.save(), address(proxy)) as importer:
            importer.wait_until(lambda: proxy.held, "the import begins")
            ask(node, "SET", "k", "client")
            proxy.hang_up()
            assert importer.process.wait(60) == 1 and 'The first is "k"' in importer.output()
        assert ask(node, "GET", "k") == b"client"


def test_other_keys_of_the_source_do_not_delay_a_cut_over():
    with Redis() as redis, start_gramme() as cluster, Load(redis, 5, 200):
        node = cluster.nodes[0]
        redis("SADD", "todo", "shop:member")
        with Importer(redis.url, address(node), "--follow", "--prefix", "shop:") as importer:
            importer.wait_for(FOLLOWING)
            redis("MSET", "shop:a", 1, "other", 1)
            importer.process.send_signal(signal.SIGUSR1)
            importer.wait_until(lambda: "cut-over complete" in importer.output() or not (
                redis("SMOVE", "todo", "done", "shop:member") or redis("SMOVE", "done", "todo", "shop:member")),
                "the cut-over ends", 20)
        assert ask(node, "KEYS", "*") == [b"shop:a"]


def test_the_users_of_the_source_are_copied_on_request():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        redis("ACL", "SETUSER", "blog", "on", ">secret", "~blog:*", "+@read")
        redis("ACL", "SETUSER", "shop", "on", ">new", "~*", "+@all")
        ask(node, "ACL", "SETUSER", "shop", "on", ">old", "~shop:*", "+get")
        assert "1 user that Gramme lacks; --users" in gramme("import", redis.url, address(node))
        assert b"blog" not in ask(node, "ACL", "USERS")
        said = gramme("import", redis.url, address(node), "--users")
        assert 'created the user "blog"' in said and 'already has the user "shop"' in said, said
        with node.connect() as client:
            client.command("AUTH", "shop", "old")
            client.command("AUTH", "blog", "secret")
            assert client.command("GET", "blog:a") is None
            client.send(harness.encode("GET", "shop:a"))
            assert str(client.read_reply(errors_raise=False)).startswith("NOPERM")


def test_an_export_keeps_a_server_equal_across_restarts():
    with Redis() as old, Redis() as back, start_gramme() as cluster:
        node = cluster.nodes[0]
        words = back.url, address(node), "--follow"
        fill_samples(old)
        fill_large(old)
        old("SELECT", 3)
        old("FLUSHDB")
        gramme("import", old.url, address(node))
        back("SET", "stale", 1)
        assert "already has keys" in gramme("export", *words, code=1) and back("DBSIZE") == 1

        def wait_equal(exporter):
            wanted = contents(node)
            exporter.wait_until(lambda: contents(back) == wanted, "both sides are equal")

        with Importer(*words, "--replace", command="export") as exporter:
            exporter.wait_for(FOLLOWING)
            for change in (("DEL", "string:2"), ("RPUSH", "large:list", "x"), ("PERSIST", "stream"),
                           ("PEXPIREAT", "set:all", FAR_FUTURE_MS), ("XACK", "stream", "billing", "6-7"),
                           ("RENAME", "zset:few", "renamed"), ("MOVE", "hash:few", 3), ("PEXPIRE", "list:all", 1)):
                ask(node, *change)
            wait_equal(exporter)
            back.restart()
            exporter.wait_for(FOLLOWING, times=2)
            assert_same(contents(back), contents(node))
        ask(node, "DEL", "large:set")
        assert "1 difference" in gramme("export", back.url, address(node), "--verify", code=1)
        with Importer(*words, command="export") as exporter:
            exporter.wait_for(FOLLOWING)
            assert_same(contents(back), contents(node))
            ask(node, "FLUSHDB")
            wait_equal(exporter)
            assert "point the clients at the target" in exporter.cut_over()
        assert back("DBSIZE") == 0


def test_an_export_passes_no_loss_of_data_on():
    with Redis() as back, start_gramme(storage="memory") as cluster:
        node = cluster.nodes[0]
        words = back.url, address(node)
        ask(node, "SET", "k", 1)
        with Importer(*words, "--follow", "--replace", command="export") as exporter:
            exporter.wait_for(FOLLOWING)
            node.kill()
            node.start()
            assert exporter.process.wait(60) == 1 and "has restarted" in exporter.output()
        assert "has restarted" in gramme("export", *words, code=1) and back("GET", "k") == b"1"
        gramme("export", *words, "--replace")
        assert back("DBSIZE") == 0


def test_an_export_fails_if_the_target_evicts_keys():
    with Redis("--maxmemory", "3mb", "--maxmemory-policy", "allkeys-lru") as back, start_gramme() as cluster:
        for key in range(300):
            ask(cluster.nodes[0], "SET", key, "x" * 15000)
        assert "has evicted keys" in gramme("export", back.url, address(cluster.nodes[0]), code=1)


def test_an_export_into_a_redis_cluster_stays_in_its_scope():
    with redis_cluster() as (first, second), start_gramme() as cluster:
        node = cluster.nodes[0]
        first("SET", "b", "other")
        with node.connect() as client:
            client.command("SELECT", 2)
            client.command("MSET", "k{a}", 1, "k{b}", 2, "left", 3)
        gramme("export", first.url, address(node), "--prefix", "k", "--database", 2, "--into-database", 0, "--replace")
        assert sorted(first("KEYS", "*")) == [b"b", b"k{b}"] and second("KEYS", "*") == [b"k{a}"]


def test_two_applications_move_in_and_one_moves_back_while_a_node_is_killed():
    with Redis() as shop, Redis() as blog, Redis() as back, start_gramme(3, **SHORT_DEADLINE) as cluster:
        nodes = cluster.nodes
        back("SELECT", 1)
        back("SET", "other", 1)
        back("SELECT", 0)
        for redis in shop, blog:
            fill_samples(redis)
            redis("RPUSH", "large:list", *range(2000))
        with Load(shop, 20, 400) as load, Importer(shop.url, address(nodes[0]), "--follow", "--database", 0) as mover:
            mover.wait_for(FOLLOWING)
            stop(load)
            mover.cut_over()
        assert_same(keys_of(nodes[1], 0), keys_of(shop, 0))
        with Load(nodes[1], 20, 200) as shop_load:
            with Load(blog, 20, 400) as load, \
                    Importer(blog.url, address(nodes[0]), "--follow", "--database", 0, "--into-database", 1) as mover:
                mover.wait_for(FOLLOWING)
                stop(load)
                mover.cut_over()
            with Importer(back.url, address(nodes[0]), "--follow", "--database", 0, command="export") as mover:
                mover.wait_for(FOLLOWING)
                nodes[0].kill()
                mover.wait_for(FOLLOWING, times=2)
                mover.process.send_signal(signal.SIGUSR1)
                mover.wait_for("cutting over")
                stop(shop_load)
                mover.cut_over()
        assert_same(keys_of(back, 0), keys_of(nodes[2], 0))
        assert_same(keys_of(nodes[2], 1), keys_of(blog, 0))
        assert list(keys_of(back, 1)) == [b"other"]


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
