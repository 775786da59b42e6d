"""The procedures of docs/operations/regions.md, with the commands that are printed there."""

import contextlib
import json
import re
import subprocess
import sys
from pathlib import Path

from backup.test_collected_backups import collect, restore
from harness import BINARY, ROOT, Cluster, ReplyError, die_with_parent, run_tests, wait_until
from monitoring.test_findings import alerts_fire, problems_in, wait_for
from monitoring.test_http_port import ask
from monitoring.test_metrics import FAMILIES_OF_REGIONS, promtool
from operations.test_emergency_procedures import KEYS, insist, missing, wait_healthy, write
from storage.test_replaced_disks import get
from support.members import Refused, address, commit, gramme_cluster, refusal, told, wait_for_newcomers, wait_settled
from support.regions import RegionCluster

MANUAL = Path(ROOT, "docs/operations/regions.md").read_text(encoding="utf-8")
HOSTS = [f"10.{region}.0.{node}" for region in (0, 1) for node in (1, 2, 3)]
SMALL = "partitions 16\nshards 1\ndeadline-ms 10000\n"


def commands_of(heading):
    section = MANUAL.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?m)^ *(?:\$ )?gramme (.*)$", section)


class Operator(Cluster):
    """Six machines, of which `member` is the one that the operator is logged in to."""

    def __init__(self):
        super().__init__(len(HOSTS), start=False)
        self.east, self.west = self.nodes[:3], self.nodes[3:]
        self.member = self.nodes[0]
        self.output = ""

    def run(self, command):
        """Runs a command of the manual, with this test's addresses and folders in place of the package's."""
        command = command.replace("/etc/gramme/gramme.conf", self.member.config).replace("/srv/", "")
        for host, node in zip(HOSTS, self.nodes):
            command = command.replace(host, address(node))
        if "DIGEST" in command:
            command = command.replace("DIGEST", self.output.split()[-2])
        if command.startswith(("cluster", "backup --to", "restore")):
            command += f" --config {self.member.config}"
        done = subprocess.run([BINARY, *command.split()], cwd=self.folder, text=True, timeout=180, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != 0:
            raise Refused(done.returncode, done.stdout)
        self.output = done.stdout
        return done.stdout

    def follow(self, commands):
        return "".join(self.run(command) for command in commands)

    def refusal(self, command):
        try:
            self.run(command)
        except Refused as error:
            return error.text
        raise AssertionError(f"{command} was not refused: {self.output}")

    def create(self, command, nodes):
        output = self.run(command.replace("--service", f"--folder machine{nodes[0].index}"))
        for node, path in zip(nodes, re.findall(r"gramme server --config (\S+)", output)):
            text = Path(path).read_text(encoding="utf-8")
            Path(path).write_text(text + SMALL, encoding="utf-8")
            node.config, node.id = path, re.search(r"node-id (\S+)", text)[1]
            node.start()
        return output


def link(node, source):
    return next(each for each in told(node)["region-links"] if each["from"] == source)


def test_a_cluster_gains_a_region_and_gives_up_the_first():
    with Operator() as operator:
        east, west = operator.east, operator.west
        operator.create(f"init --service {' '.join(HOSTS[:3])}", east)
        wait_healthy(east[0])
        write(east[0], KEYS)
        adding = commands_of("Add a region")
        assert "region name" in operator.refusal(adding[0].replace("--service", ""))
        assert "region name" in operator.refusal(adding[3])
        assert "lower-case" in operator.refusal("cluster region name East")
        for command in "cluster region name none", f"init none/{HOSTS[3]}":
            assert "other than 'none'" in operator.refusal(command)
        assert "Region east: no data moves" in operator.follow(commands_of("Turn a cluster into a region"))
        assert "only one" in operator.refusal("cluster region remove east")
        assert "no waiting nodes" in operator.refusal(adding[3])

        for command, node in zip(adding, west):
            assert "gramme cluster region add west 3" in operator.create(command, [node])
        wait_for_newcomers(east[:1], west)
        assert "region add" in operator.refusal(f"cluster join {west[0].id}")
        assert "Region west is added" in operator.follow(adding[3:])
        wait_healthy(west[0])
        assert {member["state"] for member in told(east[0])["members"]} == {"member"}
        assert "only 2 members would be left for 3" in operator.refusal("cluster drain")
        assert "region replicas" in operator.refusal("cluster replicas 2")
        assert "and 16 dropped" in operator.follow(commands_of("Resize a region"))
        wait_until(lambda: operator_sees(operator) == set(), "regions of different sizes pass the check")

        assert "a region that stays" in operator.refusal("cluster region remove east")
        operator.member = west[0]
        ring = json.loads(operator.run("cluster ring --json"))
        assert (ring["replicas"], ring["regions"]["east"]["replicas"]) == (2, 3)
        assert re.findall(r"region (\w+): .* 3 members", operator.run("cluster ring")) == ["east", "west"]
        output = operator.follow(commands_of("Back up one region"))
        assert "a backup of region west" in output and address(east[0]) not in output, output
        assert "a backup of region" not in operator.run("backup --to everything --regions")
        insist(west[0], ("DEL", KEYS[0]))
        operator.run("restore backups")
        one_node = next(Path(operator.folder).glob(f"backups/*/{west[0].id}"))
        assert "2 of 3 nodes" in operator.refusal(f"backup --verify {one_node}")

        assert "Region east is removed" in operator.follow(commands_of("Remove a region"))
        assert [node.process.wait(60) for node in east] == [0] * 3
        assert missing(west[1], KEYS) == []


def operator_sees(operator):
    try:
        output = operator.run("cluster check --json")
    except Refused as error:
        output = error.text
    return set(problems_in(json.loads(output)["details"], []))


def test_a_region_is_lost():
    with Operator() as operator:
        east, west = operator.east, operator.west
        assert "every address" in operator.refusal(f"init east/{HOSTS[0]} {HOSTS[1]}")
        operator.create(*commands_of("Create a cluster with regions"), operator.nodes)
        wait_healthy(west[0])
        write(west[0], KEYS)
        wait_until(lambda: missing(east[0], KEYS) == [], "the writes arrive")
        removal = commands_of("Remove a lost region")
        assert "still has reachable members" in operator.refusal(removal[0])
        for node in west:
            node.kill()
        assert "REGION/" in operator.refusal(f"init {HOSTS[3]} --join /etc/gramme/gramme.conf")

        write(east[1], KEYS[:20])
        east[1].kill()
        wait_until(lambda: sum(each["reachable"] for each in told(east[0])["members"]) == 2, "four are missed")
        assert "unreachable too" in operator.refusal(removal[0])
        assert "add --lost" in operator.refusal("cluster region remove west")
        east[1].start()
        assert "healthy: 3 members" in operator.follow(commands_of("While regions are separated"))
        operator.refusal("cluster wait-healthy --timeout 0")
        assert link(east[1], "east")["lag-ms"] is None, "a restarted node cannot know what west lacks"
        metrics = ask(east[1], "/metrics").body
        assert 'gramme_region_lag_known{from="east",to="west"} 0' in metrics and "region_lag_seconds{" not in metrics

        def is_removed():
            try:
                return "16 partitions have 3 of 6 replicas left" in operator.follow(removal)
            except Refused as error:
                assert "nothing was done" in error.text, error.text
                return False
        wait_until(is_removed, "the region is removed")
        wait_for(east[0], set())
        assert missing(east[2], KEYS) == []
        west[0].start()
        assert west[0].process.wait(60) == 3


def test_wait_and_restore_outlive_a_home_region():
    names = "east", "west", "north", "south"
    with RegionCluster(dict.fromkeys(names, 1), 1, 0, {"partitions": 16, "shards": 1}) as cluster:
        east, south = cluster.nodes[::3]
        wait_healthy(east)
        insist(east, ("GRAMME.KEYSPACE", "SET", "north:", "home-region", "north", "write-scope", "all-regions"))
        insist(east, ("GRAMME.KEYSPACE", "SET", "south:", "home-region", "south"))
        collect(cluster, cluster.folder + "/backups")
        with east.connect(120) as client:
            def wait_after(*keys):
                for key in keys:
                    wait_until(lambda: succeeds(client.command, "SET", key, 1), "the key is written")
                return client.command("WAIT", 1, 60000)

            def remove_south():
                words = "region", "remove", "south", "--lost", address(east)
                gramme_cluster(*words, "--confirm", re.search(r"--confirm (\w+)", gramme_cluster(*words))[1])

            wait_until(lambda: succeeds(client.command, "SET", "north:a", 1), "north takes a write")
            gramme_cluster("region", "remove", "north", address(east))
            wait_settled(east, commit(east))
            assert "nothing left to do" in refusal("region", "remove", "north", address(east))[1]
            assert wait_after() >= 1, "a region that leaves hands its writes off"
            wait_until(lambda: succeeds(client.command, "SET", "south:a", 1), "south takes a write")
            south.kill()
            wait_until(lambda: succeeds(remove_south), "south is declared lost")
            assert [wait_after("b"), wait_after(), wait_after("south:a")] == [0, 0, 1]

        insist(east, ("GRAMME.KEYSPACE", "SET", "north:", "home-region", "none", "write-scope", "local"))
        assert "home-region must be" in str(restore(cluster, cluster.folder + "/backups", "--settings", code=1))
        assert "all-regions" in str(insist(east, ("GRAMME.KEYSPACES",)))


def succeeds(action, *arguments):
    try:
        action(*arguments)
    except (Refused, ReplyError):
        return False
    return True


def test_quorums_are_limited_by_the_largest_region():
    with RegionCluster({"east": 2, "west": 2}, 2, 0, {"storage": "memory", "partitions": 16, "shards": 1}) as cluster:
        first = min(cluster.nodes, key=lambda node: node.id)  # the member that checks a change of keyspaces
        wait_healthy(first)
        gramme_cluster("region", "replicas", first.zone.split("/")[0], "1", address(first))
        wait_settled(first, commit(first))
        insist(first, ("GRAMME.KEYSPACE", "SET", "a:", "write-quorum", 2))
        insist(first, ("SET", "a:key", 1))
        with first.connect() as client:
            assert not succeeds(client.command, "GRAMME.KEYSPACE", "SET", "a:", "write-quorum", 3)


def test_the_plan_names_a_region_that_is_too_small_for_the_default_quorums():
    with Cluster(7, start=False, settings={"region east": 3, "region west": 3, "storage": "memory"}) as cluster:
        for node in cluster.nodes:
            node.zone = f"{'east' if node.index < 3 else 'west'}/{node.zone}"
        for node in cluster.nodes:
            cluster.write_config(node, {"partitions": 16})
        cluster.start()
        first = cluster.nodes[0]
        gramme_cluster("region", "replicas", "west", "4", address(first))
        assert gramme_cluster("plan", address(first)).count("while one of its 3 replicas is down") == 1
        wait_settled(first, commit(first))
        assert all(node.info()["gramme_write_quorum"] == "3" for node in cluster.nodes)


def test_nodes_without_disks_restart_in_turn_while_separated():
    with RegionCluster({"east": 2, "west": 2}, 2, 0, {"storage": "memory", "partitions": 16}) as cluster:
        east = cluster.regions["east"]
        wait_healthy(east[0])
        insist(east[0], ("GRAMME.KEYSPACE", "SET", "lock:", "home-region", "west"))
        cluster.separate()
        wait_for(east[0], {("region-unreachable", "region west", ""), ("region-required", "region west", "")})
        wait_for(cluster.regions["west"][0], {("region-unreachable", "region east", "")})
        write(east[0], KEYS)
        for node in east:
            node.kill()
            node.start()
            wait_until(lambda node=node: get(node, "/health/ready")[0] == 200, "the node has been refilled")
            with node.connect() as client:  # west may have changed the users with this node's forgotten vote
                assert not succeeds(client.command, "GET", KEYS[0])
            if node is east[0]:
                write(east[1], ["later"])
        cluster.heal()
        wait_until(lambda: missing(cluster.regions["west"][0], [*KEYS, "later"]) == [], "the writes arrive")
        with east[0].connect() as client:
            wait_until(lambda: succeeds(client.command, "GET", KEYS[0]), "the node has learned the users")
        east[1].kill()
        wait_for(east[0], {("region-no-quorum", address(east[0]), ""), ("unreachable", address(east[1]), "")})


@contextlib.contextmanager
def running(operator, command):
    with subprocess.Popen([BINARY, *command.split()], cwd=operator.folder, stdout=subprocess.PIPE, text=True,
                          preexec_fn=die_with_parent) as process:
        try:
            assert "ready\n" in process.stdout
            yield
        finally:
            process.terminate()


def test_a_separation_shows_everywhere():
    start, separate, heal, _ = commands_of("Try it on one machine")
    with Operator() as operator:
        east, west = operator.nodes[:2]
        operator.refusal(separate)
        assert "--delay must be" in operator.refusal("dev --regions 2 --delay soon")
        with running(operator, f"{start} --nodes 1 --replicas 1 --shards 2 --storage memory --base-port {east.port}"):
            east.config = f"{operator.folder}/gramme-regions/node1/gramme.conf"
            wait_until(lambda: all(None not in link(east, name).values() for name in ("east", "west")),
                       "all figures are known")
            wait_until(lambda: (link(west, "east")["round-trip-us"] or 0) >= 80000, "the link is slow")
            operator.run(separate)
            write(east, KEYS)
            expected = {("region-unreachable", "region west", ""), ("region-behind", "region west", "region east")}
            wait_for(east, expected)
            assert missing(west, KEYS) == KEYS
            wait_until(lambda: operator_sees(operator) == expected, "check agrees")
            wait_until(lambda: alerts_fire(east, expected), "the alerts agree")
            table = r"east +west +unknown +\d\d+\.\d s +\S+ KiB +unknown\nwest +east +unknown +unknown +unknown"
            wait_until(lambda: re.search(table, refusal("status", address(east))[1]), "status agrees")
            metrics = ask(east, "/metrics").body
            documented = set(re.findall(r"gramme_\w+", MANUAL))
            assert FAMILIES_OF_REGIONS | documented <= set(re.findall(r"# TYPE (\S+)", metrics))
            assert promtool("check", "metrics", text=metrics)[0] == 0

            operator.run(heal)
            wait_until(lambda: link(east, "east")["lag-ms"] == 0, "the lag ends")
            assert missing(west, KEYS) == []
            wait_for(east, set())
        with running(operator, start):
            wait_until(lambda: (link(west, "west")["round-trip-us"] or 0) >= 80000, "it is slow after a restart")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
