"""`gramme import ENDPOINT --table`, from a second cluster and from a mock of DynamoDB."""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import signal
import ssl
import subprocess
import sys
import tempfile
import time

from backup.test_backup import Folder, address
from backup.test_collected_backups import collect, restore
from dynamodb.test_dynamodb_data import (ALONE, EVERY_TYPE, call, create, create_orders, definition, describe, item,
                                         put, scan)
from harness import BINARY, WAIT_SECONDS, Cluster, die_with_parent, free_ports, run_tests, wait_until
from support.awkward_dynamodb import KEY_ID, REGION, SECRET, AwkwardDynamoDB
from support.certificates import Authority

KEYS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION}
TARGET = {**ALONE, "exchange-period-ms": 100}


class Import(contextlib.AbstractContextManager):
    """It sees none of this machine's AWS variables, profiles or proxies."""

    def __init__(self, url, cluster, table, *words, variables=KEYS, **popen):
        sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        self.output = tempfile.NamedTemporaryFile()
        self.process = subprocess.Popen(
            [BINARY, "import", url, "--table", table, *words, address(cluster)], preexec_fn=die_with_parent,
            **{"stdin": subprocess.DEVNULL, "stdout": self.output, "stderr": self.output, **popen},
            env={**sanitizers, "HOME": "/nonexistent", "AWS_EC2_METADATA_DISABLED": "true", **variables})

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def said(self):
        return pathlib.Path(self.output.name).read_text()

    def until(self, condition, what):
        wait_until(lambda: self.process.poll() is not None or condition(), what)
        assert self.process.poll() is None, self.said()

    def follows(self):
        self.until(lambda: "now following" in self.said(), "the first copy")

    def ends(self, code, *texts):
        assert self.process.wait(WAIT_SECONDS) == code and all(text in self.said() for text in texts), self.said()

    def cut_over(self, *texts):
        self.process.send_signal(signal.SIGUSR1)
        self.ends(0, "no differences", "cut-over complete", *texts)


def test_a_table_is_followed_through_splits_and_a_kill():
    with Folder() as folder, Cluster(1, settings=ALONE, dynamodb=True) as old, Cluster(1, settings=TARGET) as new:
        source, target = old.nodes[0], new.nodes[0]
        url = f"http://127.0.0.1:{source.dynamodb_port}"
        create_orders(source)
        table = describe(source, "orders")
        numbers = itertools.count()

        def write():
            n = next(numbers)
            put(source, "orders", [item(f"k{(5 * n + i) % 150}", line=1, shop=n, text="x" * 200) for i in range(5)])
            call(source, "DeleteItem", TableName="orders", Key=item(f"k{7 * n % 150}", line=1))
            return True

        def shards():
            return call(source, "DescribeStream", StreamArn=table["LatestStreamArn"])["StreamDescription"]["Shards"]

        with Import(url, new, "orders", "--follow") as first:
            first.until(lambda: write() and "now following" in first.said(), "the first copy")
        call(source, "DeleteItem", TableName="orders", Key=item(0, line=0))
        backup = collect(new, folder)["path"]
        with Import(url, new, "orders", "--follow", "--yes") as second:
            second.until(lambda: write() and "now following" in second.said(), "the second copy")
            call(source, "TagResource", ResourceArn=table["TableArn"],
                 Tags=[{"Key": "gramme:buckets", "Value": "auto"}, {"Key": "gramme:split-bytes", "Value": "8000"}])
            second.until(lambda: write() and len(shards()) >= 6, "splits")
            call(source, "UpdateItem", TableName="orders", Key=item(EVERY_TYPE["id"]["S"], line=1),
                 UpdateExpression="REMOVE b")  # this item predates an index, and does not fit its key
            put(source, "orders", [item(f"last{n}", line=1) for n in range(20)])
            second.until(lambda: scan(target, "orders") == scan(source, "orders"), "the stream is applied")
            second.cut_over("continuing an interrupted import", ": lag ")
            assert "repaired" not in second.said() and "compared again" not in second.said(), second.said()

        copy, ttl, tags = definition(target, "orders")
        assert ttl == definition(source, "orders")[1] and tags == {"Tags": [{"Key": "team", "Value": "shop"}]}
        assert copy["StreamSpecification"] == table["StreamSpecification"] and copy["DeletionProtectionEnabled"]
        for name in "by-day", "by-shop", "by-late":
            wait_until(lambda: scan(target, "orders", IndexName=name) == scan(source, "orders", IndexName=name), name)
        Import(url, new, "orders", "--follow").ends(1, "already has items")
        restore(new, backup, "--table", "orders", "--as", "restored")
        Import(url, new, "restored", "--source-table", "orders").ends(1, "already has items")


