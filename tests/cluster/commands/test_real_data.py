"""Real data: a sample of the packages in this machine's lists, by name and version. Loaded and read back through
every node, byte for byte; then again while all nodes are killed in the middle of it: what was acknowledged is there.
PACKAGES=1000000 takes all of them.
"""

import os
import re
import subprocess
import sys
import threading

from harness import Cluster, ReplyError, encode, pipelined, run_tests

PACKAGES_MAX = int(os.environ.get("PACKAGES", 16000))
_stanzas = {}


def stanzas():
    """Key to bytes. The installed packages, where there are no lists of available ones."""
    if not _stanzas:
        text = subprocess.run(["apt-cache", "dumpavail"], check=False, capture_output=True).stdout
        if text.count(b"\nPackage: ") < 1000:
            with open("/var/lib/dpkg/status", "rb") as file:
                text = file.read()
        found = text.split(b"\n\n")
        for stanza in found[::len(found) // PACKAGES_MAX + 1]:
            fields = dict(re.findall(rb"(?m)^(Package|Version): (.*)", stanza))
            if b"Package" in fields and b"Version" in fields:
                _stanzas[fields[b"Package"] + b":" + fields[b"Version"]] = stanza
        assert len(_stanzas) >= 100, "no package lists on this machine"
    return _stanzas


def load(cluster, keys, acknowledged, on_progress=None):
    """SETs the keys through all nodes at once. Adds those acknowledged; the errors that came instead."""
    data = stanzas()
    errors = []
    lock = threading.Lock()

    def load_share(node, share):
        def on_reply(number, reply):
            with lock:
                if reply == "OK":
                    acknowledged.add(share[number])
                else:
                    errors.append(reply)
                count = len(acknowledged)
            if on_progress:
                on_progress(count)

        pipelined(node, [encode("SET", key, data[key]) for key in share], on_reply)

    run_threads([threading.Thread(target=load_share, args=(node, keys[node.index::len(cluster.nodes)]), daemon=True)
                 for node in cluster.nodes])
    return errors


def run_threads(threads):
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def check_read_back(cluster, keys, must_be_there, nodes=None):
    """Reads the keys through each of the nodes. What is there is what was written; what must be there is."""
    data = stanzas()
    problems = []

    def read_all(node):
        def on_reply(number, reply):
            key = keys[number]
            if isinstance(reply, ReplyError):
                problems.append((node.index, key, str(reply)))
            elif reply is None:
                if key in must_be_there:
                    problems.append((node.index, key, "lost"))
            elif reply != data[key]:
                problems.append((node.index, key, "differs"))

        answered = pipelined(node, [encode("GET", key) for key in keys], on_reply)
        if answered != len(keys):
            problems.append((node.index, b"", f"{answered} of {len(keys)} answers"))

    run_threads([threading.Thread(target=read_all, args=(node,), daemon=True) for node in nodes or cluster.nodes])
    assert not problems, f"{len(problems)} problems, such as {problems[:5]}"


def test_redis_cli_loads_all_packages_and_the_nodes_give_them_back():
    data = stanzas()
    print(f"{len(data)} packages, {sum(map(len, data.values()))} bytes")
    with Cluster(3) as cluster:
        requests = b"".join(encode("SET", key, value) for key, value in data.items())
        loader = subprocess.run(["redis-cli", "-p", str(cluster.nodes[0].port), "--pipe", "--pipe-timeout", "120"],
                                input=requests, capture_output=True, timeout=120, check=False)
        assert b"errors: 0, replies: %d" % len(data) in loader.stdout, loader.stdout + loader.stderr
        for node in cluster.nodes:
            check_read_back(cluster, list(data)[node.index::3], set(data), [node])


def load_the_rest(cluster, keys, acknowledged):
    assert not load(cluster, [key for key in keys if key not in acknowledged], acknowledged)
    assert len(acknowledged) == len(keys), f"{len(acknowledged)} of {len(keys)} acknowledged"


def check_errors(errors):
    assert all(str(error).startswith(("NOREPLICAS", "INDOUBT", "NOQUORUM", "BUSY")) for error in errors), errors[:5]


def load_with_all_killed(nodes, share, kills):
    """Loads one in `share` of the packages; all nodes are killed together `kills` times on the way."""
    data = stanzas()
    keys = list(data)[::share]
    with Cluster(nodes, on_disk=True) as cluster:
        acknowledged = set()
        for kill in range(1, kills + 1):
            threshold = len(keys) * kill // (kills + 1)
            killed = threading.Event()

            def kill_all(count, threshold=threshold, killed=killed):
                if count >= threshold and not killed.is_set():
                    killed.set()
                    for node in cluster.nodes:
                        node.process.kill()

            errors = load(cluster, [key for key in keys if key not in acknowledged], acknowledged, kill_all)
            # Nodes don't die in the same instant: who lives a moment longer may say that its peers are out of reach.
            check_errors(errors)
            assert killed.is_set()
            for node in cluster.nodes:
                node.process.wait()
            cluster.start()
            print(f"killed all after {len(acknowledged)} of {len(keys)} acknowledged, {len(errors)} errors")
            check_read_back(cluster, keys, acknowledged)
        load_the_rest(cluster, keys, acknowledged)
        check_read_back(cluster, keys, acknowledged)


def test_what_three_nodes_acknowledged_outlives_the_death_of_all():
    load_with_all_killed(nodes=3, share=4, kills=2)


def test_what_five_nodes_acknowledged_outlives_the_death_of_all():
    load_with_all_killed(nodes=5, share=6, kills=1)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
