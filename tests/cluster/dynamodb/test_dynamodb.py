"""The operations of the DynamoDB API on three real nodes with two shards each."""

import base64
import decimal
import itertools
import json
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, ReplyError, run_tests_on, wait_until
from limits.test_memory_bounds import peak_mib_of
from support.dynamodb_client import ApiError, Client, canonical, definitions, index, item, typed, values

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


def clients_of(cluster):
    return [Client(node) for node in cluster.nodes]


def test_the_first_tables_can_be_created_together(cluster):
    clients = clients_of(cluster)
    assert clients[0].ListTables() == {"TableNames": []}
    assert clients[0].error_of("GetItem", TableName="first0", Key=item(id="a")).name == "ResourceNotFoundException"
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda number: clients[number].create(f"first{number}", ["id"], {"id": "S"}), range(3)))
    assert clients[1].ListTables(Limit=2) == {"TableNames": ["first0", "first1"], "LastEvaluatedTableName": "first1"}
    assert clients[2].ListTables(ExclusiveStartTableName="first1") == {"TableNames": ["first2"]}


def test_every_type_comes_back(cluster):
    client = Client(cluster.nodes[0])
    client.create("types", ["id"], {"id": "B"})
    stored = {
        "id": {"B": "AP8="}, "text": {"S": 'é\0"\\<\n😀'}, "empty": {"S": ""}, "no": {"BOOL": False}, "exact":
        {"N": "-0." + "0" * 50 + "12345678901234567890123456789012345678"}, "none": {"NULL": True}, "numbers":
        {"NS": ["-1", "2.5"]}, "binaries": {"BS": ["", "+/8="]}, "deep": typed({"a": [{"b": {"c"}}, []]})
    }
    client.PutItem(TableName="types", Item={**stored, "hundred": {"N": "+1.00e2"}})
    assert client.GetItem(TableName="types", Key={"id": stored["id"]})["Item"] == {**stored, "hundred": {"N": "100"}}


def test_one_update_has_every_kind_of_action(cluster):
    client = Client(cluster.nodes[1])
    client.create("updates", ["id"], {"id": "S"})
    client.PutItem(TableName="updates", Item=item(id="a", n=decimal.Decimal("0.1"), l=[0, 1, 2], s={"x", "y"},
                                                  m={"k": 1}))
    reply = client.UpdateItem(
        TableName="updates", Key=item(id="a"), ReturnValues="ALL_NEW", ReturnConsumedCapacity="TOTAL",
        UpdateExpression="set n = n + :n, m.was = n, l[9] = :n, c = list_append(if_not_exists(c, :l), l) "
                         "REMOVE l[0], l[2], m.k ADD total1 :n DELETE s :s",
        ConditionExpression="size(l) = :three AND NOT contains(s, :z) OR attribute_not_exists(id)",
        ExpressionAttributeValues=values(n=decimal.Decimal("0.2"), l=["new"], s={"x"}, three=3, z="z"))
    fifth = decimal.Decimal("0.2")
    assert reply["Attributes"] == item(id="a", n=decimal.Decimal("0.3"), l=[1, fifth], s={"y"}, total1=fifth,
                                       m={"was": decimal.Decimal("0.1")}, c=["new", 0, 1, 2])
    assert reply["ConsumedCapacity"] == {"TableName": "updates", "CapacityUnits": 1}
    error = client.error_of("DeleteItem", TableName="updates", Key=item(id="a"), Expected={"n": {"Exists": False}},
                            ReturnValuesOnConditionCheckFailure="ALL_OLD")
    assert (error.name, error.body["Item"]) == ("ConditionalCheckFailedException", reply["Attributes"])


