"""The manual's drill: back up under transfers, lose the cluster and its backup folder, and restore a chosen time."""

import datetime
import os
import random
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

from backup.test_backup import Folder, address
from harness import BINARY, ROOT, Cluster, RetryingClient, run_tests, wait_until
from support.dynamodb_client import ApiError, Client, item, values

ACCOUNTS = 20
SETTINGS = {"shards": 1, "partitions": 16, "exchange-period-ms": 1000}
SCRIPT = "redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1]) redis.call('INCR', KEYS[3])"


class Teller(threading.Thread):
    """Each transfer also counts itself, so the restored count says what every balance must be."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.done, self.stopping = node, [], threading.Event()

    def run(self):
        rng = random.Random(1)
        while not self.stopping.wait(0.01):
            transfer = (*rng.sample(range(ACCOUNTS), 2), rng.randrange(1, 10**6))
            self.send(*transfer)
            self.done.append(transfer)

    def expected(self, count):
        balances = [0] * ACCOUNTS
        for source, target, amount in self.done[:count]:
            balances[source] -= amount
            balances[target] += amount
        return [*balances, count]


class RedisTeller(Teller):
    def send(self, source, target, amount):
        with RetryingClient(self.node) as client:
            client.command("EVAL", SCRIPT, 3, f"account:{source}", f"account:{target}", f"account:{ACCOUNTS}", amount)

    def read(self, node):
        return [int(node.ask("GET", f"account:{number}") or 0) for number in range(ACCOUNTS + 1)]


class TableTeller(Teller):
    def __init__(self, node):
        super().__init__(node)
        self.client = Client(node)
        self.client.create("accounts", ["id"], {"id": "N"}, buckets=4)

    def send(self, source, target, amount):
        updates = [{"Update": {"TableName": "accounts", "Key": item(id=number), "UpdateExpression": "ADD balance :n",
                               "ExpressionAttributeValues": values(n=change)}}
                   for number, change in ((source, -amount), (target, amount), (ACCOUNTS, 1))]

        def is_done():
            try:
                self.client.TransactWriteItems(TransactItems=updates, ClientRequestToken=f"transfer-{len(self.done)}")
            except ApiError:
                return False
            return True
        wait_until(is_done, "a transfer")

    def read(self, node):
        items = Client(node).items("Scan", TableName="accounts", ConsistentRead=True)
        balances = {int(each["id"]["N"]): int(each["balance"]["N"]) for each in items}
        return [balances.get(number, 0) for number in range(ACCOUNTS + 1)]


class Drill:
    """Runs the commands of the manual's section. `repository` replaces its local archive."""

    def __init__(self, folder, repository=None):
        section = Path(ROOT, "docs/operations/backup.md").read_text("utf-8").partition("## Practise a restore")[2]
        section = section.replace("/srv/drill/archive", repository or "/srv/drill/archive")
        self.create, self.back_up, self.restore = re.findall(r"(?s)```sh\n(.*?)```", section)
        self.folder = folder

    def start(self, block, replacements=()):
        script = self.create.splitlines()[0] + "\n" + block.replace("gramme ", f"{os.path.abspath(BINARY)} ")
        for before, after in (("/srv/drill", self.folder), *replacements):
            assert before in script, (before, script)
            script = script.replace(before, after)
        return subprocess.Popen(["bash", "-ec", script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                env={**os.environ, "RESTIC_CACHE_DIR": f"{self.folder}/backups/.cache"})

    def run(self, block, replacements=()):
        process = self.start(block, replacements)
        output = process.communicate(timeout=3600)[0]
        assert process.returncode == 0, output
        return output

    def back_up_under_transfers(self, cluster, tellers):
        """Returns for each teller the counts that the backup may have, and a time before the next backup."""
        earlier = [len(teller.done) for teller in tellers]
        wait_until(lambda: all(len(teller.done) > count + 5 for teller, count in zip(tellers, earlier)), "transfers")
        before = [len(teller.done) for teller in tellers]
        output = self.run(self.back_up, [("10.0.0.1:7001", address(cluster))])
        counts = [range(count, len(teller.done) + 2) for teller, count in zip(tellers, before)]
        return counts, datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=-5))).isoformat(), output

    def destroy_and_restore(self, old, new, tellers, counts, time):
        for teller in tellers:
            assert teller.is_alive()
            teller.stopping.set()
            teller.join()
        old.close()
        shutil.rmtree(f"{self.folder}/backups")
        new.start_new()
        output = self.run(self.restore, [("10.0.1.1:7001", address(new)), ("2027-03-01T09:30:00Z", time)])
        for teller, possible in zip(tellers, counts):
            found = teller.read(new.nodes[-1])
            assert found[-1] in possible and found == teller.expected(found[-1]), (found, possible)
        assert os.listdir(f"{self.folder}/scratch") == []
        return output


def start_tellers(cluster):
    tellers = [RedisTeller(cluster.nodes[1]), TableTeller(cluster.nodes[2])]
    for teller in tellers:
        teller.start()
    return tellers


def test_the_drill():
    with Folder() as folder, Cluster(3, settings=SETTINGS, dynamodb=True) as old, \
            Cluster(2, settings=SETTINGS, dynamodb=True, start=False) as new:
        drill = Drill(folder)
        drill.run(drill.create)
        old.nodes[0].ask("SET", "deleted", 1)
        tellers = start_tellers(old)
        drill.back_up_under_transfers(old, tellers)
        old.nodes[0].ask("DEL", "deleted")
        counts, time, made = drill.back_up_under_transfers(old, tellers)
        drill.back_up_under_transfers(old, tellers)
        output = drill.destroy_and_restore(old, new, tellers, counts, time)
        name = re.search(r"complete: .*/(.*)T(.*)", made)
        assert f"which is from {name[1]}T{name[2].replace('-', ':')}" in output, (made, output)
        assert new.nodes[0].ask("EXISTS", "deleted") == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
