"""/metrics as Prometheus reads it, and what is shipped for it: alerts and a dashboard."""

import contextlib
import os
import re
import subprocess
import sys
import urllib.request

from harness import ROOT, Cluster, ReplyError, die_with_parent, free_ports, run_tests, wait_until
from monitoring.test_http_port import ask

EXAMPLES = os.path.join(ROOT, "examples", "monitoring")
# test_region_operations.py checks that a cluster with regions has these.
FAMILIES_OF_REGIONS = {"gramme_region_lag_seconds", "gramme_region_backlog_bytes", "gramme_region_received_bytes_total"}
FAMILIES_OF_TLS = {"gramme_certificate_left_seconds"}
KEYS = 50


def read(name):
    with open(os.path.join(EXAMPLES, name), encoding="utf-8") as file:
        return file.read()


def promtool(*arguments, text=None):
    done = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, (done.stdout + done.stderr).strip()


def samples(text):
    """Of each series its value."""
    return {name: float(value) for name, value in
            (line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#"))}


def test_the_format():
    with Cluster(3, settings={"shards": 2, "storage": "memory"}) as cluster:
        with cluster.nodes[0].connect() as connection:
            connection.command("SET", "k", "v")
        text = ask(cluster.nodes[0], "/metrics").body
        code, said = promtool("check", "metrics", text=text)
        assert (code, said) == (0, ""), said
        for kind in ("HELP", "TYPE"):
            families = re.findall(rf"^# {kind} (\S+)", text, re.MULTILINE)
            assert len(families) == len(set(families)) > 100
        assert f'gramme_member_state{{member="127.0.0.1:{cluster.nodes[1].port}",state="alive"}} 1\n' in text


def test_all_threads_are_added_up():
    with Cluster(1, settings={"shards": 3, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        before = samples(ask(node, "/metrics").body)
        connections = [node.connect() for _ in range(6)]
        for number in range(KEYS):
            connections[number % 6].command("SET", f"key{number}", "v")
        for connection in connections:
            try:
                connection.command("SET")
            except ReplyError:
                pass
        after = samples(ask(node, "/metrics").body)
        assert after["gramme_connected_clients"] >= 6
        assert after["gramme_coordinated_writes_total"] - before["gramme_coordinated_writes_total"] == KEYS
        assert after['gramme_command_duration_seconds_count{command="set"}'] == KEYS
        assert after['gramme_command_duration_seconds_bucket{command="set",le="+Inf"}'] == KEYS
        assert after['gramme_command_rejections_total{command="set"}'] == 6
        assert after['gramme_errors_total{error="ERR"}'] == 6
        assert int(node.info("cluster")["gramme_coordinated_writes"]) == KEYS
        wait_until(lambda: samples(ask(node, "/metrics").body)['gramme_keys{database="0"}'] == KEYS, "all are counted")


@contextlib.contextmanager
def redis_exporter(node):
    """Beside a node; gives what reads its samples."""
    port = free_ports(1)
    exporter = subprocess.Popen(["prometheus-redis-exporter", f"-redis.addr=redis://{node.host}:{node.port}",
                                 f"-web.listen-address=127.0.0.1:{port}", "-include-system-metrics"],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)

    def read_samples():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=90) as response:
            return samples(response.read().decode())

    def is_there():
        try:
            return read_samples()["redis_up"] == 1
        except OSError:
            return False
    try:
        wait_until(is_there, "the exporter has read the node")
        yield read_samples
    finally:
        exporter.kill()
        exporter.wait()


def use(connection):
    """Some of everything that is counted."""
    for number in range(KEYS):
        connection.command("SET", f"key{number}", "v")
        connection.command("GET", f"key{number}")
        connection.command("GET", f"none{number}")
    for wrong in (("SET",), ("LPUSH", "key1", "v")):
        try:
            connection.command(*wrong)
        except ReplyError:
            pass
    connection.command("SELECT", 3)
    for number in range(KEYS):
        connection.command("SET", f"key{number}", "v", "EX", 1000)


def all_are_counted(cluster):
    """A node counts the keys of which it is the first owner, once its hash trees know of them."""
    return all(sum(samples(ask(node, "/metrics").body).get(f'gramme_keys{{database="{database}"}}', 0)
                   for node in cluster.nodes) == KEYS for database in (0, 3))


# Of redis_exporter, and what /metrics calls it.
SAME = {
    "redis_keyspace_hits_total": "gramme_keyspace_hits_total",
    "redis_keyspace_misses_total": "gramme_keyspace_misses_total",
    "redis_config_maxclients": "gramme_clients_limit",
    "redis_memory_max_bytes": "gramme_memory_limit_bytes",
    "redis_total_system_memory_bytes": "gramme_memory_machine_bytes",
    "redis_db_keys{db=\"db0\"}": "gramme_keys{database=\"0\"}",
    "redis_db_keys{db=\"db3\"}": "gramme_keys{database=\"3\"}",
    "redis_db_keys_expiring{db=\"db3\"}": "gramme_expiring_keys{database=\"3\"}",
    "redis_errors_total{err=\"ERR\"}": "gramme_errors_total{error=\"ERR\"}",
    "redis_errors_total{err=\"WRONGTYPE\"}": "gramme_errors_total{error=\"WRONGTYPE\"}",
    "redis_commands_total{cmd=\"set\"}": "gramme_command_duration_seconds_count{command=\"set\"}",
    "redis_commands_duration_seconds_total{cmd=\"set\"}": "gramme_command_duration_seconds_sum{command=\"set\"}",
    "redis_commands_rejected_calls_total{cmd=\"set\"}": "gramme_command_rejections_total{command=\"set\"}",
    "redis_commands_failed_calls_total{cmd=\"lpush\"}": "gramme_command_failures_total{command=\"lpush\"}",
}
# These grow with each question: what the exporter was told lies between two answers of /metrics.
GROWING = {
    "redis_commands_processed_total": "gramme_commands_processed_total",
    "redis_connections_received_total": "gramme_connections_received_total",
    "redis_net_input_bytes_total": "gramme_clients_received_bytes_total",
    "redis_net_output_bytes_total": "gramme_clients_sent_bytes_total",
}


def test_redis_exporter_shows_the_same():
    with Cluster(3, settings={"shards": 2, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection, redis_exporter(node) as read_samples:
            use(connection)
            wait_until(lambda: all_are_counted(cluster), "each key is counted at one node")
            before, shown, after = (samples(ask(node, "/metrics").body), read_samples(), samples(ask(node, "/metrics").body))
        for theirs, ours in SAME.items():
            assert shown[theirs] == after[ours] > 0, (theirs, shown[theirs], after[ours])
        for theirs, ours in GROWING.items():
            assert before[ours] <= shown[theirs] <= after[ours], (theirs, before[ours], shown[theirs], after[ours])
        assert shown["redis_connected_clients"] == 2, "the test and the exporter"
        assert abs(shown["redis_start_time_seconds"] - after["process_start_time_seconds"]) <= 2
        assert 0.5 < shown["redis_memory_used_rss_bytes"] / after["gramme_memory_resident_bytes"] < 2
        assert shown["redis_mem_fragmentation_ratio"] > 0


def test_what_is_shipped():
    code, said = promtool("check", "rules", os.path.join(EXAMPLES, "alerts.yml"))
    assert code == 0, said
    with Cluster(1) as cluster:
        text = ask(cluster.nodes[0], "/metrics").body
    there = set(re.findall(r"^# TYPE (\S+)", text, re.MULTILINE)) | FAMILIES_OF_TLS | FAMILIES_OF_REGIONS
    for name, fewest in (("alerts.yml", 2), ("dashboard.json", 11)):
        used = set(re.findall(r"\b(?:gramme|process)_[a-z_]*[a-z]\b(?=[{ \[)])", read(name)))
        used = {re.sub(r"_(bucket|sum|count)$", "", metric) for metric in used}
        assert len(used) >= fewest and used <= there, f"{name} uses what there is not: {used - there}"


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