def test_an_update_that_only_removes_creates_no_item(cluster):
    client = Client(cluster.nodes[0])
    client.create("jobs", ["id"], {"id": "S"}, StreamSpecification=STREAM)
    key = {"TableName": "jobs", "Key": item(id="a")}
    for update in ({"UpdateExpression": "REMOVE v, w", "ConditionExpression": "attribute_not_exists(v)"},
                   {"UpdateExpression": "DELETE s :s REMOVE v", "ExpressionAttributeValues": values(s={"x"})}):
        assert client.UpdateItem(**key, **update, ReturnValues="ALL_NEW") == {}
        client.TransactWriteItems(TransactItems=[{"Update": key | update}])
    assert client.GetItem(**key, ConsistentRead=True) == {} and not list(client.stream_records("jobs"))
    for update in {}, {"UpdateExpression": "REMOVE v"}:
        assert client.UpdateItem(**key, **update, ReturnValues="ALL_NEW") == {"Attributes": item(id="a")}


def test_half_a_surrogate_pair_becomes_a_question_mark(cluster):
    client = Client(cluster.nodes[0])
    client.create("halves", ["id"], {"id": "S"})
    pieces = ["\ud83d", "\udbff", "\udc00", "\ud7ff", "…", "a", '"', "\\", "\\ud83d", ""]
    sent = ["".join(three) for three in itertools.product(pieces, repeat=3)]
    wanted = [text.encode(errors="replace").decode() for text in json.loads(json.dumps(sent))]
    body = json.dumps({"TableName": "halves", "Item": item(id="a", **{"\ud83d…": sent})})
    client.send("PutItem", body.replace("dbff", "DBFF").encode())
    assert client.items("Scan", TableName="halves", ConsistentRead=True) == [item(id="a", **{"?…": wanted})]


def test_an_empty_key_makes_a_transaction_invalid(cluster):
    client = Client(cluster.nodes[0])
    client.create("keyed", ["id"], {"id": "S", "g": "S"}, GlobalSecondaryIndexes=[index("by_g", "g")])
    update = {"Key": item(id="a"), "UpdateExpression": "SET g = :g", "ExpressionAttributeValues": values(g="")}
    for kind, fields, name in (("Delete", {"Key": item(id="")}, "Validation"), ("Update", update, "Validation"),
                               ("Put", {"Item": item(id="a", g="")}, "Validation"),
                               ("Delete", {"Key": item(id=1)}, "TransactionCanceled")):
        error = client.error_of("TransactWriteItems", TransactItems=[{kind: {"TableName": "keyed", **fields}}])
        assert error.name == f"{name}Exception", error


def test_queries_follow_the_order_of_keys(cluster):
    client = Client(cluster.nodes[2])
    client.create("ordered", ["pk", "sk"], {"pk": "S", "sk": "B", "n": "N"},
                  LocalSecondaryIndexes=[index("by_n", "pk", "n", projection="KEYS_ONLY")])
    chance = random.Random(1)
    keys = sorted({bytes(chance.choices(b"\0\1a\xff", k=chance.randint(1, 4))) for _ in range(200)})

    def binary(data):
        return {"B": base64.b64encode(data).decode()}

    client.put_all("ordered",
                   [{**item(pk=pk, n=decimal.Decimal(chance.randint(-30, 30)) / 4, more=1), "sk": binary(key)}
                    for pk in ("p", "p\0") for key in keys])
    conditions = {
        "sk < :a": lambda key, a: key < a, "sk <= :a": lambda key, a: key <= a, ":a < sk": lambda key, a: key > a,
        "sk >= :a": lambda key, a: key >= a, "sk = :a": lambda key, a: key == a, "begins_with(sk, :a)":
        bytes.startswith, "sk BETWEEN :a AND :a": lambda key, a: key == a
    }
    for (text, holds), bound in ((pair, bound) for pair in conditions.items()
                                 for bound in (b"\0", b"a", b"\xff", b"\1\0")):
        forwards = chance.random() < 0.5
        found = client.items("Query", TableName="ordered", KeyConditionExpression=f"pk = :pk AND {text}", Limit=17,
                             ExpressionAttributeValues={**values(pk="p"), ":a":
                                                        binary(bound)}, ScanIndexForward=forwards)
        assert [each["sk"]
                for each in found] == [binary(key) for key in keys[::1 if forwards else -1] if holds(key, bound)]
    by_number = {"TableName": "ordered", "IndexName": "by_n", "KeyConditionExpression": "pk = :pk", "Limit": 7,
                 "ExpressionAttributeValues": values(pk="p")}
    found = client.items("Query", **by_number)
    numbers = [decimal.Decimal(each["n"]["N"]) for each in found]
    assert numbers == sorted(numbers) and len(numbers) == len(keys) and set(found[0]) == {"pk", "sk", "n"}
    assert client.items("Query", **by_number, ProjectionExpression="more") == [item(more=1)] * len(keys)


