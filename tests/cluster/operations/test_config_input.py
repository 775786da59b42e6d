"""Configurations, addresses and folders as people save, type and paste them, given to the real program."""

import os
import subprocess
import sys
import tempfile

from harness import BINARY, Cluster, ReplyError, run_tests


def saved_as(node, change, encoding):
    """Saves the node's configuration again, as an editor would; it finds its data where it was."""
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    with open(node.config, "wb") as file:
        file.write(change(text).encode(encoding))


def capitals(text):
    """Names, choices and digits in capitals; the folder and the zone as they are."""
    return "\n".join(line if line.startswith("data") else line.upper().replace("ZONE", "zone")
                     for line in text.splitlines())


def quotes(text):
    return "\n".join(f"data '{line[5:]}'" if line.startswith("data ") else line for line in text.splitlines()) + "\n"


def equals(text):
    return "\r\n".join(line.replace(" ", " = ", 1).replace("MB", " MB") for line in text.splitlines())


def test_a_node_reads_its_configuration_however_it_was_saved():
    forms = {"with a mark": (str, "utf-8-sig"), "in UTF-16": (str, "utf-16"), "capitals": (capitals, "utf-8"),
             "old Mac line ends": (lambda text: text.replace("\n", "\r"), "utf-8"), "quotes": (quotes, "utf-8"),
             "= and CR LF": (equals, "utf-8")}
    with Cluster(1, settings={"object-buffer": "65MB", "durability": "sync"}) as cluster:
        node = cluster.nodes[0]
        for name, (change, encoding) in forms.items():
            with node.connect() as connection:
                assert connection.command("SET", name, "kept") == "OK"
            assert node.stop() == 0
            cluster.write_config(node, {})
            saved_as(node, change, encoding)
            node.start()
            cluster.wait_ready()
            with node.connect() as connection:
                assert connection.command("GET", name) == b"kept", name
                assert connection.command("CONFIG", "GET", "data")[1].decode() == node.folder
                assert connection.command("CONFIG", "GET", "object-buffer")[1] == b"%d" % (65 << 20)


def gramme(node, *words):
    done = subprocess.run([node.binary, *words], capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode == 0, (words, done)
    return done.stdout


def test_backups_take_folders_as_shells_complete_them():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            assert connection.command("SET", "key", "value") == "OK"
        address = f"{node.host}:{node.port}"
        for typed, where in ((f"redis://{address}/0", "one/"), (f" {address}", "two words//"), (address, "/three")):
            gramme(node, "backup", typed, f"{cluster.folder}/{where}")
        for name in ("one", "two words", "three"):
            assert os.path.exists(os.path.join(cluster.folder, name, "gramme.backup")), name


def test_a_starred_prefix_is_refused_but_can_be_removed():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        for words, error in ((("SET", "lock:*", "consistency", "linearizable"), "a prefix is not a pattern"),
                             (("DEL", "lock:*"), "there is no keyspace with that prefix")):
            with node.connect() as connection:
                try:
                    reply = connection.command("GRAMME.KEYSPACE", *words)
                except ReplyError as refusal:
                    reply = refusal
            assert error in str(reply), reply
        done = subprocess.run([node.binary, "restore", cluster.folder, "--into", f"{node.host}:{node.port}",
                               "--prefix", "lock:*"], capture_output=True, text=True, check=False, timeout=60)
        assert done.returncode == 2 and "a prefix is not a pattern" in done.stderr, done


def test_a_relative_data_folder_counts_from_the_file():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        assert node.ask("SET", "key", "kept") == "OK"
        assert node.stop() == 0
        beside = os.path.dirname(node.config)
        node.rewrite_config((f"data {node.folder}", f"data {os.path.relpath(node.folder, beside)}"))
        node.start()
        cluster.wait_ready()
        assert node.ask("GET", "key") == b"kept"
        assert node.stop() == 0
        os.mkdir(os.path.join(beside, "etc"))
        moved = os.path.join(beside, "etc", "gramme.conf")
        os.rename(node.config, moved)
        done = subprocess.run([node.binary, "server", "--config", moved], cwd=beside, capture_output=True, text=True,
                              check=False, timeout=60)
        assert done.returncode == 3 and f'set data to "{os.path.realpath(node.folder)}"' in done.stderr, done
        assert os.listdir(os.path.dirname(moved)) == ["gramme.conf"]


def test_init_writes_paths_that_are_read_back():
    with tempfile.TemporaryDirectory(prefix="gramme-test-") as here:
        for words in (["init", "--folder", "a ${B}", "--data", "c\\d #1", "--zone", "#it's"],
                      ["check-config", "a ${B}/gramme.conf"]):
            done = subprocess.run([BINARY, *words], cwd=here, capture_output=True, text=True, check=False, timeout=60)
            assert done.returncode == 0, done
        assert f" {os.path.realpath(here)}/c\\d #1\n" in done.stdout and " #it's " in done.stdout, done.stdout
        assert "/a ${B}/" in done.stdout, done.stdout


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
