"""`cluster check`, `cluster status`, the status page and the alerts report the same problems, at any node."""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from harness import ROOT, Cluster, ReplyError, run_tests, wait_until
from monitoring.test_health_reports import failing_disk, fill_with_clients, gramme
from monitoring.test_http_port import ask
from monitoring.test_metrics import promtool
from security.test_tls_peers import configure, secured
from support.certificates import Authority
from support.links import LinkedCluster
from support.members import address, commit, stage, wait_for_newcomers, wait_settled

SMALL = {"partitions": 16, "storage": "memory"}
# An overloaded test machine can really be slow, so these count only in a test that expects them.
LOAD_DEPENDENT = {"node-slow", "link-slow", "disk-slow"}
PAGE_SCRIPT = """import(process.argv[1]).then(({judge}) =>
    console.log(JSON.stringify(judge(JSON.parse(process.argv[2]), 0))))"""


def problem(name, member=None, peer=None):
    return name, address(member) if member else "", address(peer) if peer else ""


def problems_in(findings, expected):
    ignored = LOAD_DEPENDENT - {name for name, _, _ in expected}
    return {(found["name"], found["member"], found["peer"]): found["text"] for found in findings
            if found["severity"] != "note" and found["name"] not in ignored}


def wait_for(node, expected):
    """Returns the text of each problem, once the node reports exactly the expected ones."""
    found = {}

    def matches():
        nonlocal found
        found = problems_in(json.loads(connection.command("GRAMME.MEMBERS"))["findings"], expected)
        return set(found) == expected
    with node.connect() as connection:
        try:
            wait_until(matches, f"node {node.index} reports {expected}")
        except AssertionError as error:
            raise AssertionError(f"it reports {found}") from error
    return list(found.values())


def alerts_fire(node, expected):
    """Runs the shipped rules in Prometheus' own engine, as if the node's metrics had lasted for 15 minutes."""
    series = re.findall(r"(?m)^(gramme_finding.*) 1$", ask(node, "/metrics").body)
    ignored = "|".join(LOAD_DEPENDENT - {name for name, _, _ in expected})
    labels = [",".join(f'{label}="{value}"' for label, value in zip(("name", "member", "peer"), each) if value)
              for each in expected]
    query = {"expr": f'count by (name, member, peer) (ALERTS{{alertstate="firing",name!~"{ignored}"}})',
             "eval_time": "15m", "exp_samples": [{"labels": f"{{{each}}}", "value": 1} for each in labels]}
    test = {"interval": "1m", "input_series": [{"series": each, "values": "1+0x15"} for each in series],
            "promql_expr_test": [query]}
    path = Path(node.cluster.folder, "alerts-test.yml")
    path.write_text(json.dumps({"rule_files": [f"{ROOT}/examples/monitoring/alerts.yml"], "tests": [test]}))
    return promtool("test", "rules", path)[0] == 0


def entry_has(entry, text):
    """The page merges the findings of several members, and has unreachable ones in the plural."""
    member, predicate, remedy = re.fullmatch(r"(\S+) (.*?): (.*)", text).groups()
    if " are unreachable" in entry["sentence"]:
        return member in entry["sentence"] and predicate == "is unreachable" and remedy.split("'")[1] in entry["remedy"]
    return member in entry["sentence"] and predicate in entry["sentence"] and remedy[1:] in entry["remedy"]


def assert_all_agree(node, expected):
    texts = wait_for(node, expected)

    def check_agrees():
        code, output = gramme(node, "check", "--json")
        found = problems_in(json.loads(output)["details"], expected)
        return code == bool(expected) and sorted(found.values()) == sorted(texts)

    def status_agrees():
        output = gramme(node, "status")[1]
        return all(f"WARNING: {text}\n" in output for text in texts) and ("WARNING" in output) == bool(expected)

    def page_agrees():
        module = Path(ROOT, "src/server/monitor/page/judge.js").as_uri()
        shown = json.loads(subprocess.check_output(["node", "-e", PAGE_SCRIPT, module, ask(node, "/state.json").body]))
        entries = [entry for entry in (shown.get("cause"), *shown["effects"], *shown["others"]) if entry]
        return (shown["tone"] != "well") == bool(expected) and all(
            any(entry_has(entry, text) for entry in entries) for text in texts)
    for agrees in (check_agrees, status_agrees, page_agrees):
        wait_until(agrees, f"{agrees.__name__} on {texts}")
    wait_until(lambda: alerts_fire(node, expected), f"the alerts agree on {expected}")
    return texts


