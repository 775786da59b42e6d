"""Every kind of copy keeps a table fixed or growing, because the consumer of a fixed table lists its shards once."""

import sys

from backup.test_backup import Folder
from backup.test_collected_backups import collect, restore
from dynamodb.test_dynamodb_data import ALONE, call, create, describe
from dynamodb.test_live_tables import TARGET, Import
from harness import Cluster, run_tests, wait_until
from support.awkward_dynamodb import AwkwardDynamoDB

FIXED = {**ALONE, "dynamodb-tables-grow": "no"}
GROWING = {**TARGET, "dynamodb-tables-grow": "yes"}
LAYOUTS = {"plain": "64", "untagged": "3", "mistagged": "3", "growing": "auto", "stopped": "1"}


def tags(value):
    return [{"Key": "gramme:buckets", "Value": value}]


def create_tables(node):
    create(node, "plain", Tags=[])
    for name, first, later in [("untagged", "3", None), ("mistagged", "3", "many"), ("growing", "auto", None),
                               ("stopped", "auto", "1")]:
        create(node, name, Tags=tags(first))
        arn = describe(node, name)["TableArn"]
        call(node, "UntagResource", ResourceArn=arn, TagKeys=["gramme:buckets"])
        if later:
            call(node, "TagResource", ResourceArn=arn, Tags=tags(later))


def check(node, name, layout):
    table = call(node, "DescribeTable", TableName=name, GrammeBuckets=True)["Table"]
    assert len(table["GrammeBuckets"]) == (1 if layout == "auto" else int(layout)), name
    assert table["GrammeLayout"] == layout, name


def back_up(node, name):
    arn = call(node, "CreateBackup", TableName=name, BackupName="first")["BackupDetails"]["BackupArn"]
    wait_until(lambda: call(node, "ListBackups", TableName=name)["BackupSummaries"][0]["BackupStatus"] == "AVAILABLE",
               "a backup")
    return arn


def test_a_restore_from_files():
    with Folder() as folder, Cluster(1, settings=FIXED) as old, Cluster(1, settings=GROWING) as new:
        create_tables(old.nodes[0])
        on_demand = "plain." + back_up(old.nodes[0], "plain").rpartition("/")[2]
        path = collect(old, folder)["path"]
        restore(new, path)
        for name, layout in LAYOUTS.items():
            check(new.nodes[0], name, layout)
        assert call(new.nodes[0], "ListTagsOfResource", ResourceArn=describe(new.nodes[0], "plain")["TableArn"]) == {
            "Tags": []}
        restore(new, path, "--table", on_demand, "--as", "renamed")
        check(new.nodes[0], "renamed", "64")
        restore(old, path, "--table", "growing", "--replace")
        check(old.nodes[0], "growing", "auto")


def test_restores_through_the_api():
    with Cluster(1, settings=FIXED) as cluster:
        node = cluster.nodes[0]
        create_tables(node)
        node.stop()
        node.rewrite_config(("tables-grow no", "tables-grow yes"))
        cluster.start_new()
        for name, layout in LAYOUTS.items():
            call(node, "UpdateContinuousBackups", TableName=name,
                 PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
            call(node, "RestoreTableFromBackup", TargetTableName=f"{name}-backup", BackupArn=back_up(node, name))
            call(node, "RestoreTableToPointInTime", TargetTableName=f"{name}-latest", SourceTableName=name,
                 UseLatestRestorableTime=True)
            check(node, f"{name}-backup", layout)
            check(node, f"{name}-latest", layout)


def check_imports(source, layouts):
    with Cluster(1, settings=GROWING) as new:
        for name, layout in layouts.items():
            with Import(f"http://127.0.0.1:{source.dynamodb_port}", new, name) as running:
                running.ends(0)
            check(new.nodes[0], name, layout)


def test_an_import_from_another_cluster():
    with Cluster(1, settings=FIXED, dynamodb=True) as old:
        create_tables(old.nodes[0])
        check_imports(old.nodes[0], LAYOUTS)


class WithoutLayouts(AwkwardDynamoDB):
    def DescribeTable(self, request):
        return {"Table": super().DescribeTable(request)["Table"] | {"TableId": "00000001-0000-4000-8000-000000000001"}}


def test_an_import_does_not_guess_the_layout_of_a_gramme_table():
    with WithoutLayouts() as source, Cluster(1, settings=GROWING) as new, Import(source.url, new, "carts") as running:
        running.ends(1, "does not report the table's layout")
        assert call(new.nodes[0], "ListTables")["TableNames"] == []


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
