"""DynamoDB tables in the hands of an operator: backups, imports, exports, regions and the status page. Requests go
through GRAMME.DYNAMODB, so the nodes have no DynamoDB port."""

import base64
import gzip
import hashlib
import json
import pathlib
import re
import sys
import time
import urllib.error
import urllib.request

from backup.test_backup import Folder, address, gramme
from backup.test_collected_backups import collect, kinds, restore, result_of
from harness import Cluster, ReplyError, run_tests, wait_until
from support.regions import RegionCluster

SMALL = {"shards": 1, "partitions": 16}
ALONE = {**SMALL, "replicas": 1}
TAGS = [{"Key": "gramme:buckets", "Value": "2"}, {"Key": "team", "Value": "shop"}]
EVERY_TYPE = {"id": {"S": "é\n\0\"😀"}, "n": {"N": "-1.2345678901234567890123456789012345678"}, "b": {"B": "AP8="},
              "m": {"M": {"l": {"L": [{"NULL": True}, {"BOOL": False}, {"S": ""}]}}}, "ss": {"SS": ["a", "b"]},
              "ns": {"NS": ["1", "2"]}, "bs": {"BS": ["AA=="]}}


def attempt(node, operation, **fields):
    status, body = node.ask("GRAMME.DYNAMODB", operation, json.dumps(fields))
    return status, json.loads(body)


def call(node, operation, **fields):
    status, reply = attempt(node, operation, **fields)
    assert status == 200 and not reply.get("UnprocessedItems"), reply
    return reply


def keys(*names):
    return [{"AttributeName": name, "KeyType": role} for name, role in zip(names, ("HASH", "RANGE"))]


def strings(*names):
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


def index(name, *key_names, **projection):
    return {"IndexName": name, "KeySchema": keys(*key_names), "Projection": projection or {"ProjectionType": "ALL"}}


def create(node, table, **fields):
    call(node, "CreateTable", **{"TableName": table, "KeySchema": keys("id"), "AttributeDefinitions": strings("id"),
                                 "BillingMode": "PAY_PER_REQUEST", "Tags": TAGS, **fields})


def item(name, **texts):
    return {attribute: {"S": str(text)} for attribute, text in {"id": name, **texts}.items()}


def put(node, table, items):
    for first in range(0, len(items), 25):
        batch = [{"PutRequest": {"Item": one}} for one in items[first:first + 25]]
        call(node, "BatchWriteItem", RequestItems={table: batch})


def in_order(items):
    return sorted(items, key=lambda one: json.dumps(one, sort_keys=True))


def scan(node, table, **fields):
    page = call(node, "Scan", TableName=table, **fields)
    if "LastEvaluatedKey" not in page:
        return in_order(page["Items"])
    return in_order(page["Items"] + scan(node, table, **{**fields, "ExclusiveStartKey": page["LastEvaluatedKey"]}))


def describe(node, table):
    return call(node, "DescribeTable", TableName=table)["Table"]


def definition(node, table):
    """Everything about a table that a restore keeps."""
    found = describe(node, table)
    for part in (found, *found.get("GlobalSecondaryIndexes", []), *found.get("LocalSecondaryIndexes", [])):
        for name in ("TableId", "CreationDateTime", "LatestStreamArn", "LatestStreamLabel", "ItemCount",
                     "TableSizeBytes", "IndexSizeBytes"):
            part.pop(name, None)
    return (found, call(node, "DescribeTimeToLive", TableName=table),
            call(node, "ListTagsOfResource", ResourceArn=found["TableArn"]))


def create_orders(node):
    """Returns the items. One of them predates an index, and has a number under its key."""
    create(node, "orders", KeySchema=keys("id", "line"), AttributeDefinitions=strings("id", "line", "day", "shop"),
           LocalSecondaryIndexes=[index("by-day", "id", "day", ProjectionType="KEYS_ONLY")],
           GlobalSecondaryIndexes=[index("by-shop", "shop", ProjectionType="INCLUDE", NonKeyAttributes=["day"])],
           StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}, DeletionProtectionEnabled=True,
           TableClass="STANDARD_INFREQUENT_ACCESS", WarmThroughput={"ReadUnitsPerSecond": 15000})
    items = [item(n % 7, line=n, day=n % 3, shop=n % 5, late=n) for n in range(30)]
    items.append({**EVERY_TYPE, "line": {"S": "1"}, "late": {"N": "1"}})
    put(node, "orders", items)
    call(node, "UpdateTimeToLive", TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})
    call(node, "UpdateTable", TableName="orders", AttributeDefinitions=strings("late", "shop", "day"),
         GlobalSecondaryIndexUpdates=[{"Create": index("by-late") | {"KeySchema": keys("shop") + keys("late", "day"),
                                                                     "WarmThroughput": {"ReadUnitsPerSecond": 5}}}])
    wait_until(lambda: describe(node, "orders")["TableStatus"] == "ACTIVE", "the index is built")
    return in_order(items)


