"""Runs earlier releases beside this build, and judges the differences between their replies."""

import collections
import contextlib
import os
import re
from typing import Any, Callable, NamedTuple

from harness import BINARY, PATIENT, Cluster

RELEASES = ("0.6.0",)
SETTINGS = {"storage": "memory", "partitions": 16, "shards": 1, "answers-for": "cluster", "moved-port-offset": 4,
            "redis-mode": "standalone"}
FIRST_SEED = int(os.environ.get("GRAMME_TEST_SEED", 1))
SHOWN_MAX = 20


class Difference(NamedTuple):
    request: str
    old: Any
    new: Any


class Change(NamedTuple):
    """A deliberate difference from some releases. Each pattern must occur in the text of its part of the difference."""

    releases: tuple
    reason: str
    request: str
    old: str = ""
    new: str = ""
    check: Callable = lambda old, new: True

    def explains(self, release, found):
        return (release in self.releases and re.search(self.request, found.request)
                and re.search(self.old, str(found.old)) and re.search(self.new, str(found.new))
                and self.check(found.old, found.new))


class Comparison(contextlib.ExitStack):
    """A cluster of each release, and one of this build. It fails at its end unless each difference is one of the
    changes, and each change has occurred. GRAMME_0_6_0 names the program of 0.6.0."""

    def __init__(self, changes, nodes=1):
        super().__init__()
        self.changes = changes
        self.requests = 0
        self.explained = collections.Counter()
        self.unexplained = []
        self.old = {release: self.start(os.environ["GRAMME_" + release.replace(".", "_")], nodes)
                    for release in RELEASES}
        self.new = self.start(BINARY, nodes)

    def start(self, program, nodes):
        cluster = self.enter_context(Cluster(nodes, start=False, settings={**SETTINGS, "replicas": nodes},
                                             timeouts=PATIENT, room=4, dynamodb=True))
        for node in cluster.nodes:
            node.binary = program
        cluster.start()
        cluster.wait_in_sync()
        return cluster

    def judge(self, release, found):
        change = next((change for change in self.changes if change.explains(release, found)), None)
        if change:
            self.explained[change.reason] += 1
        else:
            self.unexplained.append(f"{found.request:.1500}\n  {release}: {found.old!s:.900}\n"
                                    f"  now:   {found.new!s:.900}")

    def __exit__(self, kind, *rest):
        super().__exit__(kind, *rest)
        if self.requests:
            print(f"     {self.requests} requests, with GRAMME_TEST_SEED={FIRST_SEED}")
        for reason, count in self.explained.items():
            print(f"     {count:5} {reason}")
        if kind is None:
            assert not self.unexplained, "\n".join([f"{len(self.unexplained)} differences are not listed",
                                                    *self.unexplained[:SHOWN_MAX]])
            unused = [change.reason for change in self.changes if change.reason not in self.explained]
            assert not unused or FIRST_SEED != 1, f"these listed changes did not occur: {unused}"