def test_the_segments_of_a_scan_have_every_item_once(cluster):
    client = Client(cluster.nodes[0])
    client.create("scanned", ["id"], {"id": "N"}, buckets=64)
    stored = [item(id=number, text="x" * (50_000 if number % 10 == 0 else 1)) for number in range(300)]
    client.put_all("scanned", stored)
    pages = list(client.pages("Scan", TableName="scanned", Select="COUNT"))
    assert len(pages) == 2 and sum(page["Count"] for page in pages) == 300, "a page ends after 1 MB, and no sooner"
    found = [each for segment in range(7)
             for each in client.items("Scan", TableName="scanned", Segment=segment, TotalSegments=7, Limit=20)]
    assert canonical(found) == canonical(stored)
    assert client.DescribeTable(TableName="scanned")["Table"]["ItemCount"] == 300


def test_a_transaction_is_whole_and_its_token_pays_once(cluster):
    first, second, _ = clients_of(cluster)
    first.create("bank", ["id"], {"id": "N"})
    first.put_all("bank", [item(id=number, balance=10) for number in range(100)])

    def changes(amount):
        return [{
            "Update": {
                "TableName": "bank", "Key": item(id=number), "UpdateExpression": "ADD balance :a",
                "ConditionExpression": "balance >= :least", "ExpressionAttributeValues":
                values(a=amount if number else -amount, least=0 if number else amount)
            }
        } for number in range(100)]

    for client in (first, second):
        client.TransactWriteItems(TransactItems=changes(7), ClientRequestToken="once")
    error = second.error_of("TransactWriteItems", TransactItems=changes(1), ClientRequestToken="once")
    assert error.name == "IdempotentParameterMismatchException"
    reasons = second.error_of("TransactWriteItems", TransactItems=changes(7)).body["CancellationReasons"]
    assert [reason["Code"] for reason in reasons] == ["ConditionalCheckFailed"] + ["None"] * 99
    read = first.TransactGetItems(TransactItems=[{"Get": {"TableName": "bank", "Key": item(id=number)}}
                                                 for number in range(100)])
    assert [each["Item"]["balance"]["N"] for each in read["Responses"]] == ["3"] + ["17"] * 99


def test_every_node_follows_a_change_of_the_table(cluster):
    """Each node has cached the definition before the change."""
    first, second, third = clients = clients_of(cluster)
    first.create("changing", ["id"], {"id": "N"})
    for number, client in enumerate(clients):
        client.put_all("changing", [item(id=100 * number + i, owner=f"o{i % 5}" if i % 9 else i) for i in range(100)])
    first.UpdateTable(TableName="changing", AttributeDefinitions=definitions(owner="S"),
                      GlobalSecondaryIndexUpdates=[{"Create": index("by_owner", "owner")}])
    second.PutItem(TableName="changing", Item=item(id=1, owner="moved"))
    assert "Type mismatch for Index Key" in third.error_of("PutItem", TableName="changing", Item=item(id=2,
                                                                                                      owner=2)).message
    first.await_active("changing")
    expected = canonical(each for each in first.items("Scan", TableName="changing") if "S" in each["owner"])
    for client in clients:
        wait_until(lambda: canonical(client.items("Scan", TableName="changing", IndexName="by_owner")) == expected,
                   "the index")
    first.DeleteTable(TableName="changing")
    assert second.error_of("PutItem", TableName="changing", Item=item(id=1)).name == "ResourceNotFoundException"
    first.create("changing", ["other"], {"other": "S"})
    third.PutItem(TableName="changing", Item=item(other="key"))
    assert second.items("Scan", TableName="changing", ConsistentRead=True) == [item(other="key")]


