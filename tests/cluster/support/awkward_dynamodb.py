"""One table and its KEYS_ONLY stream, served with the habits that AWS documents and Gramme lacks: empty pages, short
lists of shards, unprocessed keys, and values that are not in Gramme's normal form. It checks every signature."""

import collections
import hashlib
import hmac
import http.server
import json
import re
import threading
import time

from support.dynamodb_client import STREAM_OPERATIONS, definitions, key_schema

KEY_ID, SECRET, REGION = "ASIAEXAMPLE", "se/cr+et" * 8, "eu-test-1"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def is_signed(self, body):
        names, signature = re.search(r"SignedHeaders=(.*), Signature=(.*)", self.headers["Authorization"]).groups()
        date = self.headers["X-Amz-Date"]
        scope = [date[:8], REGION, "dynamodb", "aws4_request"]
        request = "\n".join(["POST", "/", "", *(f"{name}:{self.headers[name]}" for name in sorted(names.split(";"))),
                             "", names, hashlib.sha256(body).hexdigest()])
        text = "\n".join(["AWS4-HMAC-SHA256", date, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])
        key = f"AWS4{SECRET}".encode()
        for part in *scope, text:
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex() == signature and f"={KEY_ID}/" in self.headers["Authorization"]

    def answer(self, body):
        """A reply, the name of an error, a bare HTTP status, or None to drop the connection."""
        api, operation = self.headers["X-Amz-Target"].split(".")
        if not self.is_signed(body) or ("Streams" in api) != (operation in STREAM_OPERATIONS):
            return "InvalidSignatureException"
        if self.headers["X-Amz-Security-Token"] != self.server.token:
            self.server.expired_tokens += 1
            return "ExpiredTokenException"
        faults = self.server.faults[operation]
        return faults.pop(0) if faults else getattr(self.server, operation)(json.loads(body))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with self.server.lock:
            status, reply = 200, self.answer(body)
        if reply is None:
            self.close_connection = True
            return
        if isinstance(reply, str):
            status, reply = 400, {"__type": f"com.amazonaws.dynamodb.v20120810#{reply}", "message": "on purpose"}
        status, text = (reply, b"<html>") if isinstance(reply, int) else (status, json.dumps(reply).encode())
        date = self.date_time_string().encode()
        self.wfile.write(b"HTTP/1.1 %d X\r\nDate: %s\r\nContent-Length: %d\r\n\r\n%s" % (status, date, len(text), text))


class AwkwardDynamoDB(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.socket = tls.wrap_socket(self.socket, server_side=True) if tls else self.socket
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.lock = threading.RLock()
        self.items = {}
        self.shards = [[], [], []]  # of pages; only the last shard is open
        self.has_stream = True
        self.tags = []
        self.recovery = {"PointInTimeRecoveryStatus": "DISABLED"}
        self.token = None
        self.expired_tokens = 0
        self.faults = collections.defaultdict(list)  # the next answers to each operation
        self.after_scan = lambda segment: None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def write(self, number, attributes, by_ttl=False):
        """None deletes the item."""
        with self.lock:
            key = {"id": {"N": f"{number}.0"}}
            self.items[number] = None if attributes is None else attributes | key
            pages = self.shards[-1]
            pages += [] if by_ttl else [[], []]
            change = {"Keys": key, "SequenceNumber": f"{len(pages):021}", "ApproximateCreationDateTime": time.time()}
            pages.append([{"dynamodb": change} | ({"userIdentity": {"Type": "Service"}} if by_ttl else {})])

    def DescribeTable(self, request):
        stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
        table = {"TableName": "carts", "TableArn": "arn:carts", "KeySchema": key_schema("id"),
                 "AttributeDefinitions": definitions(id="N"), "LatestStreamArn": "arn:stream",
                 "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 7}}
        exists = request["TableName"] == "carts"
        return {"Table": table | (stream if self.has_stream else {})} if exists else "ResourceNotFoundException"

    def DescribeTimeToLive(self, _):
        return {"TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": "t"}}

    def ListTagsOfResource(self, request):
        first = int(request.get("NextToken", 0))
        end = first + 10
        return {"Tags": self.tags[first:end]} | ({"NextToken": str(end)} if self.tags[end:] else {})

    def DescribeContinuousBackups(self, _):
        return {"ContinuousBackupsDescription": {"PointInTimeRecoveryDescription": self.recovery}}

    def found(self, numbers):
        return [self.items[number] for number in numbers if self.items.get(number)]

    def Scan(self, request):
        assert request["ConsistentRead"]
        if "ExclusiveStartKey" not in request:
            return {"Items": [], "LastEvaluatedKey": {"id": {"N": "-1"}}}
        items = self.found(n for n in self.items if n % request["TotalSegments"] == request["Segment"])
        self.after_scan(request["Segment"])
        return {"Items": items}

    def BatchGetItem(self, request):
        wanted = request["RequestItems"]["carts"]
        numbers = [int(key["id"]["N"]) for key in wanted["Keys"]]
        assert wanted["ConsistentRead"] and len(set(numbers)) == len(numbers) <= 100
        return {"Responses": {"carts": self.found(numbers[-1:])},
                "UnprocessedKeys": {"carts": {"Keys": wanted["Keys"][:-1]}} if numbers[:-1] else {}}

    def DescribeStream(self, request):
        shard = int(request.get("ExclusiveStartShardId", -1)) + 1
        is_closed = shard + 1 < len(self.shards)
        page = {"StreamStatus": "ENABLED" if self.has_stream else "DISABLED", "Shards": [
            {"ShardId": str(shard), "SequenceNumberRange": {"EndingSequenceNumber": "9" * 21} if is_closed else {}}]}
        return {"StreamDescription": page | ({"LastEvaluatedShardId": str(shard)} if is_closed else {})}

    def GetShardIterator(self, request):
        places = {"LATEST": len(self.shards[int(request["ShardId"])]), "TRIM_HORIZON": 0,
                  "AFTER_SEQUENCE_NUMBER": int(request.get("SequenceNumber", 0)) + 1}
        return {"ShardIterator": f"{request['ShardId']}|{places[request['ShardIteratorType']]}"}

    def GetRecords(self, request):
        shard, place = map(int, request["ShardIterator"].split("|"))
        if place < len(self.shards[shard]):
            return {"Records": self.shards[shard][place], "NextShardIterator": f"{shard}|{place + 1}"}
        is_open = self.has_stream and shard + 1 == len(self.shards)
        return {"Records": [], "NextShardIterator": request["ShardIterator"] if is_open else None}
