"""A day at a shop, as fast as the machine can, with the shipped settings and default keys and tables.

A checkout reads its session, adds to its cart, tries to lock its item's stock, takes an order number, queues a job,
works off another, and writes its order into a table with a global index. Meanwhile, one at a time, a node is killed, a
link is cut, a node joins and a backup runs. The clients use the two nodes that stay up, and retry nothing."""

import collections
import contextlib
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from backup.test_collected_backups import result_of
from harness import ReplyError, encode, eventually, replies
from support.dynamodb_client import Client, index, item
from support.links import LinkedCluster
from support.members import address, commit, gramme_cluster, stage, wait_for_newcomers, wait_settled

WORKERS = 8
AT_ONCE = 25  # checkouts of one worker, whose commands share pipelines
GOODS = 100
LONG_SECONDS = 3600


def exchange(connection, commands):
    connection.send(b"".join(encode(*words) for words in commands))
    return [connection.read_reply() for _ in commands]


class Shop:
    def __init__(self, checkouts):
        self.checkouts = checkouts
        self.customers = max(checkouts // 10, AT_ONCE)
        self.mutex = threading.Lock()
        self.begun = 0
        self.may_end = False
        self.carts = collections.Counter()
        self.numbers, self.jobs = collections.Counter(), collections.Counter()
        self.locks = 0
        self.longest_s = 0

    def next_checkouts(self):
        """The day goes on until its last event is over."""
        with self.mutex:
            if self.begun >= self.checkouts and self.may_end:
                return []
            self.begun += AT_ONCE
            return [(number % self.customers, number * 7 % GOODS) for number in range(self.begun - AT_ONCE, self.begun)]

    def check_out(self, connection, table, checkouts):
        found = exchange(connection, [words for customer, good in checkouts for words in (
            ("GET", f"session:{customer}"), ("HINCRBY", f"cart:{customer}", good, 1),
            ("SET", f"lock:{good}", customer, "NX"), ("INCR", "orders"))])
        assert found[0::4] == [b"%d" % customer for customer, _ in checkouts], "a session is lost"
        locked = [good for (_, good), reply in zip(checkouts, found[2::4]) if reply == "OK"]
        numbers = found[3::4]

        found = exchange(connection, [*(("INCR", f"holders:{good}") for good in locked),
                                      *(("RPUSH", f"jobs:{number % 4}", number) for number in numbers)])
        assert found[:len(locked)] == [1] * len(locked), "a lock was given twice"
        table.put_all("orders", [item(number=str(number), customer=str(customer))
                                 for number, (customer, _) in zip(numbers, checkouts)])

        found = exchange(connection, [*(("LPOP", f"jobs:{number % 4}") for number in numbers),
                                      *(words for good in locked for words in (("DECR", f"holders:{good}"),
                                                                               ("DEL", f"lock:{good}")))])
        assert found[len(numbers):] == [0, 1] * len(locked), "a lock was lost"
        assert None not in found[:len(numbers)], "a job is missing"
        with self.mutex:
            self.carts.update(checkouts)
            self.numbers.update(numbers)
            self.jobs.update(int(job) for job in found[:len(numbers)])
            self.locks += len(locked)

    def work(self, node):
        table = Client(node)
        with node.connect() as connection:
            while checkouts := self.next_checkouts():
                began = time.monotonic()
                self.check_out(connection, table, checkouts)
                self.longest_s = max(self.longest_s, time.monotonic() - began)

    def audit(self, node):
        once = collections.Counter(range(1, self.begun + 1))
        assert self.numbers == once, "an order number was given twice, or skipped"
        assert self.jobs == once, "a job was given twice, or lost"
        carts = replies(node, [encode("HGETALL", f"cart:{customer}") for customer in range(self.customers)])
        assert not any(isinstance(cart, ReplyError) for cart in carts)
        stored = {(customer, int(good)): int(count)
                  for customer, cart in enumerate(carts) for good, count in zip(cart[::2], cart[1::2])}
        assert stored == self.carts, "a cart is wrong"

        def count(**fields):
            pages = Client(node).pages("Scan", TableName="orders", Select="COUNT", **fields)
            return sum(page["Count"] for page in pages)

        assert count(ConsistentRead=True) == self.begun
        eventually(lambda: count(IndexName="by-customer") == self.begun, LONG_SECONDS, "the index has every order")


def disturb(cluster, reach):
    """`reach(share)` waits until that much of the day has passed."""
    first, second, third = cluster.nodes

    def await_health():
        gramme_cluster("wait-healthy", "--timeout", str(LONG_SECONDS), address(first), seconds=LONG_SECONDS)

    reach(0.1, "a node is killed")
    third.kill()
    reach(0.25, "it starts again")
    third.start()
    cluster.wait_ready(LONG_SECONDS)
    await_health()
    reach(0.4, "the link between the clients' nodes is cut")
    cluster.links.cut([first.index], [second.index])
    reach(0.5, "it heals")
    cluster.links.heal()
    await_health()
    reach(0.6, "a node joins")
    newcomer = cluster.add_node([first, second])
    newcomer.start()
    wait_for_newcomers([first, second, third], [newcomer])
    stage(first, "join", newcomer.id)
    wait_settled(first, commit(first), LONG_SECONDS)
    reach(0.85, "a backup runs")
    backups = os.path.join(cluster.folder, "backups")
    result_of("backup", address(first), "--to", backups)
    result_of("backup", "--verify", backups)


def shop_day():
    """CHECKOUTS (3,000,000) at a shop, while a node is killed, a link is cut, a node joins and a backup runs."""
    shop = Shop(int(os.environ.get("CHECKOUTS", 3_000_000)))
    with LinkedCluster(3, room=1, dynamodb=True, shipped=True) as cluster, ThreadPoolExecutor(WORKERS) as pool:
        cluster.wait_in_sync()
        table = Client(cluster.nodes[0])
        table.CreateTable(TableName="orders", BillingMode="PAY_PER_REQUEST",
                          KeySchema=[{"AttributeName": "number", "KeyType": "HASH"}],
                          AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"}
                                                for name in ("number", "customer")],
                          GlobalSecondaryIndexes=[index("by-customer", "customer")])
        table.await_active("orders")
        sessions = [encode("SET", f"session:{customer}", customer, "EX", 86400) for customer in range(shop.customers)]
        assert set(replies(cluster.nodes[0], sessions)) == {"OK"}
        began = time.monotonic()
        workers = [pool.submit(shop.work, cluster.nodes[number % 2]) for number in range(WORKERS)]

        def reach(share, event):
            """Each stretch also lasts for a while if an earlier event has outlasted its share."""
            wanted = max(shop.checkouts * share, shop.begun + shop.checkouts * 0.05)
            while shop.begun < wanted:
                for worker in workers:
                    with contextlib.suppress(TimeoutError):
                        worker.result(0.01)
            print(f"{time.monotonic() - began:.0f} s, {shop.begun:,} checkouts: {event}", flush=True)

        try:
            disturb(cluster, reach)
        except BaseException:
            shop.checkouts = 0
            raise
        finally:
            shop.may_end = True
        for worker in workers:
            worker.result()
        seconds = time.monotonic() - began
        shop.audit(cluster.nodes[-1])
    print(f"{shop.begun:,} checkouts in {seconds:.0f} s with {shop.locks:,} locks, and no error; the slowest "
          f"{AT_ONCE} took {shop.longest_s:.1f} s")
