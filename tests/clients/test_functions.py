#!/usr/bin/python3
"""Functions beside redis-server: the same replies, and libraries that move in both directions."""

import os
import sys

import differential
from generated_functions import all_forms
from moving import Importer, Redis, address, ask, gramme, pairs, start_gramme
from servers import harness


def library(name, function, result=1):
    return f"#!lua name={name}\nredis.register_function('{function}', function() return {result} end)" + " " * 100


def codes(listed):
    return sorted(pairs(item)[b"library_code"] for item in listed)


def are_equal(node, redis):
    return codes(ask(node, "FUNCTION", "LIST", "WITHCODE")) == codes(redis("FUNCTION", "LIST", "WITHCODE"))


def test_generated_commands_get_the_replies_of_redis():
    with Redis() as redis, start_gramme() as cluster:
        for seed in range(12):
            generator = differential.Generator(seed)
            generator.forms, generator.kinds = {"functions": all_forms(generator)}, ["functions"]
            commands = generator.batch()
            ours, theirs = (differential.ask(server.port, [["HELLO", str(2 + seed % 2)], *commands])[1:]
                            for server in (cluster.nodes[0], redis))
            found = list(differential.differences(commands, ours, theirs))
            assert not found, "\n".join(map(str, [seed, *found[:8]]))


def test_dumps_and_files_carry_libraries_both_ways():
    with Redis() as redis, start_gramme() as cluster:
        node, path = cluster.nodes[0], os.path.join(cluster.folder, "out.rdb")
        for name in "ab":
            redis("FUNCTION", "LOAD", library(name, name))
        ask(node, "FUNCTION", "RESTORE", redis("FUNCTION", "DUMP"))
        redis("FUNCTION", "RESTORE", ask(node, "FUNCTION", "DUMP"), "FLUSH")
        assert are_equal(node, redis) and redis("FCALL", "b", 0) == ask(node, "FCALL", "a", 0) == 1
        for source in (redis.save(), redis.url):
            ask(node, "FUNCTION", "FLUSH")
            assert "2 differences" in gramme("import", source, address(node), "--verify", code=1)
            gramme("import", source, address(node))
            assert are_equal(node, redis)
        gramme("export", path, address(node))
        with Redis(file=path) as back:
            assert are_equal(node, back)
        assert "leaving out the functions" in gramme("export", path, address(node), "--replace", "--rdb-version", 9)


def test_an_import_keeps_a_library_whose_replacement_is_refused():
    with Redis() as redis, start_gramme() as cluster:
        node = cluster.nodes[0]
        for name in "ab":
            ask(node, "FUNCTION", "LOAD", library(name, name))
        redis("FUNCTION", "LOAD", library("a", "b", 2))
        assert "kept the previous version" in gramme("import", redis.url, address(node), "--yes", code=1)
        assert ask(node, "FCALL", "a", 0) == ask(node, "FCALL", "b", 0) == 1


def test_an_import_follows_changes_of_libraries():
    for mode in ("--quick", "--scan"):
        with Redis("--notify-keyspace-events", "EA") as redis, start_gramme() as cluster:
            node = cluster.nodes[0]
            ask(node, "FUNCTION", "LOAD", library("own", "own"))
            for name in "ab":
                redis("FUNCTION", "LOAD", library(name, name))
            with Importer(redis.url, address(node), "--follow", mode) as importer:
                importer.wait_for("now following")
                redis("FUNCTION", "DELETE", "a")
                redis("FUNCTION", "LOAD", "REPLACE", library("b", "a", 2))
                importer.cut_over()
            assert ask(node, "FUNCTION", "DELETE", "own") == "OK"
            assert are_equal(node, redis) and ask(node, "FCALL", "a", 0) == 2


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
