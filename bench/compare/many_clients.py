"""Measures how much more gets done when an application adds workers or clients. All figures are for one second."""

import itertools
import random
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

from dynamodb_load import Connection, Request, run_load
from one_connection import run_bullmq

JOBS = 1000
WORKERS = 8
CLIENTS = 64
# When single writes run beside wide transactions:
PUT_CLIENTS = 4
TRANSACTION_CLIENTS = 16
WIDE_ITEMS = 25
TABLES = ("orders", "other")

Comparisons = dict[str, tuple[float, float]]  # a rate, and the rate that it is compared with


def bullmq_rates(ports: list[int], package: Path, jobs: int) -> Comparisons:
    def rate(worker_ports: list[int]) -> float:
        return 1000 * jobs / run_bullmq(worker_ports, package, jobs)["workMs"]

    alone = rate(ports[:1])
    layouts = {"one address": ports[:1], **({"all nodes": ports} if len(ports) > 1 else {})}
    return {f"{WORKERS} BullMQ workers on {name}, beside one": (rate((used * WORKERS)[:WORKERS]), alone)
            for name, used in layouts.items()}


def create_tables(ports: list[int], warm_up_s: float) -> None:
    for name in TABLES:
        Connection(ports[0]).call("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST",
                                  KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                  AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    transaction_rate(ports, CLIENTS, 2, warm_up_s)  # the partitions of the tokens elect their leaders


def put(table: str) -> dict[str, Any]:
    return {"TableName": table, "Item": {"id": {"S": random.randbytes(8).hex()}}}


def request_rate(ports: list[int], clients: int, requests: Iterator[Request], seconds: float) -> float:
    outcome = run_load(ports, clients, requests, seconds)
    return len(outcome.latencies_s) / outcome.seconds


def transaction_rate(ports: list[int], clients: int, items: int, seconds: float) -> float:
    """No two transactions share an item. Each has a token, as it would from an SDK."""
    requests = (("TransactWriteItems", {"ClientRequestToken": random.randbytes(16).hex(),
                                        "TransactItems": [{"Put": put(TABLES[0])} for _ in range(items)]})
                for _ in itertools.count())
    return request_rate(ports, clients, requests, seconds)


def rates_beside_transactions(ports: list[int], table: str, seconds: float) -> tuple[float, float]:
    """Returns the rate of the puts into the table, and that of the transactions."""
    with ProcessPoolExecutor(1) as other:
        transactions = other.submit(transaction_rate, ports, TRANSACTION_CLIENTS, WIDE_ITEMS, seconds)
        rate = request_rate(ports, PUT_CLIENTS, (("PutItem", put(table)) for _ in itertools.count()), seconds)
        return rate, transactions.result()


def table_rates(ports: list[int], seconds: float) -> Comparisons:
    rates = {f"Transactions of {items} items: {CLIENTS} clients, beside one":
             (transaction_rate(ports, CLIENTS, items, seconds), transaction_rate(ports, 1, items, seconds))
             for items in (2, WIDE_ITEMS)}
    same, other = (rates_beside_transactions(ports, table, seconds)[0] for table in TABLES)
    return {**rates, "`PutItem` among wide transactions, beside another table": (same, other)}
