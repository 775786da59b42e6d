"""What a live import meets when it runs for hours: interruptions, expiring keys and items, and a source in use.

The tests share a node. Most of their time is waiting, so the cases of a test run at once, each with its own table."""

import concurrent.futures
import contextlib
import datetime
import json
import math
import os
import pathlib
import pty
import select
import signal
import sys
import time

from backup.test_backup import Folder, address, gramme
from dynamodb.test_dynamodb_data import call, create, definition, describe, put, scan
from dynamodb.test_live_tables import KEYS, TARGET, Import
from harness import WAIT_SECONDS, Cluster, run_tests_on, wait_until
from support.awkward_dynamodb import KEY_ID, REGION, SECRET
from support.paged_dynamodb import PagedDynamoDB, number_of

ITEMS, COPIED = 160, 120
NEW = {"text": {"S": "new"}}
CLIENT = {"S": "client"}
# What the importer of release 0.5.0 leaves on a table that it has created from the mock.
MARKER_OF_0_5_0 = "1 created f6bd24d0aa561b57"


class Move(contextlib.AbstractContextManager):
    """A mock, the table that it is imported into, and a home folder."""

    def __init__(self, cluster, table, count=ITEMS, **mock):
        self.cluster, self.node, self.table = cluster, cluster.nodes[0], table
        self.stack = contextlib.ExitStack()
        self.aws = self.stack.enter_context(PagedDynamoDB(count, **mock))
        self.home = pathlib.Path(self.stack.enter_context(Folder()))

    def __exit__(self, *_):
        self.stack.close()

    def start(self, *words, keys=KEYS, **popen):
        return self.stack.enter_context(Import(self.aws.url, self.cluster, self.table, "--source-table", "carts",
                                               *words, variables={**keys, "HOME": str(self.home)}, **popen))

    def interrupt(self, *words):
        self.aws.refuses_after = COPIED
        self.start(*words).ends(1, "AccessDeniedException")
        self.aws.refuses_after, self.aws.scanned = math.inf, 0

    def follow_and_kill(self):
        with self.start("--follow") as follower:
            follower.follows()

    def change_copied_items(self):
        for number, attributes in (0, None), (1, NEW), (ITEMS - 1, NEW):
            self.aws.write(number, attributes)

    def texts(self):
        return {number_of(item): item.get("text") for item in scan(self.node, self.table)}

    def is_equal(self):
        return self.texts() == {number: self.aws.items[number].get("text") for number in self.aws.present()}

    def tags(self):
        return {tag["Key"]: tag["Value"] for tag in definition(self.node, self.table)[2]["Tags"]}

    def change_tags(self, operation, **fields):
        call(self.node, operation, ResourceArn=describe(self.node, self.table)["TableArn"], **fields)

    def write_as_client(self):
        put(self.node, self.table, [{"id": {"N": str(number)}, "text": CLIENT} for number in (1, 900)])


def run_at_once(cluster, *cases, **mock):
    def run(case):
        with Move(cluster, case.__name__, **mock) as move:
            case(move)

    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        list(pool.map(run, cases))


def test_a_resumed_import_catches_up(cluster):
    def without_following(move):
        move.aws.has_stream = False
        move.interrupt()
        move.change_copied_items()
        move.start("--yes").ends(0, "comparing all items", "1 item deleted and 1 overwritten")
        assert move.is_equal() and not move.tags()

    def during_the_copy(move):
        move.interrupt("--follow")
        move.change_copied_items()
        move.aws.shards.append([])
        move.aws.write(2, NEW)
        follower = move.start("--follow", "--yes")
        follower.follows()
        follower.until(move.is_equal, "the stream is applied")
        assert move.aws.scanned == ITEMS - COPIED
        follower.cut_over()
        assert "repaired" not in follower.said() and not move.tags()

    def after_the_copy(move):
        with move.start("--follow") as follower:
            follower.follows()
            move.aws.write(3, NEW)
            follower.until(move.is_equal, "the stream is applied")
            tags = move.tags()
            follower.until(lambda: move.tags() != tags, "another checkpoint")
        move.aws.scanned, move.aws.fetched = 0, []
        move.aws.write(4, NEW)
        move.start("--follow", "--yes").until(move.is_equal, "the stream is applied")
        assert move.aws.scanned == 0 and move.aws.fetched == [4]

    run_at_once(cluster, without_following, during_the_copy, after_the_copy)


