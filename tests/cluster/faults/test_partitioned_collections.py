"""A cluster cut in two, and people who go on shopping, playing and queueing on both sides. When it is one again all nodes
show the same: no addition is gone, and what was removed by somebody who had seen it does not come back."""

import sys

from harness import run_tests, wait_until
from support.links import LinkedCluster

SETTINGS = {"exchange-period-ms": 1000}
# What takes something away from a queue, or asks first, needs R owners: for these the side that has one of three is enough.
READS_ONE = {**SETTINGS, "read-quorum": 1}
SHOWN = [("HGETALL", "cart"), ("ZRANGE", "board", 0, -1, "WITHSCORES"), ("SMEMBERS", "friends"),
         ("LRANGE", "queue", 0, -1)]


class TwoSides:
    def __init__(self, cluster):
        self.cluster = cluster
        self.clients = [node.connect() for node in cluster.nodes]

    def found(self):
        """What each node shows: an owner what it holds itself."""
        return [[client.command(*question) for question in SHOWN] for client in self.clients]

    def all_show_the_same(self):
        found = self.found()
        return all(found[0]) and all(each == found[0] for each in found)

    def replicas_agree(self, keys):
        return all(len({copy.get("context") for copy in copies if copy["role"] == b"owner"}) == 1
                   for copies in self.cluster.nodes[0].explain(keys))

    def cut(self):
        self.cluster.links.cut([0, 1], [2, 3])
        wait_until(lambda: all(node.info("cluster")["gramme_members_reachable"] == "2" for node in self.cluster.nodes),
                   "both sides know that they are alone")

    def heal(self):
        self.cluster.links.heal()
        wait_until(lambda: all(node.info("cluster")["gramme_members_reachable"] == "4" for node in self.cluster.nodes),
                   "the nodes reach each other")
        wait_until(self.all_show_the_same, "all show the same")

    def say(self, node, line):
        return self.clients[node].command(*line.split())

    def shown(self):
        cart, board, friends, queue = self.found()[0]
        return dict(zip(cart[::2], cart[1::2])), dict(zip(board[::2], board[1::2])), set(friends), queue


def begin(*lines):
    sides = TwoSides(LinkedCluster(4, settings=READS_ONE))
    for line in lines:
        sides.say(0, line)
    wait_until(lambda: sides.replicas_agree([line.split()[1] for line in lines]), "all owners have seen it")
    return sides


def test_additions_stay_and_removals_hold():
    sides = begin("HSET cart apples 1 pears 2 plums 3", "ZADD board 10 ann 20 bob 30 cid", "SADD friends ann bob cid",
                  "RPUSH queue a b c d")
    sides.cut()
    left = ["HDEL cart apples", "HSET cart milk 1", "HINCRBY cart plums 2",
            "ZINCRBY board 5 ann", "ZADD board 7 dan", "ZREM board bob",
            "SREM friends ann", "SADD friends dan", "SADD friends both",
            "LPOP queue", "LREM queue 1 c"]
    right = ["HSET cart bread 1", "HINCRBY cart plums 4",
             "ZINCRBY board 3 ann", "ZADD board 8 eve", "ZINCRBY board 1.5 cid",
             "SREM friends bob", "SADD friends eve", "SADD friends both",
             "LPOP queue", "RPOP queue"]
    for number, (one, other) in enumerate(zip(left + [""], right + ["", ""])):
        for node, line in ((number % 2, one), (2 + number % 2, other)):
            if line:
                sides.say(node, line)
    for number in range(20):
        sides.say(number % 2, f"RPUSH queue left:{number}")
        sides.say(2 + number % 2, f"RPUSH queue right:{number}")
    sides.heal()
    cart, board, friends, queue = sides.shown()
    assert cart == {b"pears": b"2", b"plums": b"9", b"milk": b"1", b"bread": b"1"}, cart
    assert board == {b"ann": b"18", b"cid": b"31.5", b"dan": b"7", b"eve": b"8"}, board
    assert friends == {b"cid", b"dan", b"eve", b"both"}, friends
    assert queue[0] == b"b" and len(queue) == 41, queue
    for side in (b"left:", b"right:"):
        assert [item for item in queue if item.startswith(side)] == [side + b"%d" % number for number in range(20)], queue


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
