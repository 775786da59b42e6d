"""Whoever asks any member is told what troubles each, and what to do about it."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import time

from harness import DETECTING, ROOT, WAIT_SECONDS, Cluster, ReplyError, encode, replies, run_tests, wait_until

KEYS = 200


def gramme(node, *words):
    """The exit code, and all that was printed."""
    done = subprocess.run([node.binary, "cluster", *words, f"{node.host}:{node.port}"], capture_output=True, text=True,
                          timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def address(node):
    return f"{node.host}:{node.port}"


def is_told(asked, node, sentence):
    """By `status`, which is no alarm, by `check`, and by `wait-healthy`."""
    about = re.compile(re.escape(address(node)) + " " + sentence)
    return about.search(gramme(asked, "status")[1]) and all(
        code == 1 and about.search(said) for code, said in (gramme(asked, "check"),
                                                            gramme(asked, "wait-healthy", "--timeout", "0")))


def is_healthy(asked):
    return gramme(asked, "wait-healthy", "--timeout", "0")[0] == 0 and gramme(asked, "check")[0] == 0


def failing_disk(cluster, node):
    library = os.path.join(cluster.folder, "failing_disk.so")
    source = os.path.join(ROOT, "tests", "cluster", "support", "failing_disk.c")
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    control = os.path.join(cluster.folder, f"disk-{node.index}")
    node.environment = {"LD_PRELOAD": library, "FAILING_DISK": control}

    def does(how):
        with open(control, "w", encoding="ascii") as file:
            file.write(how)
    return does


def write(node, name="k"):
    assert set(replies(node, [encode("SET", f"{name}:{number}", f"{name} {number}") for number in range(KEYS)])) == {"OK"}


def test_a_disk_that_is_slow_full_or_broken():
    with Cluster(3, start=False) as cluster:
        asked, slow, broken = cluster.nodes
        does = {node: failing_disk(cluster, node) for node in (slow, broken)}
        cluster.start()
        wait_until(lambda: is_healthy(asked), "all is well")
        does[slow]("crawl")
        wait_until(lambda: write(asked) or is_told(asked, slow, "has a slow disk"), "it is slow")
        does[slow]("work")
        wait_until(lambda: write(asked) or is_healthy(asked), "it is well again")
        does[slow]("enospc")
        does[broken]("eio")
        with asked.connect() as connection:
            with contextlib.suppress(ReplyError):  # it is the last write that they are asked for
                connection.command("GRAMME.PUT", "k", "v", "W", "3")
        said = [f"{address(slow)} has a full disk", f"{address(broken)} has a storage failure"]
        wait_until(lambda: all(sentence in gramme(asked, "check")[1] for sentence in said), "both are told")
        code, waited = gramme(asked, "wait-healthy", "--timeout", "0")
        assert code == 1 and any(sentence in waited for sentence in said), waited


def test_a_clock_and_a_memory():
    with Cluster(4, start=False, clock_offsets_ms=(7200000,)) as cluster:
        off, short, other, asked = cluster.nodes
        cluster.write_config(short, {"memory-limit": "64mb", "storage": "memory"})
        began = time.monotonic()
        cluster.start()
        sentences = {off: "has a clock that is over a minute off", short: "has no memory left"}

        with asked.connect() as connection:
            for number in range(400):
                with contextlib.suppress(ReplyError):  # "BUSY", once there is none
                    connection.command("SET", f"large:{number}", "v" * 256 * 1024)

        def all_are_told():
            texts = [gramme(node, "status")[1] + gramme(node, "check")[1] for node in (asked, other)]
            return all(text.count(f"{address(node)} {sentence}") == 2 for text in texts
                       for node, sentence in sentences.items())
        wait_until(all_are_told, "every node reports each problem")
        said = gramme(asked, "check")[1]
        assert not any(f"{address(asked)} {sentence}" in said for sentence in sentences.values()), said
        code, said = gramme(asked, "wait-healthy", "--timeout", "0")
        assert code == 1 and any(sentence in said for sentence in sentences.values()), said
        status = json.loads(gramme(asked, "status", "--json")[1])
        troubles = {member["client"]: member["troubles"] for member in status["members"]}
        assert troubles == {address(off): ["clock-off"], address(short): ["memory-short"],
                            address(other): [], address(asked): []}, troubles
        assert off.info("health")["gramme_health_clock_off"] == "1"
        assert 1 <= off.log_text().count("event=clock-off") <= 1 + (time.monotonic() - began) / 60


def test_of_two_clocks_that_differ_both_are_named():
    with Cluster(2, clock_offsets_ms=(7200000,)) as cluster:
        wait_until(lambda: all(f"{address(node)} has a clock that is over a minute off" in
                               gramme(cluster.nodes[0], "check")[1] for node in cluster.nodes), "both are named")


def fill_with_clients(node, count):
    """Each is served: one that closed just before may still be counted, and the newcomer be turned away."""
    connections = []

    def is_full():
        connection = node.connect()
        try:
            connection.command("PING")
            connections.append(connection)
        except (OSError, ReplyError):
            connection.close()
        return len(connections) == count
    wait_until(is_full, f"{count} clients are served")
    return connections


def test_a_node_that_is_full_of_clients():
    with Cluster(3, node_settings={0: {"max-clients": 20}}) as cluster:
        full, asked = cluster.nodes[:2]
        connections = fill_with_clients(full, 20)
        wait_until(lambda: is_told(asked, full, "(cannot be queried: the node )?has reached max-clients"), "others know")
        code, said = gramme(full, "status")
        assert code == 1 and f"{address(full)} has reached max-clients" in said, said
        for connection in connections:
            connection.close()
        wait_until(lambda: is_healthy(asked), "it has room again")


def test_a_change_that_waits_names_who_is_away():
    with Cluster(4) as cluster:
        asked, leaver = cluster.nodes[0], cluster.nodes[3]
        away = min(cluster.nodes[1:3], key=lambda node: node.id, default=None)
        others = [node for node in cluster.nodes if node is not away]
        away.kill()
        wait_until(lambda: f"event=member-dead peer={away.host}:{away.peer_port}" in asked.log_text(), "it is dead")
        assert gramme(asked, "leave", address(leaver))[0] == 0
        plan = gramme(asked, "plan")[1]
        assert f"{address(away)} {away.id[:8]} is unreachable, and the change would wait for it" in plan, plan
        assert gramme(asked, "commit", re.search(r"commit (\w+)", plan)[1])[0] == 0
        for node in others:
            wait_until(lambda node=node: f"the change is waiting for {address(away)} {away.id[:8]}, which is unreachable" in
                       gramme(node, "status")[1], "it is named")
        away.start()
        wait_until(lambda: gramme(asked, "status")[1].startswith("membership version 9, phase rest;"), "it goes on")


def values_through(node, name):
    with node.connect() as connection:
        return [connection.command("GET", f"{name}:{number}") for number in range(KEYS)]


def all_of(name):
    return [f"{name} {number}".encode() for number in range(KEYS)]


def lose_folder(node):
    """Its disk is not mounted: what it finds in the place is an empty folder, or none."""
    node.kill()
    os.rename(node.folder, node.folder + ".disk")
    if node.index % 2 == 1:
        os.mkdir(node.folder)


def find_folder(node):
    os.rmdir(node.folder)  # still empty
    os.rename(node.folder + ".disk", node.folder)


def test_nodes_whose_disks_are_not_mounted_stop_and_lose_nothing():
    """Two of three at once, while nobody is there who could tell them, and what only they have is at stake."""
    with Cluster(3, timeouts=DETECTING) as cluster:
        first, *others = cluster.nodes
        first.pause()
        others[0].wait_reachable(2)
        write(others[0], "late")
        for node in others:
            lose_folder(node)
        for _ in range(2):
            for node in others:
                node.start()
                assert node.process.wait(WAIT_SECONDS) == 1
        first.resume()
        for node in others:
            assert node.log_text().count("level=error event=data-folder-empty") == 2, node.log_text()[-2000:]
            assert "if the disk is not mounted" in node.log_text()
            find_folder(node)
            node.start()
        cluster.wait_ready()
        for node in cluster.nodes:
            assert values_through(node, "late") == all_of("late")
        wait_until(lambda: is_healthy(first), "as if nothing had been")


def test_a_node_whose_data_is_lost_is_refilled_at_a_word():
    with Cluster(3) as cluster:
        asked, lost = cluster.nodes[:2]
        write(asked)
        lost.kill()
        shutil.rmtree(lost.folder)
        cluster.write_config(lost, {"empty-folder": "stop"})
        lost.start()
        assert lost.process.wait(WAIT_SECONDS) == 1 and f"create the empty file {lost.folder}/new-node" in lost.log_text()
        cluster.write_config(lost, {"empty-folder": "refill"})
        lost.start()
        cluster.wait_ready()
        cluster.write_config(lost, {"empty-folder": "stop"})
        write(asked, "since")
        assert lost.stop() == 0
        lost.start()
        cluster.wait_ready()
        wait_until(lambda: is_healthy(asked), "it is filled")
        for name in ("k", "since"):
            assert values_through(lost, name) == all_of(name)


def test_a_folder_that_is_suddenly_empty():
    """As of a disk that was not mounted. Two of three, so that what only they have is at stake."""
    with Cluster(3, timeouts=DETECTING) as cluster:
        first, *others = cluster.nodes
        first.pause()
        others[0].wait_reachable(2)
        write(others[0], "late")
        for node in others:
            node.kill()
            os.rename(node.folder, node.folder + ".disk")
            cluster.write_config(node, {"empty-folder": "refill"})
        first.resume()
        for node in others:
            node.start()
        cluster.wait_ready()
        for node in others:
            wait_until(lambda node=node: "level=warning event=data-folder-was-empty" in node.log_text(), "it warns")
            wait_until(lambda node=node: f"note: {address(node)} started with an empty data folder" in
                       gramme(first, "status")[1], "others know")
        wait_until(lambda: "may have lost acknowledged writes" in gramme(first, "check")[1], "the loss is reported")
        assert gramme(first, "acknowledge-loss")[0] == 0
        wait_until(lambda: gramme(first, "wait-healthy", "--timeout", "0")[0] == 0, "they are filled")
        code, said = gramme(first, "check")
        assert code == 0 and said.count("note: ") == 2, said
        write(first, "since")
        for node in others:
            assert node.stop() == 0
            shutil.rmtree(node.folder)
            os.rename(node.folder + ".disk", node.folder)
            cluster.write_config(node, {"accept-older-data": "yes-i-know"})
            node.start()
        cluster.wait_ready()
        for name in ("late", "since"):
            assert values_through(first, name) == all_of(name)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