def test_a_table_that_has_split_is_restored_and_exported():
    with Folder() as folder, Cluster(1, settings={**ALONE, "dynamodb-tables-grow": "yes"}) as cluster:
        node = cluster.nodes[0]

        def buckets():
            return call(node, "DescribeTable", TableName="grown", GrammeBuckets=True)["Table"]["GrammeBuckets"]

        create(node, "grown", Tags=[{"Key": "gramme:split-bytes", "Value": "1000"}])
        assert len(buckets()) == 1
        items = in_order([item(n) for n in range(1500)])
        put(node, "grown", items)
        wait_until(lambda: len(buckets()) > 1, "the bucket splits")
        gramme("export", f"{folder}/s3", "--table", "grown", address(cluster))
        assert restore(cluster, collect(cluster, folder)["path"], "--table", "grown", "--replace")["items"] == 1500
        create(node, "copy")
        gramme("import", f"{folder}/s3", "--table", "copy", address(cluster))
        assert scan(node, "grown") == scan(node, "copy") == items
        path = collect(cluster, f"{folder}/kept")["path"]
        assert restore(cluster, path, "--table", "grown")["kept_tables"] == 1
        call(node, "DeleteItem", TableName="grown", Key=items[0])
        assert kinds(restore(cluster, path, "--table", "grown", code=1)["missing"]) == {"existing-tables"}


def test_a_backup_restores_tables_with_their_definitions():
    with Folder() as folder, Cluster(3, settings=SMALL) as old, Cluster(1, settings=ALONE) as new:
        node, target = old.nodes[0], new.nodes[0]
        orders = create_orders(node)
        create(node, "blobs", BillingMode="PROVISIONED",
               ProvisionedThroughput={"ReadCapacityUnits": 3, "WriteCapacityUnits": 4})
        blobs = in_order([item(n, text="x" * 300000) for n in range(7)])  # a bucket needs several steps
        put(node, "blobs", blobs)
        node.ask("SET", "k", "v")
        assert [key for member in old.nodes for key in member.ask("KEYS", "*") if key != b"k"] == []
        path = collect(old, folder)["path"]
        assert "1 key and 2 DynamoDB tables from 3 nodes" in gramme("backup", "--verify", path).stdout

        assert restore(new, path, "--prefix", "k")["tables"] == 0
        result = restore(new, path)
        assert (result["keys"], result["restored_tables"], result["items"]) == (1, 2, 38), result
        assert [note["kind"] for note in result["notes"]] == ["linearizable-keys"], result
        for table, items in ("orders", orders), ("blobs", blobs):
            assert scan(target, table) == items and definition(target, table) == definition(node, table)
        for name in "by-day", "by-shop", "by-late":
            wait_until(lambda: scan(target, "orders", IndexName=name) == scan(node, "orders", IndexName=name), name)

        target.ask("FLUSHALL")
        call(target, "PutItem", TableName="blobs", Item=item("newer"))
        assert restore(new, path)["kept_tables"] == 2
        assert target.ask("GET", "k") == b"v" and describe(target, "blobs")["ItemCount"] == 8
        one_node = next(folder for folder in pathlib.Path(path).iterdir() if folder.is_dir())
        assert "failed-tables" in kinds(restore(new, str(one_node), "--table", "blobs", "--replace", code=1)["missing"])
        assert describe(target, "blobs")["ItemCount"] == 8, "an incomplete backup replaces nothing"
        assert restore(new, path, "--table", "blobs", "--replace")["keys"] == 0
        assert describe(target, "blobs")["ItemCount"] == 7
        assert "protected" in restore(new, path, "--table", "orders", "--replace", code=1)["missing"][0]["message"]
        assert restore(new, path, "--table", "other", code=1)["missing"][0]["items"] == ["blobs", "orders"]

        call(node, "DeleteTable", TableName="blobs")
        assert restore(old, path, "--table", "blobs")["items"] == 7
        assert result_of("backup", "--verify", path)["tables"] == 2