def test_a_write_waits_briefly_for_its_global_index(cluster):
    """A write gives up after 50 ms. Each item has its own bucket, so no write meets an earlier one's late delivery."""
    client = Client(cluster.nodes[0])
    client.create("prompt", ["id"], {"id": "N", "owner": "N"}, buckets=1024,
                  GlobalSecondaryIndexes=[index("by_owner", "owner")])
    condition = {"owner": {"ComparisonOperator": "EQ", "AttributeValueList": [typed(0)]}}
    for number in range(12):
        began = time.monotonic()
        client.PutItem(TableName="prompt", Item=item(id=number, owner=number))
        may_have_given_up = time.monotonic() - began >= 0.05
        condition["owner"]["AttributeValueList"] = [typed(number)]
        found = client.items("Query", TableName="prompt", IndexName="by_owner", KeyConditions=condition,
                             ProjectionExpression="id")
        assert found == [item(id=number)] or (may_have_given_up and found == [])


def test_expired_items_leave_the_table_its_index_and_its_stream(cluster):
    client = Client(cluster.nodes[1])
    client.create("sessions", ["id"], {"id": "S", "kind": "S"}, StreamSpecification=STREAM,
                  GlobalSecondaryIndexes=[index("by_kind", "kind")])
    now = int(time.time())
    kept = [
        item(id=name, kind="k", ends=ends)
        for name, ends in (("later", now + 3600), ("ancient", 1), ("text", str(now - 9)))
    ]
    client.put_all("sessions", [*kept, item(id="before", kind="k", ends=now - 9)])
    client.UpdateTimeToLive(TableName="sessions", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
    client.put_all("sessions", [*kept, item(id="after", kind="k", ends=now - 9)])
    for options in ({"ConsistentRead": True}, {"IndexName": "by_kind"}):
        wait_until(lambda: canonical(client.items("Scan", TableName="sessions", **options)) == canonical(kept),
                   "the expiry")
    assert canonical(client.replay_stream("sessions")) == canonical(kept)
    removals = [record for record in client.stream_records("sessions") if record["eventName"] == "REMOVE"]
    assert [record["userIdentity"]["Type"] for record in removals] == ["Service"] * 2


def test_a_stream_is_read_from_any_position_until_it_ends(cluster):
    first, second, _ = clients_of(cluster)
    first.create("logged", ["id"], {"id": "N"}, buckets=1)
    second.PutItem(TableName="logged", Item=item(id=0))
    arn = first.UpdateTable(TableName="logged", StreamSpecification=STREAM)["TableDescription"]["LatestStreamArn"]
    (shard,) = first.DescribeStream(StreamArn=arn)["StreamDescription"]["Shards"]

    def read_from(kind, **number):
        return second.GetShardIterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType=kind,
                                       **number)["ShardIterator"]

    def ids_at(iterator):
        return [
            int(record["dynamodb"]["Keys"]["id"]["N"])
            for record in second.GetRecords(ShardIterator=iterator)["Records"]
        ]

    for number in (1, 2):
        second.PutItem(TableName="logged", Item=item(id=number))
    latest = read_from("LATEST")
    second.PutItem(TableName="logged", Item=item(id=3))
    middle = list(first.stream_records("logged"))[1]["dynamodb"]["SequenceNumber"]
    assert (ids_at(read_from("TRIM_HORIZON")), ids_at(latest)) == ([1, 2, 3], [3])
    assert ids_at(read_from("AT_SEQUENCE_NUMBER", SequenceNumber=middle)) == [2, 3]
    assert ids_at(read_from("AFTER_SEQUENCE_NUMBER", SequenceNumber=middle)) == [3]
    first.UpdateTable(TableName="logged", StreamSpecification={"StreamEnabled": False})
    second.PutItem(TableName="logged", Item=item(id=4))
    assert ids_at(latest) == [3] and "NextShardIterator" not in second.GetRecords(ShardIterator=latest)


