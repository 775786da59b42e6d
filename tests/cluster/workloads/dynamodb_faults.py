"""Transfers between the items of a DynamoDB table on five nodes, under kills, pauses and network partitions.

Each transfer also adds a receipt, and is repeated with its token through any node until it has a definite outcome. The
balances must keep their total, and must follow from the receipts, so a transfer that is paid twice shows. Afterwards
the index must equal the table, and replaying the stream must rebuild the table.
"""

import argparse
import collections
import random
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from harness import IS_TEST, WAIT_SECONDS, wait_until
from support.dynamodb_client import ApiError, Client, canonical, index, item, values
from support.links import LinkedCluster
from workloads.linearizable import NODES, REPLY_TIMEOUT_S, Faults

ACCOUNTS = 20
BALANCE = 100
WORKERS = 6
THINK_S_MAX = 0.1 if IS_TEST else 0.02


def transfer_of(source, target, amount, token):
    def change(account, by):
        return {
            "Update": {
                "TableName": "bank", "Key": item(id=f"account{account}"), "UpdateExpression": "ADD balance :by",
                "ConditionExpression": "balance >= :least", "ExpressionAttributeValues":
                values(by=by, least=max(0, -by))
            }
        }

    return [change(source, -amount), change(target, amount), {"Put": {"TableName": "bank", "Item": item(id=token)}}]


class Worker:
    def __init__(self, cluster, seed, stopping):
        self.clients = [Client(node, REPLY_TIMEOUT_S) for node in cluster.nodes]
        self.random = random.Random(seed)
        self.stopping = stopping
        self.paid = {}
        self.outcomes = collections.Counter()

    def insist(self, operation, **fields):
        """Returns None if the transaction was cancelled."""
        while True:
            try:
                return getattr(self.random.choice(self.clients), operation)(**fields)
            except OSError:
                self.outcomes["broken connections"] += 1
            except ApiError as error:
                self.outcomes[error.name] += 1
                if error.name == "TransactionCanceledException":
                    return None
                assert error.status >= 500 or error.name == "ThrottlingException", error
            time.sleep(0.05)

    def transfer(self):
        transfer = (*self.random.sample(range(ACCOUNTS), 2), self.random.randint(1, 30))
        token = str(uuid.UUID(int=self.random.getrandbits(128)))
        for _ in range(self.random.choice([1, 2])):
            if self.insist("TransactWriteItems", TransactItems=transfer_of(*transfer, token),
                           ClientRequestToken=token) is None:
                assert token not in self.paid, "a transfer has failed after it had succeeded"
                return
            self.paid[token] = transfer

    def audit(self):
        gets = [{"Get": {"TableName": "bank", "Key": item(id=f"account{number}")}} for number in range(ACCOUNTS)]
        responses = self.insist("TransactGetItems", TransactItems=gets)["Responses"]
        assert sum(int(each["Item"]["balance"]["N"]) for each in responses) == ACCOUNTS * BALANCE, responses
        self.outcomes["audits"] += 1

    def run(self):
        while not self.stopping.wait(self.random.uniform(0, THINK_S_MAX)):
            (self.audit if self.random.random() < 0.1 else self.transfer)()
        return self


class PatientClient(Client):
    """Repeats what a busy machine has made fail, as an SDK does. Use it only for idempotent requests."""

    def send(self, operation, body):
        deadline = time.monotonic() + WAIT_SECONDS
        while time.monotonic() < deadline:
            try:
                reply = super().send(operation, body)
                if not reply.get("UnprocessedItems"):
                    return reply
            except ApiError as error:
                if (operation, error.name) == ("CreateTable", "ResourceInUseException"):
                    return {}  # an attempt in doubt has succeeded
                if error.status < 500 and error.name != "ThrottlingException":
                    raise
            time.sleep(0.05)
        raise AssertionError(f"{operation} has failed for {WAIT_SECONDS} s")


def create_bank(client):
    client.create("bank", ["id"], {"id": "S", "balance": "N"}, buckets=16,
                  GlobalSecondaryIndexes=[index("by_balance", "balance")],
                  StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
    client.put_all("bank", [item(id=f"account{number}", balance=BALANCE) for number in range(ACCOUNTS)])


def check_afterwards(client, workers):
    balances = [BALANCE] * ACCOUNTS
    paid = {token: transfer for worker in workers for token, transfer in worker.paid.items()}
    for source, target, amount in paid.values():
        balances[source] -= amount
        balances[target] += amount
    accounts = [item(id=f"account{number}", balance=balance) for number, balance in enumerate(balances)]
    expected = canonical(accounts + [item(id=token) for token in paid])
    assert paid and canonical(client.items("Scan", TableName="bank", ConsistentRead=True)) == expected
    assert canonical(client.replay_stream("bank")) == expected
    wait_until(lambda: canonical(client.items("Scan", TableName="bank", IndexName="by_balance")) == canonical(accounts),
               "the index equals the table")


def transfers_under_faults(seconds, seed):
    print(f"     seed {seed}", flush=True)
    with LinkedCluster(NODES, dynamodb=True, shipped=True) as cluster, ThreadPoolExecutor(WORKERS) as pool:
        create_bank(PatientClient(cluster.nodes[0]))
        stopping = threading.Event()
        running = [pool.submit(Worker(cluster, f"{seed}/{number}", stopping).run) for number in range(WORKERS)]
        faults = Faults(cluster, seed)
        end = time.monotonic() + seconds
        try:
            while time.monotonic() < end:
                time.sleep(faults.random.uniform(0.2, max(0.3, min(2, seconds / 20))))
                faults.inject(min(5, seconds / 3))
        finally:
            stopping.set()
        workers = [each.result() for each in running]
        cluster.wait_connected()
        cluster.wait_in_sync()
        print(f"     faults {dict(faults.counts)}; {sum(len(worker.paid) for worker in workers)} transfers; "
              f"{dict(sum((worker.outcomes for worker in workers), collections.Counter()))}", flush=True)
        check_afterwards(PatientClient(cluster.nodes[1]), workers)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=60, help="how long the clients work (default: 60)")
    parser.add_argument("--seed", type=int, default=1, help="of the faults and the calls (default: 1)")
    options = parser.parse_args()
    sys.exit(transfers_under_faults(options.seconds, options.seed))