def test_a_table_is_restored_under_another_name_and_without_its_ttl():
    with Folder() as folder, Cluster(1, settings=ALONE) as cluster:
        node = cluster.nodes[0]
        create(node, "carts")
        call(node, "UpdateTimeToLive", TableName="carts",
             TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})
        now = int(time.time())
        items = [item(n) | {"t": {"N": str(at)}} for n, at in enumerate((0, now + 900, now + 9000))]
        put(node, "carts", items)
        path = collect(cluster, folder)["path"]
        put(node, "carts", [item("newer")])
        warning = restore(cluster, path, "--table", "carts", "--as", "old")["notes"][0]
        assert warning["items"] == ["old"] and re.search("deletes 1 restored item .*--no-ttl", warning["message"])
        result = restore(cluster, path, "--table", "carts", "--as", "old", "--no-ttl", "--replace")
        assert kinds(result["notes"]) == {"linearizable-keys"}
        assert definition(node, "old")[1] == {"TimeToLiveDescription": {"TimeToLiveStatus": "DISABLED"}}
        assert scan(node, "old") == items and len(scan(node, "carts")) == 4


def lines_of(records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


def write_incremental(folder, name, like, start, end, records):
    """As AWS lays it out, with the data beside the export's folder."""
    data = gzip.compress(lines_of(records))
    for path in folder / "data", folder / name:
        path.mkdir(exist_ok=True)
    (folder / "data" / f"{name}.json.gz").write_bytes(data)
    (folder / name / "manifest-files.json").write_bytes(lines_of([{
        "itemCount": len(records), "md5Checksum": base64.b64encode(hashlib.md5(data).digest()).decode(),
        "dataFileS3Key": f"prefix/AWSDynamoDB/data/{name}.json.gz"}]))
    (folder / name / "manifest-summary.json").write_text(json.dumps({
        "tableArn": like["tableArn"], "tableId": like["tableId"], "exportFromTime": start, "exportToTime": end,
        "itemCount": len(records), "outputFormat": "DYNAMODB_JSON", "exportType": "INCREMENTAL_EXPORT"}, indent=2))


def test_exports_and_plain_files_are_imported():
    with Folder() as name, Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(name)

        def run(command, path, table, *flags, code=0):
            done = gramme(command, str(path), "--table", table, *flags, address(cluster))
            assert done.returncode == code, done
            return done.stdout + done.stderr

        def refused(contents):
            (folder / "bad.json").write_bytes(contents)
            return run("import", folder / "bad.json", "copy", code=1)

        items = [EVERY_TYPE, *[item(n) for n in range(1700)], *[item(f"big{n}", text="x" * 390000) for n in range(4)]]
        text = lines_of({"Item": one} for one in [item(5, stale=1), *items])
        (folder / "items.jsonl").write_bytes(b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n") + b"\r\n")
        assert "create it first" in run("import", folder, "source", code=1)
        create(node, "source")
        create(node, "copy")
        assert "1706 items can be imported" in run("import", folder, "source", "--check") and not scan(node, "source")
        run("import", folder, "source")
        assert "1705 items of source" in run("export", folder / "s3", "source")
        [export] = (folder / "s3" / "AWSDynamoDB").iterdir()
        summary = json.loads((export / "manifest-summary.json").read_text())
        files = [json.loads(line) for line in (folder / "s3" / summary["manifestFilesS3Key"]).read_text().splitlines()]
        data = [(folder / "s3" / file["dataFileS3Key"]).read_bytes() for file in files]
        assert [hashlib.md5(one).digest() for one in data] == [base64.b64decode(file["md5Checksum"]) for file in files]
        assert in_order(json.loads(line)["Item"] for line in gzip.decompress(b"".join(data)).splitlines()) == \
            in_order(items)

        write_incremental(export.parent, "a", summary, "2100-01-01T00:00:00.000Z", "2100-01-02T00:00:00.000Z",
                          [{"Keys": item(1), "NewImage": item(1, v=2)}])
        assert "no export has the changes" in run("import", folder, "copy", code=1)
        write_incremental(export.parent, "b", summary, summary["exportTime"], "2100-01-01T00:00:00.000Z",
                          [{"Keys": item(0), "OldImage": item(0)}, {"Keys": item(1), "NewImage": item(1, v=1)}])
        assert "items.jsonl may have items" in run("import", folder, "copy", code=1)
        run("import", folder / "s3", "copy")
        assert scan(node, "copy") == in_order([EVERY_TYPE, item(1, v=2), *items[3:]])
        assert "1 item written to source and 1 deleted" in run("import", export.parent / "b", "source", "--replace")

        (folder / "s3" / files[0]["dataFileS3Key"]).write_bytes(data[1])
        assert "does not match the checksum" in run("import", export, "copy", code=1)
        (export / "manifest-files.json").write_bytes(lines_of(files[1:]))
        assert "manifest-files.checksum" in run("import", export, "copy", code=1)
        (export / "manifest-summary.json").write_text(json.dumps({**summary, "outputFormat": "ION"}))
        assert "Amazon Ion" in run("import", export, "copy", code=1)
        (export / "manifest-summary.json").unlink()
        assert "unfinished" in run("import", export, "copy", code=1)
        assert "Amazon Ion" in refused(gzip.compress(b'$ion_1_0 {Item:{id:"1"}}\n'))
        assert "truncated" in refused(gzip.compress(text[:5000])[:-9])
        assert "line 2: One or more parameter values were invalid: Missing the key id" in refused(b'\n{"Item": {}}')
        assert "line 1: not DynamoDB JSON" in refused(b'{"Item": {"id": "1"}}')


def full_export(name, items, without=()):
    files = {f"data/{name}.json.gz": gzip.compress(lines_of({"Item": one} for one in items)),
             "manifest-files.json": lines_of([{"itemCount": len(items), "dataFileS3Key": f"data/{name}.json.gz"}]),
             "manifest-summary.json": lines_of([{"itemCount": len(items), "exportTime": name}])}
    return {f"AWSDynamoDB/{name}/{path}": data for path, data in files.items() if path not in without}


def timed_export(name, made, until, start=None):
    """Has one item, whose id is the export's name. It is incremental if it has a start."""
    times = {"exportType": "INCREMENTAL_EXPORT", "exportFromTime": start, "exportToTime": until} if start else {}
    summary = {"itemCount": 1, "startTime": made, "exportTime": until, **times}
    return full_export(name, [item(name)]) | {f"AWSDynamoDB/{name}/manifest-summary.json": lines_of([summary])}


def test_an_import_drops_nothing_silently():
    a, b = (lines_of([{"Item": item(name)}]) for name in "ab")
    older, newer = "01700000000000-a", "01800000000000-b"
    summary, manifests = ["manifest-summary.json"], ["manifest-summary.json", "manifest-files.json"]
    whole = full_export(older, [item("a")])
    cases = [
        ({"a.gz": gzip.compress(a) + b"\r\n" + gzip.compress(b) + bytes(70000)}, 0, "2 items"),
        ({"a.gz": gzip.compress(a) + b}, 1, "other data after"),
        ({"a.gz": gzip.compress(a) + gzip.compress(b)[:1]}, 1, "truncated"),
        ({"a.json": a, "b.json.gz": b""}, 1, "truncated"),
        ({"a.json": a, "b.json": b""}, 0, "b.json has no items"),
        ({"a.json": a, "B.JSON": b, ".DS_Store": b"\0"}, 0, "2 items"),
        ({"a.json": a, "README": b"Orders"}, 0, "README"),
        *[({"a.json": a, name: b}, 1, name) for name in ("part-0001", ".b.json", "b.json.gz.6eF5b5da")],
        ({"a.json": a, "b.txt": json.dumps([item("b")]).encode("utf-16")}, 1, "b.txt may have items"),
        ({"a.json": a, "b.zip": b"PK"}, 1, "b.zip"),
        ({"a.json": lines_of([{"Item": item("a", shop="")}])}, 1, "add it again after the import"),
        ({"a.json": a + a}, 0, "at least 1 item had the key"),
        ({"a.json": a[:-2] + b"," + b[1:]}, 1, 'unexpected "Item"'),
        ({"a.json": lines_of([{"Keys": item("a"), "newImage": item("a")}])}, 1, 'unexpected "newImage"'),
        ({"a.json": lines_of([{"Keys": item("a", line=1), "NewImage": item("a", line=1)}])}, 1, "more attributes"),
        (full_export(older, [item("a", line=1), item("a", line=2)]), 1, "would overwrite"),
        (full_export(older, [item("a")], manifests), 1, "manifests are missing"),
        ({**whole, **full_export(newer, [item("b")], summary)}, 1, "unfinished"),
        ({**whole, **full_export(newer, [item("b")], manifests)}, 1, "no export's manifest lists it"),
        ({**whole, "AWSDynamoDB/data/c.json.gz": gzip.compress(lines_of([{"Keys": item("a")}]))}, 1, "c.json.gz"),
        ({**whole, "table.json": b'{"TableName": "copy"}'}, 0, "table.json"),
        ({**full_export(older, [item("a")], summary), **full_export(newer, [item("b")])}, 0, "1 item written"),
        (timed_export("nightly", "5", "5") | timed_export("rescue", "6", "3"), 1, "rescue was made last"),
        (timed_export("nightly", "7", "7") | timed_export("rescue", "6", "3"), 0, 'as of "3" is not imported'),
        (timed_export("base", "1", "1") | timed_export("day", "5", "5", "1") | timed_export("rescue", "6", "3"),
         1, "rescue was made last"),
        (timed_export("base", "1", "1") | timed_export("day", "5", "5", "1") | timed_export("rescue", "6", "3", "1"),
         1, "rescue was made last"),
        (timed_export("base", "1", "1") | timed_export("day", "5", "5", "3") | timed_export("gap", "6", "3", "1"),
         0, "3 items written"),
        (timed_export("base", "6", "1") | timed_export("day", "5", "5", "1"), 0, "2 items written"),
    ]
    with Folder() as name, Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster:
        create(cluster.nodes[0], "copy", AttributeDefinitions=strings("id", "shop"),
               GlobalSecondaryIndexes=[index("by-shop", "shop")])
        for number, (files, code, text) in enumerate(cases):
            folder = pathlib.Path(name, str(number))
            for path, data in files.items():
                (folder / path).parent.mkdir(parents=True, exist_ok=True)
                (folder / path).write_bytes(data)
            done = gramme("import", str(folder), "--table", "copy", address(cluster))
            assert done.returncode == code and text in done.stdout + done.stderr, (list(files), done)


def test_each_action_needs_its_right_and_changes_of_tables_are_logged():
    def transaction(kind, **fields):
        return {"TransactItems": [{kind: {"TableName": "ledger", "Key": item(1), **fields}}]}

    delete, select = ({"Statement": f"{verb} FROM ledger WHERE id = '1'"} for verb in ("DELETE", "SELECT *"))
    requests = {
        "delete": ("TransactWriteItems", transaction("Delete")),
        "check": ("TransactWriteItems", transaction("ConditionCheck", ConditionExpression="attribute_not_exists(x)")),
        "get": ("TransactGetItems", transaction("Get")),
        "batch-delete": ("BatchWriteItem", {"RequestItems": {"ledger": [{"DeleteRequest": {"Key": item(1)}}]}}),
        "batch-get": ("BatchGetItem", {"RequestItems": {"ledger": {"Keys": [item(1)]}}}),
        "sql-delete": ("ExecuteStatement", delete),
        "sql-batch-delete": ("BatchExecuteStatement", {"Statements": [delete]}),
        "sql-atomic-delete": ("ExecuteTransaction", {"TransactStatements": [delete]}),
        "sql-get": ("ExecuteStatement", select),
        "sql-scan": ("ExecuteStatement", {"Statement": "SELECT * FROM ledger"}),
    }
    deletes = {name for name in requests if name.endswith("delete")}
    reads = set(requests) - deletes
    allowed = {
        "~* +@all -dynamodb|deleteitem": reads,
        "%R~dynamodb:ledger +@read +@write": reads,
        "%W~* +@write": deletes | {"check"},
        "~* +@read -dynamodb|getitem": {"check", "sql-scan"},
        "~* +@read -dynamodb|scan -dynamodb|conditioncheckitem": reads - {"check", "sql-scan"},
        "~* +@write -dynamodb|transactwriteitems -dynamodb|partiqldelete": {"batch-delete"},
        "~* +dynamodb|transactwriteitems": {"delete", "check"},
        "~* -dynamodb|deleteitem +dynamodb|transactwriteitems": {"check"},
        "~* +@all -dynamodb +dynamodb|batchwriteitem": {"batch-delete"},
        "~* +dynamodb|executetransaction": {"sql-atomic-delete"},
        "~* +dynamodb|deleteitem +dynamodb|partiqlselect": {"delete", "sql-get", "sql-scan"},
    }
    with Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster, cluster.nodes[0].connect() as client:
        node = cluster.nodes[0]

        def log_in(rules):
            node.ask("ACL", "SETUSER", "app", "reset", "on", "nopass", *rules.split(), "+gramme.dynamodb")
            client.command("AUTH", "app", "x")

        def is_allowed(operation, fields):
            status, body = client.command("GRAMME.DYNAMODB", operation, json.dumps(fields))
            assert status == 200 or b"AccessDenied" in body, body
            return b"AccessDenied" not in body

        create(node, "ledger")
        for rules, names in allowed.items():
            log_in(rules)
            assert {name for name, request in requests.items() if is_allowed(*request)} == names, rules
        assert not is_allowed("DeleteTable", {"TableName": "ledger"})
        log_in("~* +@all")
        assert is_allowed("UpdateTable", {"TableName": "ledger", "DeletionProtectionEnabled": False})
        assert is_allowed("DeleteTable", {"TableName": "ledger"})
        wait_until(lambda: "table-deleted" in node.log_text(), "the deletion is logged")
        assert re.findall(r'event=table-(\w+) table=ledger operation=\w+ user="(\w+)" client="127', node.log_text()) \
            == [("created", "default"), ("changed", "app"), ("deleted", "app")]


def fetch(node, path, login):
    request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}{path}",
                                     headers={"Authorization": "Basic " + base64.b64encode(login).decode()})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def test_the_command_and_the_status_page_follow_the_rules_of_the_user():
    with Cluster(1, settings={**ALONE, "storage": "memory"}) as cluster:
        node = cluster.nodes[0]
        create(node, "open")
        create(node, "secret")
        node.ask("ACL", "SETUSER", "watcher", "on", "nopass", "+info")
        assert fetch(node, "/tables/", b"watcher:x")[0] == 403
        node.ask("ACL", "SETUSER", "watcher", "+gramme.dynamodb", "+dynamodb|listtables", "+dynamodb|describetable",
                 "%R~dynamodb:open")
        assert fetch(node, "/tables/", b"watcher:x") == (200, {"TableNames": ["open"]})
        assert fetch(node, "/tables/open", b"watcher:x")[1]["Table"]["TableStatus"] == "ACTIVE"
        assert b"AccessDenied" in fetch(node, "/tables/secret", b"watcher:x")[1]
        assert fetch(node, "/tables/open", b"nobody:x")[0] == 401
        with node.connect() as client:
            client.command("AUTH", "watcher", "x")
            assert b"AccessDenied" in client.command("GRAMME.DYNAMODB", "Scan", '{"TableName": "open"}')[1]
        with node.connect() as client:
            client.command("MULTI")
            client.command("GRAMME.DYNAMODB", "ListTables", "{}")
            assert client.command("EXEC")[0][0] == 200
        try:
            node.ask("GRAMME.KEYSPACE", "DEL", "@dynamodb-tables")
            raise AssertionError("the keyspace was removed")
        except ReplyError as error:
            assert "holds the DynamoDB tables" in str(error)


