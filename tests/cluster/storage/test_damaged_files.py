"""Files of a store are damaged while its node is stopped. What can be read is served, what is lost is told, and the other
owners fill it; the node sees to that by itself."""

import os
import re
import shutil
import signal
import subprocess
import sys

from harness import WAIT_SECONDS, Cluster, encode, replies, run_tests, tables_of_keys, wait_until

SETTINGS = {"exchange-period-ms": 1000}
ALONE = {"replicas": 1, **SETTINGS}


def write(node, count, value=lambda number: f"value {number} " * 10):
    said = replies(node, [encode("SET", f"key{number}", value(number)) for number in range(count)])
    assert set(said) == {"OK"}, set(map(str, said))


def files(node, ending):
    folder = os.path.join(node.folder, "db")
    return sorted((os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(ending)), key=os.path.getsize)


def flip(path, at, bit=1):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ bit]))


def frames(journal):
    """Where they begin, behind a head of 32 bytes: a header of 32 with the length of what follows it at its byte 8."""
    with open(journal, "rb") as file:
        data = file.read()
    found, at = [], 32
    while at + 32 <= len(data) and any(data[at:at + 32]):
        found.append(at)
        at += 32 + int.from_bytes(data[at + 8:at + 12], "little")
    return found


def damage_a_table(node):
    """Its name. What a node has is in tables once it has stopped. An entry left in a log would restore its key."""
    wait_until(lambda: node.info("all")["gramme_log_bytes"] == "0", "the logs are empty")
    node.stop()
    table = tables_of_keys(node.folder)[-1]
    flip(table, os.path.getsize(table) // 3)
    return os.path.basename(table)


def lost(node):
    return [line for line in node.log_text().splitlines() if "event=data-lost" in line]


def is_whole(node):
    try:
        figures = node.info("all")  # while it loads, there are none
    except OSError:
        return False
    return (figures.get("gramme_trees_unread") == figures.get("gramme_health_uninformed_partitions") == "0" and
            node.is_ready())


def test_one_flipped_bit_is_mended_by_the_others():
    with Cluster(3, settings=SETTINGS) as cluster:
        node = cluster.nodes[2]
        write(cluster.nodes[0], 5000)
        table = damage_a_table(node)
        process = node.process
        node.start()
        wait_until(lambda: lost(node), "the node has found it, and started again")
        assert table in lost(node)[0], lost(node)
        assert node.process.pid != process.pid and node.is_running(), "the same process takes it up again"
        wait_until(lambda: is_whole(node), "it has what the others have")
        with node.connect_to_stay() as connection:
            cluster.kill(*cluster.nodes[:2])
            for number in range(0, 5000):
                connection.send(encode("GRAMME.GET", f"key{number}", "R", "1"))
            wrong = [number for number in range(0, 5000)
                     if connection.read_reply()[1:] != [f"value {number} ".encode() * 10]]
        assert not wrong, (len(wrong), wrong[:5])


def test_a_single_node_says_what_it_has_lost_and_keeps_the_rest():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        write(node, 5000)
        write(node, 5000, lambda number: f"later {number} " * 10)
        table = damage_a_table(node)
        node.start()
        wait_until(lambda: lost(node), "the node has found it, and started again")
        about = int(re.search(table + r" cannot be read at \d+: about (\d+) records are lost", lost(node)[0])[1])
        wait_until(node.is_ready, "it is ready")
        found = replies(node, [encode("GET", f"key{number}") for number in range(5000)])
        missing = [number for number, value in enumerate(found) if value is None]
        assert 0 < len(missing) < 200 and about < 200, (len(missing), about)
        assert all(value in (None, f"later {number} ".encode() * 10) for number, value in enumerate(found))
        write(node, 100)
        print(f"     {len(missing)} of 5,000 keys are lost; it said about {about}")


def read_all(node, count):
    """Returns the values, or None while the node restarts or answers with errors."""
    try:
        found = replies(node, [encode("GET", f"key{number}") for number in range(count)])
    except (OSError, AssertionError):  # replies() asserts that every request is answered
        return None
    return None if any(isinstance(value, Exception) for value in found) else found


def test_a_node_restarts_after_a_client_read_a_damaged_block():
    """A read makes the node write to the lost keys, so its journal overlaps the damaged block at the next start."""
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        write(node, 1000)
        table = damage_a_table(node)
        node.start()
        wait_until(lambda: read_all(node, 1000) is not None and lost(node), "the node has repaired its table")
        wait_until(lambda: read_all(node, 1000), "the node serves")
        assert 0 < read_all(node, 1000).count(None) < 100
        assert table not in map(os.path.basename, files(node, ".sst")), "no compaction can meet the damage again"
        assert node.log_text().count("event=starting-again") == 1


def test_a_node_starts_with_a_table_that_cannot_be_opened():
    with Cluster(3, settings=SETTINGS) as cluster:
        node = cluster.nodes[2]
        write(cluster.nodes[0], 2000)
        wait_until(lambda: is_whole(node), "it has what the others have")
        node.stop()
        for table in files(node, ".sst"):  # those of the metadata too
            flip(table, os.path.getsize(table) - 1)
        for spare in files(node, ".spare"):
            os.remove(spare)
        node.start()
        wait_until(lambda: lost(node), "the node reports the loss")
        assert "cannot be opened" in lost(node)[0], lost(node)
        wait_until(lambda: is_whole(node), "the others have refilled it")
        for other in cluster.nodes[:2]:
            other.kill()
        found = replies(node, [encode("GRAMME.GET", f"key{number}", "R", "1") for number in range(2000)])
        assert [reply[1:] for reply in found] == [[f"value {number} ".encode() * 10] for number in range(2000)]


def test_damage_that_only_the_journal_replay_meets():
    """Nothing notes the damage before the start, which writes the journal of a killed node to tables."""
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        write(node, 1000)
        node.stop()
        node.start()
        cluster.wait_ready()
        write(node, 1000, lambda number: f"later {number}")
        node.kill()
        flip(files(node, ".sst")[-1], 100)
        node.start()
        wait_until(lambda: lost(node) and read_all(node, 1000), "the node has repaired its table, and serves")
        assert read_all(node, 1000) == [b"later %d" % number for number in range(1000)]


def test_a_wrong_length_in_the_journal_takes_one_record():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            for number in range(100):
                assert connection.command("SET", f"key{number}", "v" * 200) == "OK"
        node.kill()
        journal = files(node, ".journal")[-1]
        written = frames(journal)
        flip(journal, written[len(written) * 2 // 3] + 9, 0xc0)  # one flipped bit would be corrected
        node.start()
        wait_until(node.is_ready, "it is ready")
        left = replies(node, [encode("GET", f"key{number}") for number in range(100)])
        assert left.count(None) <= 2, f"{left.count(None)} of 100 fsynced records are gone"
        assert os.path.basename(journal) in lost(node)[0], lost(node)


def test_a_damaged_block_stops_only_its_partitions():
    with Cluster(3, settings={"partitions": 64, **SETTINGS}) as cluster:
        node, other, absent = cluster.nodes
        write(node, 3000)
        wait_until(lambda: all(map(is_whole, cluster.nodes)), "all are in sync")
        absent.kill()
        damage_a_table(node)
        node.start()
        wait_until(lambda: lost(node), "the node has repaired its table")

        def served():
            return replies(other, [encode("GET", f"absent{number}") for number in range(1000)]).count(None)

        wait_until(lambda: served() > 900, "the intact partitions are served")
        assert served() < 1000, "a missing key of a damaged partition may be a lost one"


def test_the_scrub_repairs_an_index_and_the_manifest_without_a_restart():
    with Cluster(1, settings={"scrub-period-s": 1, **ALONE}) as cluster:
        node = cluster.nodes[0]
        write(node, 1000)
        node.stop()
        node.start()
        cluster.wait_ready()
        table = files(node, ".sst")[-1]
        flip(table, os.path.getsize(table) - 1300)
        flip(next(path for path in files(node, "") if "MANIFEST" in path), 20)
        wait_until(lambda: node.log_text().count("event=data-repaired") == 2, "the scrub has repaired both")
        node.kill()
        for spare in files(node, ".spare"):
            os.remove(spare)
        node.start()
        wait_until(lambda: read_all(node, 1000), "the node serves")
        assert None not in read_all(node, 1000) and "event=starting-again" not in node.log_text()


def test_a_stop_while_it_starts_again_is_a_stop():
    with Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        write(node, 5000)
        damage_a_table(node)
        node.start()
        wait_until(lambda: "event=starting-again" in node.log_text(), "it has found the damage")
        node.signal(signal.SIGTERM)
        node.process.wait(WAIT_SECONDS)


NO_REPLACE = """
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
int renameat2(int from, const char *a, int to, const char *b, unsigned flags) {
    if (flags != 0) { errno = EINVAL; return -1; }
    return renameat(from, a, to, b);
}
"""


def test_a_backup_on_a_file_system_that_can_only_replace():
    with Cluster(1, settings=ALONE, start=False) as cluster:
        node = cluster.nodes[0]
        library = os.path.join(cluster.folder, "no_replace.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", library], input=NO_REPLACE, text=True, check=True)
        node.environment = {"LD_PRELOAD": library}
        cluster.start()
        backup = os.path.join(cluster.folder, "backup")
        with node.connect() as connection:
            connection.command("SET", "a", "b")
            assert connection.command("GRAMME.BACKUP", backup).startswith(b"gramme-backup 5")
            assert os.path.exists(backup + "/gramme.backup") and os.path.exists(backup + "/db/CURRENT")
            shutil.rmtree(backup)
            os.mkdir(backup)
            connection.send(encode("GRAMME.BACKUP", backup))
            assert "already exists" in str(connection.read_reply(errors_raise=False))


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
