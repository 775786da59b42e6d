#!/usr/bin/python3
"""Caches and session stores of well-known frameworks clear what is theirs by its pattern, by way of the one address that
they know, with a node down and when it has just come back: nothing is left, and nothing else is gone."""

import functools
import os
import subprocess
import sys

import django
import redis
from cachelib import RedisCache
from django.conf import settings

from servers import harness, start_gramme
from test_clients import INSTALLED, install_npm_clients

COUNT = 40


def django_cache(port):
    """Each port is a cache of its own in the settings, as Django wants them all at once."""
    from django.core.cache import caches
    return caches[str(port)]


class Django:
    prefix = ":1:page:"  # version 1

    @staticmethod
    def fill(port):
        cache = django_cache(port)
        for number in range(COUNT):
            cache.set(f"page:{number}", "x", None)

    @staticmethod
    def clear(port):
        cache = django_cache(port)
        assert len(cache.keys("page:*")) == COUNT
        assert cache.delete_pattern("page:*") == COUNT


class Cachelib:
    """What Flask-Caching and Flask-Session are built on."""
    prefix = "cachelib:"

    @classmethod
    def cache(cls, port):
        return RedisCache(port=port, key_prefix=cls.prefix)

    @classmethod
    def fill(cls, port):
        cache = cls.cache(port)
        for number in range(COUNT):
            assert cache.set(str(number), "x")

    @classmethod
    def clear(cls, port):
        assert cls.cache(port).clear()


@functools.cache
def npm_program():
    """It runs beside the installed packages, because `import` ignores NODE_PATH."""
    return subprocess.Popen(["node", os.path.join(INSTALLED, "applications.js")], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, text=True, preexec_fn=harness.die_with_parent)


class Npm:
    def __init__(self, library, prefix):
        self.library = library
        self.prefix = prefix

    def run(self, action, port):
        print(self.library, action, port, COUNT, file=npm_program().stdin, flush=True)
        assert npm_program().stdout.readline() == "done\n"

    def fill(self, port):
        self.run("fill", port)

    def clear(self, port):
        self.run("clear", port)


APPLICATIONS = [Django, Cachelib, Npm("keyv", "keyv::"), Npm("connect-redis", "connect-redis:")]


def left(node, prefix):
    """Read one by one, so that it does not depend on what is tested."""
    with redis.Redis(port=node.port, socket_timeout=60) as client:
        return sum(client.exists(f"{prefix}{number}") for number in range(COUNT))


def clear_all(node, nodes, bystanders):
    for application in APPLICATIONS:
        application.clear(node.port)
    for application in APPLICATIONS:
        found = [left(each, application.prefix) for each in nodes]
        assert not any(found), f"{application.prefix}: {found} of {COUNT} are left, without an error"
    assert left(nodes[-1], "other:") == bystanders


def fill_all(node):
    for application in APPLICATIONS:
        application.fill(node.port)
        assert left(node, application.prefix) == COUNT, application.prefix


def test_clearing_by_pattern():
    cluster, _ = start_gramme()
    with cluster:
        first, second, third = cluster.nodes
        settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.dummy.DummyCache"},
                                   **{str(node.port): {"BACKEND": "django_redis.cache.RedisCache",
                                                       "LOCATION": f"redis://127.0.0.1:{node.port}/0"}
                                      for node in cluster.nodes}})
        django.setup()
        with redis.Redis(port=first.port) as client:
            for number in range(COUNT):
                client.set(f"other:{number}", "x")
        fill_all(first)
        clear_all(first, cluster.nodes, COUNT)
        print("     through one address of three: nothing left")
        fill_all(first)
        cluster.kill(third)
        clear_all(first, [first, second], COUNT)
        print("     with a node down: nothing left")
        fill_all(first)
        third.start()
        cluster.wait_ready()
        clear_all(third, cluster.nodes, COUNT)
        print("     through a node that has just come back: nothing left")


if __name__ == "__main__":
    install_npm_clients()
    with open(os.path.join(harness.ROOT, "tests", "clients", "applications.js"), encoding="utf-8") as source, \
            open(os.path.join(INSTALLED, "applications.js"), "w", encoding="utf-8") as copy:
        copy.write(source.read())
    sys.exit(harness.run_tests(globals()))