def test_the_habits_of_dynamodb_lose_no_change():
    with Folder() as folder, AwkwardDynamoDB() as aws, Cluster(1, settings=TARGET) as cluster:
        node, home = cluster.nodes[0], pathlib.Path(folder) / ".aws"
        home.mkdir()
        (home / "config").write_text(f"[default]\nregion=other\n[profile shop]\nregion = {REGION}\n", encoding="utf-16")

        def save_token():
            (home / "credentials").write_text(
                f"[shop] ; note\r\n#aws_access_key_id=old\r\nAWS_ACCESS_KEY_ID = {KEY_ID}\r\n"
                f"aws_secret_access_key={SECRET} \r\naws_session_token =\t{aws.token}", encoding="utf-8-sig")

        def arrives(number):
            key = {"id": {"N": str(number)}}
            follower.until(lambda: call(node, "GetItem", TableName="carts", Key=key), f"item {number}")

        aws.token = "first/token=="
        save_token()
        aws.write(0, {"z": {"NS": ["10", "2.50", "1E0"]}, "a": {"SS": ["b", "a"]}, "n": {"N": "-0.0"}})
        expired = list(range(100, 120))
        for number in expired:
            aws.write(number, {"t": {"N": str(int(time.time()) - 60)}})
        aws.shards.append([])
        aws.faults["Scan"] += ["ProvisionedThroughputExceededException", "RequestLimitExceeded", 503, None, None]
        variables = {"HOME": folder, "AWS_PROFILE": "shop"}
        with Import(aws.url, cluster, "carts", "--follow", variables=variables) as follower:
            follower.follows()
            for number in 1, 2:  # before and after the shard's first record
                with aws.lock:
                    aws.faults["GetRecords"] += ["LimitExceededException", "ExpiredIteratorException"]
                    aws.write(number, {})
                arrives(number)
            aws.token = "second"
            follower.until(lambda: aws.expired_tokens > 0, "a refused token")
            aws.shards.append([])
            aws.faults["BatchGetItem"].append({"UnprocessedKeys": {"carts": {"Keys": [{"id": {"N": "3"}}]}}})
            aws.write(3, {})
            save_token()
            arrives(3)
            assert "compared again" not in follower.said()

            with aws.lock:
                aws.write(4, {})
                aws.faults["GetRecords"].append("TrimmedDataAccessException")
            follower.until(lambda: follower.said().count("now following") == 2, "a pass after the gap")
            arrives(4)
            assert definition(node, "carts")[1]["TimeToLiveDescription"]["TimeToLiveStatus"] == "DISABLED"

            def disturb_comparison(segment):
                if segment == 0:
                    aws.write(expired.pop(), None, by_ttl=True)
                if segment == 5 and 5 not in aws.items:
                    aws.write(5, {})

            aws.after_scan = disturb_comparison
            follower.cut_over("a client still writes")
        wait_until(lambda: [one["id"]["N"] for one in scan(node, "carts")] == list("012345"), "the TTL works")