def test_a_checkpoint_that_cannot_be_trusted_leads_to_a_whole_scan(cluster):
    def compares_all(move, *words):
        for number, item in (0, None), (1, move.aws.items[1] | NEW):  # the stream has no record of these changes
            move.aws.items[number] = item
        importer = move.start(*words, "--yes")
        if "--follow" in words:
            importer.follows()
        else:
            importer.ends(0)
            assert not move.tags()
        assert move.is_equal(), importer.said()

    def another_stream(move):
        move.interrupt("--follow")
        move.aws.stream_arn = "arn:newer"
        compares_all(move, "--follow")

    def trimmed_stream(move):
        move.interrupt("--follow")
        move.aws.faults["GetShardIterator"].append("TrimmedDataAccessException")
        compares_all(move, "--follow")

    def no_longer_following(move):
        move.interrupt("--follow")
        compares_all(move)

    def following_now(move):
        move.interrupt()
        compares_all(move, "--follow")

    def interrupted_replacement(move):
        move.start().ends(0)
        move.aws.scanned = 0
        move.interrupt("--replace")
        compares_all(move)

    def foreign_checkpoint(move):
        move.interrupt("--follow")
        move.change_tags("UntagResource", TagKeys=["gramme:import"])  # as release 0.5.0 does when it finishes
        move.interrupt("--replace")
        compares_all(move, "--follow")

    def marker_of_0_5_0(move):
        move.interrupt()
        move.change_tags("UntagResource", TagKeys=list(move.tags()))
        move.change_tags("TagResource", Tags=[{"Key": "gramme:import", "Value": MARKER_OF_0_5_0}])
        compares_all(move)

    run_at_once(cluster, another_stream, trimmed_stream, no_longer_following, following_now, interrupted_replacement,
                foreign_checkpoint, marker_of_0_5_0)


def answer_on_terminal(move, answer):
    ours, theirs = pty.openpty()
    importer, shown = move.start(stdin=theirs, stderr=theirs), b""
    while b"[y/N]" not in shown:
        assert select.select([ours], [], [], WAIT_SECONDS)[0], shown
        shown += os.read(ours, 4096)
    os.write(ours, answer)
    code = importer.process.wait(WAIT_SECONDS)
    os.close(ours)
    os.close(theirs)
    return code


def test_a_resumed_import_loses_no_write_of_a_client_in_silence(cluster):
    def kept(move):
        move.follow_and_kill()
        move.write_as_client()
        before = move.texts()
        move.start("--yes").ends(0, 'deleting {"id":{"N":"900"}}', 'overwriting {"id":{"N":"1"}}', "1 item deleted")
        assert move.is_equal()
        [file] = (move.home / ".local/state/gramme").iterdir()
        assert gramme("import", file, "--table", move.table, "--replace", address(cluster)).returncode == 0
        assert move.texts() == before and file.stat().st_mode & 0o077 == 0

    def under_the_backlog(move):
        move.follow_and_kill()
        move.aws.write(1, NEW)
        move.write_as_client()
        follower = move.start("--follow", "--yes")
        follower.until(lambda: move.texts()[1] == NEW["text"], "the stream is applied")
        assert 'overwriting {"id":{"N":"1"}}' in follower.said() and 900 in move.texts()

    def without_a_terminal(move):
        move.follow_and_kill()
        move.write_as_client()
        before = move.texts()
        move.start().ends(1, "--yes")
        assert move.texts() == before

    def after_the_backlog(move):
        move.follow_and_kill()
        move.write_as_client()
        follower = move.start("--follow")
        follower.follows()
        move.aws.write(1, NEW)
        follower.ends(1, "--yes")
        assert move.texts()[1] == CLIENT

    def while_following(move):
        follower = move.start("--follow")
        follower.follows()
        move.write_as_client()
        move.aws.write(2, NEW)
        follower.until(lambda: move.texts()[2] == NEW["text"], "the import has replaced its own copy")
        move.aws.write(1, NEW)
        follower.ends(1, "--yes")
        assert move.texts()[1] == CLIENT

    def at_the_cut_over(move):
        follower = move.start("--follow")
        follower.follows()
        move.write_as_client()
        follower.process.send_signal(signal.SIGUSR1)
        follower.ends(1, "--yes")
        assert move.texts()[1] == move.texts()[900] == CLIENT

    def during_the_first_copy(move):
        move.aws.after_scan = lambda segment: segment == 1 and move.write_as_client()
        move.start().ends(0)
        assert move.texts()[1] == CLIENT

    def refused(move):
        move.follow_and_kill()
        move.write_as_client()
        before = move.texts()
        assert answer_on_terminal(move, b"\n") == 1 and move.texts() == before

    def accepted(move):
        move.follow_and_kill()
        move.write_as_client()
        assert answer_on_terminal(move, b"y\n") == 0 and move.is_equal()

    def wrong_reply(move):
        move.start().ends(0)
        for operation, reply in ("Scan", {}), ("Scan", {"Items": [{"other": {"N": "1"}}]}), ("BatchGetItem", {}):
            move.aws.faults[operation].append(reply)
            move.aws.items[0] = None
            move.start("--replace").ends(1, "invalid item")
        assert len(move.texts()) == 4

    run_at_once(cluster, kept, under_the_backlog, without_a_terminal, after_the_backlog, while_following,
                at_the_cut_over, during_the_first_copy, refused, accepted, wrong_reply, count=4)


