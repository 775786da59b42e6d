"""What the operator's commands say while a region lacks data. tests/scenarios/lost_data covers the protocol."""

import subprocess
import sys
import tempfile

from harness import run_tests, wait_until
from support.regions import RegionCluster

KEYS = [f"k:{number}" for number in range(50)]


def gramme(node, *words, socket=None):
    done = subprocess.run([node.binary, *words, socket or f"{node.host}:{node.port}"], capture_output=True, text=True,
                          timeout=300, check=False)
    return done.returncode, done.stdout + done.stderr


def wait_healthy(node):
    code, said = gramme(node, "cluster", "wait-healthy", "--timeout", "120")
    assert code == 0 and "lost data" not in said, said


def two_regions(**options):
    return RegionCluster({"east": 1, "west": 1}, 1, settings={"partitions": 16, "shards": 2}, **options)


def test_wait_healthy_waits_for_the_backlog_of_a_returning_region():
    with two_regions(round_trip_ms=300) as cluster:
        east, west = cluster.nodes
        wait_healthy(east)
        west.kill()
        for key in KEYS:
            east.ask("SET", key, "v", idempotent=True)
        west.start()
        wait_healthy(west)
        east.kill()
        assert west.ask("EXISTS", *KEYS) == len(KEYS)


def test_a_wiped_region_is_not_healthy_and_gives_no_complete_backup():
    with two_regions(round_trip_ms=0) as cluster, tempfile.TemporaryDirectory() as backups:
        east, west = cluster.nodes
        east.ask("SET", "k", "v", idempotent=True)
        wait_healthy(east)
        cluster.separate()
        west.kill()
        west.replace_disk()
        operator = west.environment["GRAMME_UNIX_SOCKET"] = f"{cluster.folder}/operator.sock"
        west.start()
        wait_until(lambda: "only other regions have" in west.log_text(), "west says what it waits for")
        assert gramme(west, "cluster", "wait-healthy", "--local", "--timeout", "0", socket=operator)[0] == 1
        code, said = gramme(west, "backup", "--to", f"{backups}/early", socket=operator)
        assert code == 1 and "catching up" in said, said
        cluster.heal()
        wait_healthy(west)
        code, said = gramme(west, "backup", "--to", f"{backups}/late")
        assert code == 0, said
        east.kill()
        assert west.ask("GET", "k") == b"v"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