def test_a_backlog_in_the_stream_hides_no_write_from_the_cut_over():
    def behind_ttl_deletions(aws):
        for number in range(100, 116):
            aws.write(number, None, by_ttl=True)

    def behind_an_expired_iterator(aws):
        aws.faults["GetRecords"].append("ExpiredIteratorException")

    def check(hide):
        def write_once(segment):
            if segment == 5 and 5 not in aws.items:
                hide(aws)
                aws.write(5, {})

        with AwkwardDynamoDB() as aws:
            aws.shards[-1] += [[]] * 100
            with Import(aws.url, cluster, hide.__name__, "--source-table", "carts", "--follow") as follower:
                follower.follows()
                aws.after_scan = write_once
                follower.cut_over()

    cases = behind_ttl_deletions, behind_an_expired_iterator
    with Cluster(1, settings=TARGET) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(check, cases))
        counts = [len(scan(cluster.nodes[0], case.__name__)) for case in cases]
        assert counts == [1, 1], counts


def test_verify_writes_nothing_after_a_lost_connection():
    with AwkwardDynamoDB() as aws, Cluster(1, settings=TARGET) as cluster:
        def disconnect_once(_):
            aws.after_scan = lambda _: None
            cluster.nodes[0].ask("CLIENT", "KILL", "TYPE", "normal")

        aws.write(0, {})
        Import(aws.url, cluster, "carts").ends(0)
        aws.write(0, None)
        aws.after_scan = disconnect_once
        Import(aws.url, cluster, "carts", "--verify").ends(1, "1 difference")
        assert len(scan(cluster.nodes[0], "carts")) == 1


def test_keys_can_be_renewed_one_setting_at_a_time():
    with AwkwardDynamoDB() as aws, Cluster(1, settings=TARGET) as cluster:
        aws.faults["Scan"] += ["UnrecognizedClientException", "InvalidSignatureException"]
        Import(aws.url, cluster, "carts").ends(0)
        aws.token = "newer"
        Import(aws.url, cluster, "carts").ends(1, "ExpiredTokenException")


def test_an_arn_is_not_taken_for_the_table_of_that_name_in_another_account():
    with AwkwardDynamoDB() as aws, Cluster(1, settings=TARGET) as cluster:
        aws.faults["DescribeTable"].append(aws.DescribeTable({"TableName": "carts"}))
        arn = f"arn:aws:dynamodb:{REGION}:111122223333:table/carts"
        Import(aws.url, cluster, "carts", "--source-table", arn).ends(1, "not its ARN")


def test_differences_and_mistakes_are_named():
    with Folder() as folder, Cluster(1, settings=TARGET) as cluster:
        node, authority = cluster.nodes[0], Authority(folder)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*authority.sign("source"))
        with AwkwardDynamoDB(tls) as aws:
            def run(*words, table="carts", **variables):
                return Import(aws.url, cluster, table, "--source-ca", authority.certificate, *words,
                              variables=KEYS | variables)

            Import(aws.url, cluster, "carts").ends(4, "certificate")
            Import(f"http://127.0.0.1:{free_ports(1)}", cluster, "carts").ends(4, "cannot reach")
            run("--follow", "--quick").ends(2, "--quick")
            run(AWS_ACCESS_KEY_ID="").ends(1, "no credentials")
            run(AWS_SESSION_TOKEN="token\r").ends(1, "line break")
            run(AWS_SECRET_ACCESS_KEY="wrong").ends(1, "InvalidSignatureException")
            run(table="other").ends(1, "the source has no table")
            create(node, "other")
            run("--source-table", "carts", table="other").ends(1, "other keys")

            for number in range(3):
                aws.write(number, {})
            run().ends(0, "3 items imported")
            for number, attributes in (0, None), (1, {"new": {"BOOL": True}}), (3, {}):
                aws.write(number, attributes)
            run("--verify").ends(1, '"0"}} is not in the source', '"1"}} differs', '"3"}} is missing', "3 differences")
            with run("--follow", "--replace") as follower:
                follower.follows()
                aws.has_stream = False
                follower.ends(1, "--follow needs a stream")
            run("--verify").ends(0, "3 items compared, no differences")
            aws.faults["Scan"].append({"Items": [7]})
            run("--verify").ends(1, "invalid item")
            aws.faults["DescribeTable"] += ["ThrottlingException"] * 30
            run("--verify", "--timeout", "1").ends(1, "gave up after 1 s")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
