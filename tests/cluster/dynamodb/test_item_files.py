"""`gramme import FILE --table`, with the files that people have. The tests share a node."""

import gzip
import itertools
import json
import lzma
import os
import pathlib
import subprocess
import sys

from backup.test_backup import Folder, address
from dynamodb.test_dynamodb_data import ALONE, EVERY_TYPE, create, in_order, item, put, scan
from harness import BINARY, Cluster, run_tests_on

# An item's own attributes may have the names of all wrappers.
DISGUISED = {"id": {"S": "2"}, "Item": {"M": {"id": {"S": "x"}}}, "Keys": {"SS": ["k"]}, "Items": {"L": [{"N": "1"}]},
             "RequestItems": {"SS": ["r"]}, "PutRequest": {"S": "a mustard, \\ud83d}"}}
ITEMS = in_order([EVERY_TYPE, DISGUISED])
MORE = {"LastEvaluatedKey": item(1)}
NUMBERS = itertools.count()


def text(*values, indent=4):
    return "".join(json.dumps(value, indent=indent, ensure_ascii=False) + "\n" for value in values).encode()


def page(items, **fields):
    return {"Items": items, "Count": len(items), "ScannedCount": len(items), "ConsumedCapacity": None, **fields}


def puts(items):
    return [{"PutRequest": {"Item": one}} for one in items]


def from_powershell(data, encoding="utf-16"):
    return data.decode().replace("\n", "\r\n").encode(encoding)


def as_zstd(data):
    """One frame with one uncompressed block (RFC 8878)."""
    return b"\x28\xb5\x2f\xfd\x00\x58" + (len(data) << 3 | 1).to_bytes(3, "little") + data


class Table:
    def __init__(self, cluster):
        self.cluster, self.node, self.name = cluster, cluster.nodes[0], f"table{next(NUMBERS)}"
        create(self.node, self.name)

    def items(self):
        return scan(self.node, self.name)

    def imports(self, files, *flags, code=0):
        """Takes the contents of a file, or a list of them for a folder. Returns the output and the kept items."""
        with Folder() as name:
            folder = pathlib.Path(name, "files")
            folder.mkdir()
            for number, data in enumerate(files if isinstance(files, list) else [files]):
                (folder / f"{number}.json").write_bytes(data)
            done = subprocess.run(
                [BINARY, "import", folder if isinstance(files, list) else folder / "0.json", "--table", self.name,
                 *flags, address(self.cluster)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT, errors="replace", env={**os.environ, "XDG_STATE_HOME": name})
            assert done.returncode == code, done.stdout
            return done.stdout, b"".join(path.read_bytes() for path in pathlib.Path(name).glob("gramme/*"))


def test_every_form_gives_the_same_items(cluster):
    table = Table(cluster)
    first, second = ITEMS
    scanned, requests = text(page(ITEMS)), {table.name: puts(ITEMS)}
    forms = [scanned, text(page([first], **MORE), page([second], NextToken="x"), page([], LastEvaluatedKey=None)),
             text([page([first], **MORE), page([second])]), text(*ITEMS), text(ITEMS), text(ITEMS, indent=None)[:-1],
             text(*({"Item": one} for one in ITEMS)), text([{"Item": one} for one in ITEMS]), text(requests),
             text({"RequestItems": requests, "ReturnConsumedCapacity": "TOTAL"}), text({"renamed": puts(ITEMS)}),
             text({"other": puts([item("other")]), **requests}), text(puts(ITEMS)),
             from_powershell(scanned), from_powershell(scanned, "utf-8-sig"), gzip.compress(from_powershell(scanned)),
             from_powershell(text(first)) + from_powershell(text(second)), as_zstd(scanned)]
    deletions = text({table.name: [{"DeleteRequest": {"Key": {"id": one["id"]}}} for one in ITEMS]})
    for data in forms:
        assert "2 items written" in table.imports(data)[0] and table.items() == ITEMS, data
        assert "2 deleted" in table.imports(deletions, "--replace")[0]
    assert table.items() == []


def test_characters_survive_the_edges_of_a_long_line(cluster):
    items = in_order(item(n, text="😀é,}" * 9001) for n in range(9))
    for data in json.dumps(page(items)).encode(), text(page(items), indent=None).decode().encode("utf-16"):
        table = Table(cluster)
        table.imports(data)
        assert table.items() == items


def test_errors_name_the_place_and_the_cause(cluster):
    table = Table(cluster)
    good = text(page([item(1), item(2)]))
    for data, message in [
            (text(page([item(1), {"v": {"S": ""}}])), "0.json, line 8, column 9: One or more parameter values"),
            (good.replace(b"},", b"}"), "0.json, line 8, column 9: not valid JSON"),
            (good[:-10], "so it is truncated"), (text(item(1)) + b'"open', "not valid JSON"),
            (from_powershell(good)[:-1], "in the middle of a character"),
            (b"\xff\xfe\x00\xd8a\x00", "byte 2: the text does not match its byte order mark"),
            (from_powershell(good, "utf-16-le"), "UTF-16 needs a byte order mark"),
            (from_powershell(text(item("é")), "cp1252"), "line 3, column 16: the text is not valid UTF-8"),
            (text({"id": "1", "Items": []}), "not DynamoDB JSON"), (text({"rows": [item(1)]}), "expected an item"),
            (text({table.name: puts([item(1)]) + [{"putRequest": {}}]}), "expected either"),
            (text({"one": puts([item(1)]), "two": puts([item(2)])}), "no request is for the table"),
            (b"[" * 200, "nested"), (lzma.compress(good), "unxz"), (as_zstd(good)[:-1], "truncated")]:
        output = table.imports(data, code=1)[0]
        assert message in output, (message, output)
    assert table.items() == []


def test_an_incomplete_scan_is_reported(cluster):
    table = Table(cluster)
    for fields in MORE, {"NextToken": "x"}:
        assert "0.json is incomplete" in table.imports(text(page([]), page([item(1)], **fields)), code=1)[0]
    assert table.items() == [item(1)]
    assert "unless another file" in table.imports([text(page([item(1)], **MORE)), text(page([item(2)]))])[0]


def test_items_of_clients_change_only_with_consent(cluster):
    table = Table(cluster)
    before = [item(1, by="client"), item(2, by="client")]
    put(table.node, table.name, before)
    overwrite, deletion = text(item(1, by="file")), text({"Keys": item(2)})
    for data in overwrite, deletion:
        assert "--yes" in table.imports(data, code=1)[0] and table.items() == before
    output, kept = table.imports(overwrite + deletion, "--yes")
    assert "1 item deleted and 1 overwritten" in output and table.items() == [item(1, by="file")]
    assert table.imports(kept, "--replace")[1] == b"" and table.items() == before

    # An equal item, the old image of a change and an earlier record of the same import are no loss.
    repeated = [item(3, v=1), *(item(f"k{n}") for n in range(2400)), item(3, v=2)]
    table.imports(text(before[0], {"Keys": item(2), "OldImage": before[1]}, *repeated, indent=None))


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(1, settings={**ALONE, "storage": "memory"}), globals()))