def test_partiql(cluster):
    client = Client(cluster.nodes[0])
    client.create("music", ["artist", "track"], {"artist": "S", "track": "N"})

    def run(statement, **more):
        return client.ExecuteStatement(Statement=statement, **more)

    client.ExecuteTransaction(TransactStatements=[
        {"Statement": "INSERT INTO music VALUE {'artist': ?, 'track': ?, 'tags': <<'a'>>, 'about': {'title': 'It''s'}}",
         "Parameters": [typed(artist), typed(track)]} for artist in "abc" for track in range(3)])
    changed = run("UPDATE music SET tags = set_add(tags, <<'b'>>) SET plays = 1 + 1 REMOVE about "
                  "WHERE artist = 'a' AND track = 1 AND plays IS MISSING RETURNING ALL NEW *")
    assert changed["Items"] == [item(artist="a", track=1, tags={"a", "b"}, plays=2)]
    found, token = [], {}
    while token is not None:
        page = run(
            "SELECT artist, about.title FROM \"music\" WHERE artist IN ['a', 'c'] AND track >= 1 "
            "ORDER BY artist DESC, track DESC", Limit=3, **token)
        found += page["Items"]
        token = {"NextToken": page["NextToken"]} if "NextToken" in page else None
    assert found == [item(artist="c", title="It's")] * 2 + [item(artist="a", title="It's"), item(artist="a")]
    responses = client.BatchExecuteStatement(
        Statements=[{"Statement": statement}
                    for statement in ("DELETE FROM music WHERE artist = 'b' AND track = 0",
                                      "DELETE FROM music WHERE artist = 'b'",
                                      "INSERT INTO music VALUE {'artist': 'b', 'track': 1}",
                                      "UPDATE music SET x = 1 WHERE artist = 'z' AND track = 0")])
    assert [each.get("Error", {}).get("Code") for each in responses["Responses"]] == [
        None, "ValidationError", "DuplicateItem", "ConditionalCheckFailed"]
    assert len(run("select * from music where plays is missing or plays <> 2")["Items"]) == 7


def test_the_largest_requests_are_served(cluster):
    client = Client(cluster.nodes[2])
    client.create("large", ["id"], {"id": "N"}, buckets=64)
    stored = [item(id=number, text="x" * 409_000) for number in range(42)]
    client.put_all("large", stored[:32])
    client.TransactWriteItems(TransactItems=[{"Put": {"TableName": "large", "Item": each}} for each in stored[32:]])
    keys = [item(id=number) for number in range(42)]
    batch = client.BatchGetItem(RequestItems={"large": {"Keys": keys, "ConsistentRead": True}})
    rest = client.BatchGetItem(RequestItems=batch["UnprocessedKeys"])
    assert batch["UnprocessedKeys"]["large"]["ConsistentRead"] and rest["UnprocessedKeys"] == {}
    assert batch["Responses"]["large"] + rest["Responses"]["large"] == stored
    client.DeleteTable(TableName="large")