def home_of_tables(node):
    keyspaces = [dict(zip(fields[::2], fields[1::2])) for fields in node.ask("GRAMME.KEYSPACES")[1:]]
    return next(keyspace[b"home-region"] for keyspace in keyspaces if keyspace[b"prefix"] == b"@dynamodb-tables")


def test_another_region_writes_through_the_home_and_reads_locally():
    with RegionCluster({"east": 1, "west": 1}, replicas=1, round_trip_ms=10, settings=SMALL) as cluster:
        east, west = cluster.nodes

        def read(node, **fields):
            return attempt(node, "GetItem", TableName="carts", Key=item(1), **fields)

        create(west, "carts")
        assert home_of_tables(west) == b"west"
        call(west, "PutItem", TableName="carts", Item=item(1, v=1))
        west.ask("GRAMME.KEYSPACE", "SET", "@dynamodb-tables", "home-region", "east")
        assert home_of_tables(west) == b"east"
        call(west, "PutItem", TableName="carts", Item=item(1, v=2), ConditionExpression="attribute_exists(id)")
        assert read(east, ConsistentRead=True) == (200, {"Item": item(1, v=2)})
        wait_until(lambda: read(west) == (200, {"Item": item(1, v=2)}), "the write has reached the other region")

        cluster.separate()
        call(east, "PutItem", TableName="carts", Item=item(1, v=3))
        assert read(west) == (200, {"Item": item(1, v=2)})
        west.stop()
        west.start()
        wait_until(west.is_ready, "the node has started without its cache of definitions")
        assert read(west) == (200, {"Item": item(1, v=2)}) and scan(west, "carts") == [item(1, v=2)]
        cluster.heal()
        wait_until(lambda: read(west) == (200, {"Item": item(1, v=3)}), "the other region has caught up")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
