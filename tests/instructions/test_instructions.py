#!/usr/bin/python3
"""Fails if a common command takes more instructions than recorded.json has for this compiler.

Usage: test_instructions.py [--record]

Valgrind counts the instructions of a simulated cluster of three nodes, so the result does not depend on the machine's
speed or load. Only those of src/ count. The simulator has neither sockets nor RocksDB, so their cost is not covered.
"""

import json
import platform
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "tidy"))
sys.dont_write_bytecode = True

from report import Report  # noqa: E402

BUILD = ROOT / "build" / "release"
RECORDED = Path(__file__).with_name("recorded.json")
GROWTH_MAX = 0.05
FILES_OF_CHECKS = ("pattern.c",)  # the simulator checks replies with it
KEYS = 100
COMMANDS = 600
VALUE = "v" * 64


def api(operation, **fields):
    return f"GRAMME.DYNAMODB {operation} '{json.dumps(fields, separators=(',', ':'))}' -> [200 *]"


WORKLOADS = {
    "GET": lambda n: f"GET key{n % KEYS} -> {VALUE}",
    "SET": lambda n: f"SET key{n % KEYS} {VALUE} -> OK",
    # Its log keeps all entries since the last fsync.
    "INCR of one key, without fsync": lambda n: "INCR weak:count -> *",
    "HSET": lambda n: f"HSET hash{n % 2} field{n % KEYS} {n:064} -> 0..1",
    "PutItem": lambda n: api("PutItem", TableName="items", Item={"id": {"N": str(n % KEYS)}, "v": {"S": f"{n:064}"}}),
}
CREATE_TABLE = api("CreateTable", TableName="items", BillingMode="PAY_PER_REQUEST",
                   KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                   AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}])


def in_turn(workload, numbers):
    return [f"{'ABC'[n % 3]}: {WORKLOADS[workload](n)}" for n in numbers]


def is_ours(path):
    """The libraries see each other's headers through links in the build folder."""
    resolved = Path(path).resolve()
    return resolved.is_relative_to(ROOT / "src") and resolved.name not in FILES_OF_CHECKS


def count_instructions(lines):
    preparation = ["nodes A B C", f"A: {CREATE_TABLE}", "A: GRAMME.KEYSPACE SET weak: durability interval -> OK"]
    for workload in ("SET", "HSET", "PutItem"):
        preparation += in_turn(workload, range(KEYS))
    total = 0
    with tempfile.TemporaryDirectory() as folder:
        scenario = Path(folder, "load.scenario")
        scenario.write_text("\n".join([*preparation, *lines, ""]))
        valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={folder}/%p.out"]
        run = subprocess.run([*valgrind, BUILD / "gramme-sim", "--play", scenario], capture_output=True, text=True)
        assert run.returncode == 0, run.stdout + run.stderr
        for profile in Path(folder).glob("*.out"):
            counts = False
            for line in profile.read_text().splitlines():
                if line.startswith("fl="):
                    counts = is_ours(line[3:])
                elif counts and line[:1].isdigit():
                    total += int(line.split()[1])
    return total


def compiler():
    text = next(BUILD.glob("CMakeFiles/*/CMakeCCompiler.cmake")).read_text()
    name, major = (re.search(rf'set\(CMAKE_C_COMPILER_{field} "(\w+)', text)[1] for field in ("ID", "VERSION"))
    return f"{name} {major} {platform.machine()}"


def problems_of(count, recorded):
    if count > recorded * (1 + GROWTH_MAX):
        yield f"it takes {count:,} instructions, {count / recorded - 1:.1%} more than the recorded {recorded:,}"
    elif count < recorded * (1 - 2 * GROWTH_MAX):
        yield f"it takes only {count:,} instructions instead of {recorded:,}; keep that gain with --record"


def main():
    records = json.loads(RECORDED.read_text())
    if compiler() not in records and "--record" not in sys.argv:
        print(f"skip all commands: no counts are recorded for {compiler()}\n0 passed, 0 failed, 1 skipped")
        return 0
    base = count_instructions([])
    counts = {name: (count_instructions(in_turn(name, range(KEYS, KEYS + COMMANDS))) - base) // COMMANDS
              for name in WORKLOADS}
    if "--record" in sys.argv:
        records[compiler()] = counts
        RECORDED.write_text(json.dumps(records, indent=2, sort_keys=True) + "\n")
    report = Report()
    for name, count in counts.items():
        report.check(f"{name}: {count:,} instructions", problems_of(count, records[compiler()][name]))
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