@contextlib.contextmanager
def stuttering(*faults):
    """Each fault is a pair of functions that stop and resume something. It is stopped most of the time."""
    done = threading.Event()

    def stutter():
        while not done.wait(0.02):
            for stop, _ in faults:
                stop()
            time.sleep(0.4)
            for _, resume in faults:
                resume()
    thread = threading.Thread(target=stutter)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def test_the_lines_of_other_members_are_checked_too():
    with Cluster(3, settings={"partitions": 16}) as cluster:
        edited, other, _ = cluster.nodes
        edited.rewrite_config(("zone-1 1", "zone-1 5"))
        assert_all_agree(edited, {problem("weight-ignored", edited, other), problem("config-invalid", edited)})
        edited.rewrite_config((f"member {other.id}", f"member {'7' * 32}"))
        assert_all_agree(edited, {problem("member-ignored", edited), problem("config-invalid", edited)})


def test_warnings_about_settings_and_room_do_not_block_a_restart():
    with Cluster(3, start=False, settings={"partitions": 16}, node_settings={2: {"max-clients": 100}}) as cluster:
        asked, edited, tight = cluster.nodes
        set_disk = failing_disk(cluster, tight)
        cluster.start()
        assert_all_agree(asked, set())
        edited.rewrite_config(("zone-1 1", "elsewhere 5"))
        assert edited.stop() == 0
        os.remove(f"{edited.folder}/recorded-lines")
        edited.start()
        cluster.wait_ready()
        edited.rewrite_config(("shards 1\n", "shards 2\nwrite-quorum 3\nrequirepass new\n"))
        asked.rewrite_config(("shards 1\n", "shards 1\nreplicas 2\n"))
        set_disk("tight")
        clients = fill_with_clients(tight, 92)
        texts = assert_all_agree(asked, {
            problem("zone-ignored", edited, edited), problem("weight-ignored", edited, edited),
            problem("keyspace-ignored", edited), problem("user-ignored", edited), problem("restart-needed", edited),
            problem("config-invalid", asked), problem("disk-nearly-full", tight),
            problem("clients-nearly-full", tight)})
        for detail in ("'zone-1'", "(write-quorum)", "(requirepass)", "'shards'", "90% used"):
            assert detail in " ".join(texts), texts
        assert gramme(asked, "wait-healthy")[0] == 0
        assert all(ask(node, "/health/ready").status == 200 for node in cluster.nodes)

        for client in clients:
            client.close()
        set_disk("work")
        cluster.write_config(asked, {})
        cluster.write_config(edited, {"write-quorum": 3, "user": "bob on >secret +get"})
        with asked.connect() as connection:
            for command in (("GRAMME.KEYSPACE", "SET", "", "write-quorum", 3),
                            ("ACL", "SETUSER", "bob", "on", ">secret", "+get")):
                wait_until(lambda words=command: succeeds(connection, words), command[0])
        wait_for(asked, set())


def succeeds(connection, words):
    with contextlib.suppress(ReplyError):
        return connection.command(*words) == "OK"
    return False


def test_certificates_and_a_pair_that_cannot_connect():
    """The first node does not trust the second one's authority. Test authorities last for 30 days."""
    with secured(partitions=16) as (cluster, authority):
        first, second, third = cluster.nodes
        other = Authority(cluster.folder, "other")
        both = Path(cluster.folder, "both.crt")
        both.write_text(Path(authority.certificate).read_text() + Path(other.certificate).read_text())
        files = other.sign("brief", f"URI:gramme:{cluster.cluster_id}/{second.id}", days=1)
        configure(second, authority, "require", files)
        for node in (second, third):
            node.rewrite_config((authority.certificate, str(both)))
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready(60, [third])
        Path(files[1]).write_text("not a key")
        second.signal(signal.SIGHUP)
        expected = {problem("link-down", first, second), problem("link-down", second, first),
                    problem("certificate-expiring", second), problem("certificate-rejected", second),
                    *(problem("authority-expiring", node) for node in cluster.nodes)}
        assert "expires within 1 day:" in " ".join(assert_all_agree(third, expected))
        wait_for(first, expected)


