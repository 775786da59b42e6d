"""Configurations, addresses and folders as people save, type and paste them, given to the real program."""

import os
import subprocess
import sys

from harness import Cluster, run_tests


def saved_as(node, change, encoding):
    """Saves the node's configuration again, as an editor would; it finds its data where it was."""
    with open(node.config, encoding="utf-8") as file:
        text = file.read()
    with open(node.config, "wb") as file:
        file.write(change(text).encode(encoding))


def capitals(text):
    """Names, choices and digits in capitals; the folder as it is."""
    return "\n".join(line if line.startswith("data") else line.upper() for line in text.splitlines())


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


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