def test_tags_and_recovery_are_copied_if_they_can_be_read(cluster):
    tags = {f"tag{number}": "é" * number for number in range(50)}

    def imported(move, *texts):
        move.aws.tags = [{"Key": key, "Value": value} for key, value in (tags | {"aws:stack": "shop"}).items()]
        move.aws.recovery = {"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": 7}
        move.start().ends(0, *texts)
        backups = call(move.node, "DescribeContinuousBackups", TableName=move.table)["ContinuousBackupsDescription"]
        return move.tags(), backups["PointInTimeRecoveryDescription"].get("RecoveryPeriodInDays")

    def with_rights(move):
        assert imported(move, "50 tags", "recovery for 7 days") == (tags, 7)

    def without_rights(move):
        move.aws.faults["ListTagsOfResource"].append("AccessDeniedException")
        move.aws.faults["DescribeContinuousBackups"] += [501] * 1000
        assert imported(move, "AccessDeniedException", "HTTP 501") == ({}, None)

    def into_an_existing_table(move):
        create(move.node, move.table, AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}], Tags=[])
        assert imported(move, "only to a table that it has created") == ({}, None)

    run_at_once(cluster, with_rights, without_rights, into_an_existing_table, count=4)


def test_expiries_in_another_region_do_not_hold_up_the_cut_over(cluster):
    def cut_over_during(move, delete, after_segment=7):
        numbers = list(range(100, 120))
        for number in numbers:
            move.aws.items[number] = {"id": {"N": str(number)}, "t": {"N": str(int(time.time()) - 60)}}
        follower = move.start("--follow")
        follower.follows()
        move.aws.after_scan = lambda segment: segment == after_segment and delete(numbers.pop())
        follower.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: follower.process.poll() is not None or "still writes" in follower.said(), "a comparison")
        return follower.said()

    def keys_only(move):
        assert "cut-over complete" in cut_over_during(move, move.aws.delete_unmarked)

    def old_images(move):
        def delete(number):
            move.aws.delete_unmarked(number, OldImage=move.aws.items[number])

        assert "cut-over complete" in cut_over_during(move, delete)

    # Segments are scanned in parallel, so item 0 is only sure to have been compared after its own segment.
    def by_a_client(move):
        def delete(_):
            return move.aws.items[0] and move.aws.delete_unmarked(0)

        assert "still writes" in cut_over_during(move, delete, after_segment=0)

    def by_a_client_with_image(move):
        def delete(_):
            return move.aws.items[0] and move.aws.delete_unmarked(0, OldImage=move.aws.items[0])

        assert "still writes" in cut_over_during(move, delete, after_segment=0)

    run_at_once(cluster, keys_only, old_images, by_a_client, by_a_client_with_image, count=4)