def test_a_slow_link_and_a_slow_node():
    with LinkedCluster(4, {**SMALL, "deadline-ms": 1000}) as cluster:
        asked, near, far, slow = cluster.nodes
        with stuttering((lambda: cluster.links.cut([near.index], [far.index]), cluster.links.heal),
                        (lambda: slow.signal(signal.SIGSTOP), slow.resume)):
            assert_all_agree(asked, {problem("link-slow", near, far), problem("link-slow", far, near),
                                     problem("node-slow", slow)})
        wait_until(lambda: gramme(asked, "check")[0] == 0, "the findings clear")


def test_nodes_that_were_started_with_different_settings():
    with Cluster(2, settings=SMALL, node_settings={1: {"answers-for": "node", "user": "bob on nopass"}}) as cluster:
        low, high = sorted(cluster.nodes, key=lambda node: node.id)
        wait_for(low, {problem("settings-differ", high, low), problem("users-differ", high, low),
                       problem("too-few-members")})


def test_a_changed_secret_file():
    with Cluster(1, start=False, settings={**SMALL, "replicas": 1}) as cluster:
        node, = cluster.nodes
        secret = Path(cluster.folder, "secret")
        secret.write_text(cluster.secret)
        node.environment["GRAMME_CLUSTER_SECRET_FILE"] = str(secret)
        cluster.start()
        secret.write_text("1" * 32)
        assert "'cluster-secret'" in wait_for(node, {problem("restart-needed", node)})[0]


def test_the_advice_for_lost_members_works():
    with Cluster(4, settings=SMALL) as cluster:
        asked, *others = cluster.nodes
        gone = set()
        for node, command, effects in zip(others, ("remove", "remove-lost", "remove-lost"),
                                          ([], ["partitions-unavailable"], ["no-write-quorum", "no-read-quorum"])):
            node.kill()
            gone.add(problem("unreachable", node))
            expected = gone | {problem(name, asked) for name in effects}
            words = re.search(r"run 'gramme cluster (.*)'", wait_for(asked, expected)[0])[1].split()
            assert words[0] == command, words
            wait_until(lambda words=words: gramme(asked, *words)[0] == 0, f"{words} is accepted")
        assert_all_agree(asked, expected)


def test_a_dead_member_of_three_is_to_be_replaced():
    with Cluster(3, settings=SMALL) as cluster:
        asked, other, dead = cluster.nodes
        advice = f"start a new node and run 'gramme cluster replace {address(dead)} NEW --dead'"

        def table():
            lines = gramme(asked, "status")[1].splitlines()
            return [re.split("  +", line) for line in lines[1:5]]
        dead.kill()
        wait_for(asked, {problem("unreachable", dead)})
        assert advice in gramme(asked, "check")[1]
        wait_until(lambda: table()[3][2] != "not responding", "the failure detector has given up")
        titles, *rows = table()
        assert titles == ["id", "address", "status", "last seen", "zone", "weight", "partitions", "version"]
        assert [row[1:3] for row in rows] == [[address(asked), "reachable"], [address(other), "reachable"],
                                              [address(dead), "unreachable"]]
        stage(asked, "mark-down", address(dead))
        commit(asked)
        assert wait_for(asked, {problem("declared-dead", dead)})[0].endswith(advice)
        assert table()[3][2] == "declared dead"
        wait_until(lambda: json.loads(ask(asked, "/state.json").body)["finding_ages_ms"][0] > 1000, "the finding ages")

        newcomer = cluster.add_node([asked, other])
        newcomer.start()
        wait_for_newcomers([asked], [newcomer])
        stage(asked, "replace", address(dead), address(newcomer), "--dead")
        wait_settled(asked, commit(asked))
        wait_for(asked, set())


def test_the_manual_lists_every_finding():
    kinds = re.findall(r'"([a-z-]+)",\s+SEVERITY_(\w+)', Path(ROOT, "src/wire/health/finding.c").read_text())
    manual = Path(ROOT, "docs/operations/troubleshooting.md").read_text()
    rows = re.findall(r"(?m)^\| \[?`([a-z-]+)`\S* \| (note|warning|critical) \|", manual)
    assert kinds and sorted(rows) == sorted((name, severity.lower()) for name, severity in kinds)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