def test_bad_requests_are_refused_and_write_nothing(cluster):
    client = Client(cluster.nodes[0])
    client.create("strict", ["id"], {"id": "S"})
    nested = typed(1)
    for _ in range(33):
        nested = {"L": [nested]}
    refused = {"Nesting Levels": {"Item": {**item(id="a"), "deep": nested}},
               "Item size has exceeded": {"Item": item(id="a", text="x" * 409_600)},
               "38 significant digits": {"Item": item(id="a", n=10 ** 39 + 1)},
               "nested too deeply": {"Item": item(id="a"), "ConditionExpression": "(" * 2000 + "a" + ")" * 2000},
               "reserved keyword: name": {"Item": item(id="a"), "ConditionExpression": "attribute_exists(name)"},
               "Expected an object but found a list at Item": {"Item": []}}
    for message, fields in refused.items():
        assert message in client.error_of("PutItem", TableName="strict", **fields).message, message
    good = json.dumps({"TableName": "strict", "Item": item(id="é")}, ensure_ascii=False)
    for body in (b"", b"[]", b"[" * 100_000, good.encode()[:-1], good.encode("latin-1"), good.encode("utf-16")):
        try:
            raise AssertionError(client.send("PutItem", body))
        except ApiError as error:
            assert error.name == "SerializationException", error
    assert client.items("Scan", TableName="strict", ConsistentRead=True) == []
    client.send("PutItem", good.encode("utf-8-sig"))


def test_requests_stay_within_the_memory_of_a_small_node(_):
    with Cluster(1, settings={"memory-limit": "64mb"}, dynamodb=True) as small:
        client = Client(small.nodes[0])
        client.create("wide", ["id"], {"id": "N"})
        try:
            raise AssertionError(client.send("PutItem", b'{"Item": [' + b"0," * 1_500_000 + b"0]}"))
        except ApiError as error:
            assert "too many JSON values for the node's memory" in error.message, error
        client.PutItem(TableName="wide", Item=item(id=1, numbers=list(range(50_000))))


def test_many_large_reads_do_not_pile_up_at_the_replicas(_):
    def read(_):
        try:
            return len(Client(small.nodes[0]).BatchGetItem(RequestItems=request)["Responses"]["big"])
        except ApiError as error:
            assert error.name == "ThrottlingException" and "BUSY" not in error.message, error
            return 0

    keys = [item(id=number) for number in range(40)]
    request = {"big": {"Keys": keys, "ProjectionExpression": "id"}}
    with Cluster(4, settings={"memory-limit": "128mb"}, dynamodb=True) as small, ThreadPoolExecutor(60) as pool:
        client = Client(small.nodes[0])
        client.create("big", ["id"], {"id": "N"}, buckets=16)
        for key in keys:
            client.PutItem(TableName="big", Item=key | item(text="x" * 400_000))
        assert sum(pool.map(read, range(60))) > 0
        assert all(peak_mib_of(node) < 192 for node in small.nodes[1:])
        assert read(None) == len(keys)


def test_redis_clients_can_neither_see_nor_flush_tables(cluster):
    client = Client(cluster.nodes[0])
    client.create("hidden", ["id"], {"id": "N"})
    stored = [item(id=number) for number in range(50)]
    client.put_all("hidden", stored)
    node = cluster.nodes[1]
    assert (node.ask("DBSIZE"), node.ask("KEYS", "*"), node.ask("RANDOMKEY")) == (0, [], None)
    mark = bytes.fromhex("fddb1e9a04c68fff")
    for words in (("DEL", mark + b"catalogue"), ("EVAL", "return redis.call('DEL', ARGV[1])", 0, mark + b"catalogue"),
                  ("GRAMME.KEYSPACE", "SET", mark, "consistency", "eventual")):
        try:
            raise AssertionError(node.ask(*words))
        except ReplyError as error:
            assert "DynamoDB tables" in str(error), error
    assert node.ask("FLUSHALL") == "OK"
    client.PutItem(TableName="hidden", Item=item(id=50))
    for each in cluster.nodes:
        each.kill()
        each.start()
    cluster.wait_ready()
    found = Client(cluster.nodes[2]).items("Scan", TableName="hidden", ConsistentRead=True)
    assert canonical(found) == canonical([*stored, item(id=50)])


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, settings={"shards": 2}, dynamodb=True), globals()))