def test_reads_stay_below_the_limit(cluster):
    def assert_within(reads, rate):
        """A late reply can move one round into the next period, so two rounds are allowed above the rate."""
        for first, (began, _) in enumerate(reads):
            total = 0
            for moment, units in reads[first:]:
                total += units
                assert total <= rate * (moment - began + 1) + 8, (total, moment - began)

    def scans(move):
        move.start("--read-limit", "0").ends(2, "--read-limit")
        move.start("--read-limit", "100").ends(0)
        assert move.is_equal()
        assert_within(move.aws.reads, 100)

    def changes(move):
        items, move.aws.items = move.aws.items, {}
        follower = move.start("--follow", "--read-limit", "100")
        follower.follows()
        with move.aws.lock:
            move.aws.items = items
            move.aws.shards[-1].append([{"dynamodb": {"Keys": {"id": item["id"]}}} for item in items.values()])
        follower.until(lambda: len(move.aws.fetched) == len(items), "the stream is read")
        follower.until(move.is_equal, "the stream is applied")
        assert_within(move.aws.reads, 100)

    run_at_once(cluster, scans, changes, count=120, text="x" * 8000, page_items=1000)


def with_process(move, script):
    """The script has a path that needs quotes. It gets the argument "a secret", and counts its runs."""
    (move.home / ".aws").mkdir(exist_ok=True)
    (move.home / "my tool").write_text(f'[ "$1" = "a secret" ] || exit 9\ncd ~; echo >>runs\n{script}\n')
    (move.home / ".aws/config").write_text(
        f"[default]\r\nregion={REGION}\r\ncredential_process = sh \"{move.home}/my tool\" 'a secret'\r\n")
    return {"PATH": os.environ["PATH"]}


def issue_keys(move, token, seconds=None):
    fields = {"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "SessionToken": token}
    if seconds is not None:
        fields["Expiration"] = datetime.datetime.fromtimestamp(time.time() + seconds).astimezone().isoformat()
    (move.home / "next").write_text(json.dumps(fields))
    (move.home / "next").rename(move.home / "keys")


def test_a_credential_process_is_used_and_run_again(cluster):
    def runs(move):
        return len((move.home / "runs").read_text())

    def once(move):
        move.aws.token = "first"
        issue_keys(move, "first", 3600)
        move.start(keys=with_process(move, "cat keys")).ends(0)
        assert runs(move) == 1

    def after_a_refusal(move):
        move.aws.token = "first"
        issue_keys(move, "first")
        follower = move.start("--follow", keys=with_process(move, "cat keys"))
        follower.follows()
        issue_keys(move, "second")
        move.aws.token = "second"
        move.aws.write(0, NEW)
        follower.until(move.is_equal, "the stream is applied")

    def before_the_expiry(move):
        move.aws.token = "first"
        issue_keys(move, "first")
        script = ('[ $(wc -l <runs) = 2 ] && exit 3\n'
                  'sed "s/}/, \\"Expiration\\": \\"$(date -u -d 8sec +%FT%TZ)\\"}/" keys')
        follower = move.start("--follow", keys=with_process(move, script))
        follower.until(lambda: "goes on with the keys that it has" in follower.said(), "a renewal that fails")
        follower.until(lambda: runs(move) == 3, "another renewal")
        assert move.aws.expired_tokens == 0

    def failures(move):
        issue_keys(move, "first", -60)
        for script, text in [("cat keys; echo log in >&2; exit 3", "log in\ngramme import: "), ("cat keys", "expired"),
                             ("head -c 120 keys", "not one JSON object"), ("exec yes", "more than 1 MiB"),
                             ("exec sleep 60", "did not end")]:
            importer = move.start("--timeout", "1" if "sleep" in script else "60", keys=with_process(move, script))
            importer.ends(1, text)
            assert SECRET[:8] not in importer.said() and "a secret" not in importer.said()
        (move.home / ".aws/config").write_text("[default]\ncredential_process = ~/tool\n")
        move.start(keys={}).ends(1, "cannot be started")

    run_at_once(cluster, once, after_a_refusal, before_the_expiry, failures, count=4)


if __name__ == "__main__":
    # A resumed import waits for one deadline, in case its predecessor has left writes in flight.
    sys.exit(run_tests_on(Cluster(1, settings={**TARGET, "deadline-ms": 4000}), globals()))
