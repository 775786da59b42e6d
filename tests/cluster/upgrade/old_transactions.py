"""The transactions that write_old_data.py interrupts. Each *writer* has keys of its own and sends numbered transactions
one after another, so its keys must show exactly the acknowledged ones, or one more."""

from harness import encode, replies
from support.dynamodb_client import Client, canonical, index, item, values
from upgrade.old_contents import LINEARIZABLE_PREFIX, STREAM, check_table, expect

LARGE_FIELDS = 300
# They have expired while the clocks were a day ahead, so only the rewinds of their partitions keep them from returning.
REWOUND_KEYS = [f"{LINEARIZABLE_PREFIX}expired:{number}" for number in range(10)]


class KeyWriter:
    """Its keys are spread over the slots of the hash tags. Each transaction also sets a new *marker* key in each of
    those slots, by which the stores show how far its commit has come."""

    def __init__(self, name, tags, acknowledged=0):
        self.name, self.tags, self.acknowledged = name, tags, acknowledged

    def key(self, position, suffix):
        return f"{self.name}:{{{self.tags[position % len(self.tags)]}}}:{suffix}"

    def keys(self):
        return [self.key(*pair) for pair in enumerate(("count", "list", "set", "hash", "scores", "stream"))]

    def markers(self, number):
        return [self.key(position, number).encode() for position in range(len(self.tags))]

    def prepare(self, node):
        """The hash of each kind's first writer is a tree of several nodes."""
        if self.name.endswith("0"):
            node.ask("HSET", self.keys()[3], *(word for field in range(LARGE_FIELDS) for word in (field, "x" * 50)))

    def commit_next(self, node):
        number = self.acknowledged + 1
        count, items, members, fields, scores, stream = self.keys()
        commands = [("MULTI",), ("INCR", count), ("RPUSH", items, number), ("SADD", members, number),
                    ("SREM", members, number - 1), ("HINCRBY", fields, "sum", number), ("HDEL", fields, number),
                    ("ZINCRBY", scores, 1, "total"), ("XADD", stream, f"{number}-1", "number", number),
                    *(("SET", marker, number) for marker in self.markers(number)), ("EXEC",)]
        with node.connect() as connection:
            connection.send(b"".join(encode(*words) for words in commands))
            results = [connection.read_reply() for _ in commands][-1]
        assert results[0] == number, results
        self.acknowledged = number

    def check(self, node):
        """Afterwards the transaction that was in doubt counts as acknowledged, or as never sent."""
        count, items, members, fields, scores, stream = self.keys()
        done = int(replies(node, [encode("GET", count)])[0] or 0)
        assert done in (self.acknowledged, self.acknowledged + 1), (self.name, self.acknowledged, done)
        numbers = [b"%d" % number for number in range(1, done + 1)]
        expect(node, [
            (("LRANGE", items, 0, -1), numbers), (("SMEMBERS", members), numbers[-1:]),
            (("HGET", fields, "sum"), b"%d" % sum(range(done + 1)) if done else None),
            (("HLEN", fields), (LARGE_FIELDS - done if self.name.endswith("0") else 0) + (done > 0)),
            (("ZSCORE", scores, "total"), numbers[-1] if done else None),
            (("XRANGE", stream, "-", "+"), [[number + b"-1", [b"number", number]] for number in numbers]),
            *((("MGET", *self.markers(number)), [value] * len(self.tags))
              for number, value in enumerate([*numbers, None], 1))])
        self.acknowledged = done


class FreshKeyWriter:
    """Each of its writes sets `width` new linearizable keys. With one key it is a SET, and no transaction."""

    def __init__(self, name, width, acknowledged=0):
        self.name, self.width, self.acknowledged = name, width, acknowledged

    def markers(self, number):
        return [f"{LINEARIZABLE_PREFIX}{self.name}:{number}:{position}".encode() for position in range(self.width)]

    def commit_next(self, node):
        number = self.acknowledged + 1
        with node.connect() as connection:
            connection.command("MSET" if self.width > 1 else "SET",
                               *(word for key in self.markers(number) for word in (key, number)))
        self.acknowledged = number

    def check(self, node, outcome):
        """`outcome` is that of the write in doubt: "committed", "aborted", or None if it may end either way."""
        for number in range(1, self.acknowledged + 2):
            found = [node.ask("GET", key) for key in self.markers(number)]
            whole, absent = [b"%d" % number] * self.width, [None] * self.width
            allowed = {"committed": [whole], "aborted": [absent], None: [whole, absent]}
            assert found in allowed[outcome if number > self.acknowledged else "committed"], (self.name, number, found)


class ItemWriter:
    """Each transaction raises the counts of three items in the table `ledger`."""

    def __init__(self, name, acknowledged=0):
        self.name, self.acknowledged = name, acknowledged

    def ids(self):
        return [f"{self.name}:{number}" for number in range(3)]

    def items(self):
        return [item(id=name, commits=self.acknowledged) for name in self.ids()]

    def prepare(self, node):
        Client(node).put_all("ledger", self.items())

    def commit_next(self, node):
        Client(node).TransactWriteItems(TransactItems=[
            {"Update": {"TableName": "ledger", "Key": item(id=name), "UpdateExpression": "ADD commits :one",
                        "ExpressionAttributeValues": values(one=1)}} for name in self.ids()])
        self.acknowledged += 1

    def check(self, node):
        client = Client(node)
        found = [client.GetItem(TableName="ledger", Key=item(id=name), ConsistentRead=True)["Item"]
                 for name in self.ids()]
        done = int(found[0]["commits"]["N"])
        assert done in (self.acknowledged, self.acknowledged + 1), (self.name, self.acknowledged, done)
        self.acknowledged = done
        assert found == self.items(), found


def create_ledger(node):
    Client(node).create("ledger", ["id"], {"id": "S", "commits": "N"}, StreamSpecification=STREAM,
                        GlobalSecondaryIndexes=[index("by_commits", "commits")])


def check_ledger(node, writers):
    items = canonical(each for writer in writers if isinstance(writer, ItemWriter) for each in writer.items())
    if items:
        check_table(Client(node), "ledger", items, "by_commits")
        assert canonical(Client(node).replay_stream("ledger")) == items


def writer_from(fields):
    return KeyWriter(**fields) if "tags" in fields else ItemWriter(**fields)


class LargeRename:
    """The set is too large for a redo record. The record only deletes the source, if the destination was written."""
    NAME = "rename"
    MEMBERS = [b"%02000d" % number for number in range(300)]

    @classmethod
    def prepare(cls, node):
        node.ask("SADD", "source", *cls.MEMBERS)

    @staticmethod
    def commit(node):
        node.ask("RENAME", "source", "destination")

    @staticmethod
    def is_torn(written, redo_pieces):
        has_record = any(each.has_condition for each in redo_pieces)
        return has_record and b"destination" in written and b"source" not in written

    @classmethod
    def check(cls, node):
        assert node.ask("EXISTS", "source") == 0
        assert sorted(node.ask("SMEMBERS", "destination")) == cls.MEMBERS


class LargeMset:
    """Its redo record has several pieces."""
    NAME = "mset"
    VALUES = {b"large:%d" % number: b"%d" % number * 400_000 for number in range(6)}

    @classmethod
    def prepare(cls, node):
        node.ask("MSET", *(word for key in cls.VALUES for word in (key, "old")))

    @classmethod
    def commit(cls, node):
        node.ask("MSET", *(word for pair in cls.VALUES.items() for word in pair))

    @classmethod
    def is_torn(cls, written, redo_pieces):
        return 0 < len(written & set(cls.VALUES)) < len(cls.VALUES) and any(each.count > 1 for each in redo_pieces)

    @classmethod
    def check(cls, node):
        wrong = [key for key, value in cls.VALUES.items() if node.ask("GET", key) != value]
        assert not wrong, wrong


LARGE_COMMITS = {kind.NAME: kind for kind in (LargeRename, LargeMset)}
