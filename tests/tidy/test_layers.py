#!/usr/bin/python3
"""Proves that dependencies point one way and that the pure layers are pure.

1. Includes: no layer includes one that it may not use, nothing includes by "..", and the pure layers see few system
   headers.
2. Headers stand alone: each compiles by itself with no more than its layer's includes.
3. Symbols: what the archive of a pure layer leaves undefined is defined in a layer below it or is on a short list.
4. State: the archives of the pure layers hold no writable data.
5. Mutants: the programs that are shipped know none of the bugs planted for the simulator's sake.
6. Rooms of the core: what lies above one does not compile there, with the flags that the build gives it.

Usage: test_layers.py [--root FOLDER] [--build FOLDER]   (the build: build/release unless told)
"""

import argparse
import concurrent.futures
import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

from report import Report
from source import includes, read_text, walk_files

# Which layers a layer names; it may use these and all that they may use. The same edges stand in CMakeLists.txt.
DEPENDS = {
    "base": [],
    "users": ["base"],
    "http": ["base"],
    "tree": ["base"],
    "rdb": ["base"],
    "ring": ["base"],
    "version": ["ring"],
    "orset": ["version", "tree"],
    "migration": ["orset"],
    "wire": ["version"],
    "script": ["wire"],
    "types": ["wire", "orset", "rdb"],
    "api": ["wire"],
    "front": ["api", "types", "script", "users"],
    "shared": ["api", "types", "users"],
    "links": ["shared"],
    "replica": ["links"],
    "members": ["links"],
    "queues": ["shared"],
    "regions": ["replica", "queues"],
    "upgrade": ["wire"],
    "consensus": ["replica", "members", "upgrade"],
    "repair": ["regions", "consensus"],
    "admin": ["members", "http"],
    "apply": ["types"],
    "coordinator": ["apply", "regions", "consensus", "queues"],
    "routing": ["coordinator"],
    "queries": ["routing"],
    "transactions": ["queries"],
    "eviction": ["routing"],
    "expiry": ["routing"],
    "tracking": ["coordinator"],
    "core": ["transactions", "eviction", "expiry", "repair", "tracking", "admin"],
    "store": ["shared"],
    "items": ["base"],
    "tables": ["api", "types", "items"],
    "global": ["tables"],
    "dynamodb": ["global", "http", "users"],
    "node": ["front", "dynamodb", "core"],
    "rocksdb": ["store"],
    "tls": ["base"],
    "server": ["node", "store", "rocksdb", "tls", "http", "migration"],
    "cli": ["server"],
    "sim": ["node", "store"],
}
API = "core/api.h"  # a layer of its own, whose functions the core defines
# The folders of src/core.
ROOMS = ["shared", "links", "replica", "members", "admin", "repair", "queues", "regions", "apply", "coordinator",
         "consensus", "routing", "queries", "transactions", "eviction", "expiry", "tracking",
         "upgrade"]
# The coordinator's other headers expose its requests. Only the folders that extend the write path may include them.
COORDINATOR_PUBLIC = {f"coordinator/{name}.h" for name in ("coordinator", "locks/node_reads", "regions/region_choice",
                                                           "regions/write_scope", "reads/large_reads", "log/attempts")}
COORDINATOR_FRIENDS = {"coordinator", "routing", "transactions", "eviction", "expiry"}
COORDINATOR_CHECKER = "sim/checkers/invariants.c"  # only reads them
PURE = ["base", "users", "http", "tree", "rdb", "ring", "version", "orset", "migration", "wire", "script", "types",
        "front", *ROOMS, "api", "core", "store", "items", "tables", "global", "dynamodb", "node"]

PURE_HEADERS = {"endian.h", "inttypes.h", "limits.h", "stdckdint.h", "stddef.h", "stdint.h", "string.h"}
# What single layers or files may see beside those: memory, in the two layers that ask libc for it; the hash library; the
# compressor; fractions as text, which take a page of arithmetic on long numbers; distances on the earth; the assertion's
# last words; the count on a snapshot of the ring and the memory budget, which threads share.
EXTRA_HEADERS = {
    "base": {"stdlib.h", "xxhash.h"},
    "ring": {"stdlib.h"},
    "base/ensure.c": {"unistd.h"},
    "base/compress.c": {"zstd.h"},
    "base/fiber.c": {"sys/mman.h", "ucontext.h", "sanitizer/tsan_interface.h"},
    "base/float_text.c": {"float.h", "stdio.h"},
    "base/geohash.c": {"math.h"},
    "base/hyperloglog.c": {"math.h"},
    "base/memory_budget.h": {"stdatomic.h"},
    "base/time_text.c": {"stdio.h", "time.h"},
    "base/poison.h": {"sanitizer/asan_interface.h", "sanitizer/msan_interface.h"},
    "dynamodb/json_value.c": {"yajl/yajl_parse.h"},
    "dynamodb/reply.c": {"zlib.h"},
    "dynamodb/session.c": {"llhttp.h"},
    "dynamodb/gzip.c": {"zlib.h"},
    "ring/snapshot.h": {"stdatomic.h"},
    "types/geo.c": {"stdio.h"},
    "script": {"lua.h", "lauxlib.h"},
    "script/sandbox.c": {"lualib.h"},
    "script/machine.c": {"stdlib.h"},
    "script/script.c": {"stdlib.h"},
    "script/json_reader.c": {"stdlib.h"},
    **{f"script/{name}.c": {"stdio.h"} for name in ("format", "json_writer", "values_library")},
}
# The program around the simulations: many of them in processes of their own, and how long that took.
SIM_OUTSIDE = {"campaign.c"}
SIM_NEVER = re.compile(r"^(uv|rocksdb/.*|openssl/.*|pthread|time|sys/.*|netinet/.*)\.h$")

PURE_SYMBOLS = {"memcpy", "memmove", "memset", "memcmp", "bcmp", "strlen"}
MEMORY_SYMBOLS = {"malloc", "calloc", "realloc", "free", "aligned_alloc"}
STRING_SYMBOLS = {"memchr", "strchr", "strcmp", "strncmp", "strnlen", "strrchr"}
# What scripts get of Lua, and what it takes to run them. Not here, for good: what opens its other libraries, reads files
# or bytecode, or makes a state without limits.
LUA_SYMBOLS = {f"lua_{name}" for name in """
    call checkstack close concat cpcall createtable error gc getallocf getfield gethookcount getinfo getmetatable getstack
    gettable gettop insert iscfunction isnumber isstring lessthan load newstate newthread newuserdata next objlen pcall
    pushboolean pushcclosure pushfstring pushinteger pushlightuserdata pushlstring pushnil pushnumber pushstring pushthread
    pushvalue rawequal rawget rawgeti rawset rawseti remove replace resume setfenv setfield sethook setlevel setmetatable
    settop status toboolean tointeger tolstring tonumber tothread touserdata type typename xmove yield""".split()}
LUA_SYMBOLS |= {f"luaL_{name}" for name in """
    argerror callmeta checkany checkinteger checklstring checknumber checkoption checkstack checktype error getmetafield
    optinteger optlstring register where""".split()}
# From version upwards nothing asks libc for memory: base's pools and arenas do. Lua's allocator does, too.
EXTRA_SYMBOLS = {
    "base": MEMORY_SYMBOLS | STRING_SYMBOLS,
    "ring": MEMORY_SYMBOLS | STRING_SYMBOLS | {"qsort"},
    "base/ensure.c": {"abort", "write"},
    # They allocate stacks without huge pages, and switch between them within the calling thread.
    "base/fiber.c": {"mmap", "mmap64", "madvise", "munmap", "getcontext", "makecontext", "swapcontext"},
    "base/float_text.c": {"strtold", "strtod", "snprintf"},
    "base/geohash.c": {"sin", "cos", "sincos", "asin", "atan2", "sqrt"},
    "base/hyperloglog.c": {"sqrt"},
    # They convert a given time in UTC, and read no clock. glibc loads the zone file once, for its leap seconds.
    "base/time_text.c": {"gmtime_r", "timegm", "strftime", "strptime", "snprintf"},
    "base/sort.c": {"bsearch"},
    "base/pattern.c": {"memmem"},  # searches in linear time
    "items/condition.c": {"memmem"},
    "store/patch.c": {"memchr"},
    "dynamodb/json_value.c": {f"yajl_{name}" for name in ("alloc", "config", "parse", "complete_parse", "free")},
    "dynamodb/reply.c": {"crc32_z"},
    "dynamodb/gzip.c": {"inflateInit2_", "inflate", "inflateReset", "inflateEnd"},  # from memory to memory
    # llhttp parses the bytes that it is given, in its caller's memory.
    "dynamodb/session.c": {f"llhttp_{name}" for name in ("init", "reset", "execute", "should_keep_alive",
                                                         "get_error_pos", "get_error_reason", "method_name")},
    "types/geo.c": {"snprintf"},
    "script": LUA_SYMBOLS | STRING_SYMBOLS,
    "script/sandbox.c": {"luaopen_base", "luaopen_math"},
    "script/machine.c": {"realloc", "free"},
    "script/string_interning.c": {"__real_luaS_newlstr"},
    "script/script.c": {"malloc", "free"},
    "script/string_library.c": {"memmem"},
    "script/json_reader.c": {"strtod"},
    **{f"script/{name}.c": {"snprintf"} for name in ("format", "json_writer", "values_library")},
    "base/compress.c": {f"ZSTD_{name}" for name in ("createCCtx", "freeCCtx", "compressBound", "compressCCtx",
                                                    "createDCtx", "freeDCtx", "decompressDCtx", "isError")},
}
# Added by the compiler, not written by us; __cpu_model is what __builtin_cpu_supports() reads.
COMPILER_SYMBOLS = re.compile(
    r"^(__stack_chk_fail|_GLOBAL_OFFSET_TABLE_|__cpu_model|__u?(div|mod|divmod)ti[34]|__popcountdi2"
    r"|__(asan|ubsan|tsan|msan|sanitizer|gcov|sancov|llvm)_\w+)$")


@functools.cache
def layers_below(layer):
    """All layers that this one may use, itself among them."""
    found = {layer}
    for name in DEPENDS[layer]:
        found |= layers_below(name)
    return frozenset(found)


def layer_folder(root, layer):
    if layer == "sim":
        return os.path.join(root, "sim")
    return os.path.join(root, "src", "core", layer) if layer in ROOMS else os.path.join(root, "src", layer)


def layer_files(root, layer, suffixes=(".c", ".h")):
    api = os.path.join(root, "src", API)
    if layer == "api":
        return [api] if ".h" in suffixes else []
    folder = layer_folder(root, layer)
    files = list(walk_files(folder, ["."], suffixes))
    if layer == "core":
        return [path for path in files if os.path.dirname(os.path.relpath(path, folder)) == ""
                and os.path.normpath(path) != os.path.normpath(api)]
    return files


def extra(table, layer, path):
    return table.get(layer, set()) | table.get(f"{layer}/{os.path.basename(path)}", set())


def include_problems(root, layer):
    allowed = layers_below(layer)
    for path in layer_files(root, layer):
        where = os.path.relpath(path, root)
        for line, is_system, name in includes(read_text(path)):
            first = "api" if name == API else name.split("/")[0]
            if ".." in name.split("/"):
                yield f"{where}:{line}: include by \"..\": {name}"
            elif not is_system and "/" not in name:
                yield f"{where}:{line}: include without its layer: {name}"
            elif first in DEPENDS and not is_system and first not in allowed:
                yield f"{where}:{line}: {layer} may not use {first}: {name}"
            elif (first == "coordinator" and name not in COORDINATOR_PUBLIC and layer not in COORDINATOR_FRIENDS
                  and where != COORDINATOR_CHECKER):
                yield f"{where}:{line}: {name} is private to the coordinator"
            elif not is_system and first not in DEPENDS:
                yield f"{where}:{line}: no such layer: {name}"
            elif is_system and layer in PURE:
                if name not in PURE_HEADERS | extra(EXTRA_HEADERS, layer, path):
                    yield f"{where}:{line}: a pure layer may not use <{name}>"
            elif is_system and layer == "sim" and os.path.basename(path) in SIM_OUTSIDE:
                continue
            elif is_system and layer == "sim" and SIM_NEVER.match(name):
                yield f"{where}:{line}: the simulator may not use <{name}>"


@functools.cache
def package_flags(layer):
    """Where the headers of a layer's packages are, if the compiler does not look there by itself."""
    if layer != "script":
        return []
    return subprocess.run(["pkg-config", "--cflags", "lua5.1"], capture_output=True, text=True, check=True).stdout.split()


def first_includes(root, layer):
    """The headers that a C file includes before anything else. The build proves that they stand alone."""
    starts = (re.match(r'(?:/\*(?:[^*]|\*(?!/))*\*/|\s)*#include "(.+?)"', read_text(path))
              for path in layer_files(root, layer, (".c",)))
    return {start[1] for start in starts if start}


def header_problems(root, layer):
    if layer == "api":
        return  # core/api.c includes it first
    proven = first_includes(root, layer)
    with tempfile.TemporaryDirectory() as farm:
        for name in {"core" if name == "api" else name for name in layers_below(layer)}:
            os.symlink(os.path.abspath(layer_folder(root, name)), os.path.join(farm, name))
        for path in layer_files(root, layer, (".h",)):
            where = os.path.relpath(path, root)
            inside = os.path.relpath(path, layer_folder(root, layer))
            if f"{layer}/{inside}" in proven:
                continue
            result = subprocess.run(
                ["cc", "-std=c23", "-D_GNU_SOURCE", "-fsyntax-only", "-Wall", "-Werror", "-I", farm,
                 *package_flags(layer), "-xc", "-"],
                input=f'#include "{layer}/{inside}"\n', capture_output=True, text=True)
            if result.returncode != 0:
                errors = [line for line in result.stderr.splitlines() if "error:" in line]
                yield f"{where}:1: does not compile by itself: {errors[0] if errors else result.stderr}"


def check_headers(root, report, layers):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = pool.map(lambda layer: list(header_problems(root, layer)), layers)
        for layer, problems in zip(layers, found):
            report.check(f"headers of {layer} stand alone", problems)


def archive_path(build, layer):
    return os.path.join(build, "lib", f"libgramme_{layer}.a")


def nm(build, layer, *options):
    """(object, symbol) pairs."""
    result = subprocess.run(["nm", "-A", "-g", *options, archive_path(build, layer)],
                            capture_output=True, text=True, check=True)
    for line in result.stdout.splitlines():
        place, _, symbol = line.rpartition(" ")
        match = re.match(r"^[^:]*:([^:]+):", place)
        if match:
            yield match.group(1), symbol


@functools.cache
def defined_symbols(build, layer):
    """Of an archive that does not change any more; none if there is no archive."""
    if not os.path.exists(archive_path(build, layer)):
        return frozenset()
    return frozenset(symbol for _, symbol in nm(build, layer, "--defined-only"))


def api_functions(root):
    return set(re.findall(r"^\w[^(\n]*\b((?:core|execution)_\w+)\(", read_text(os.path.join(root, "src", API)), re.M))


def symbol_problems(root, build, layer):
    if not os.path.exists(archive_path(build, layer)):
        yield f"{archive_path(build, layer)}: not built"
        return
    allowed = PURE_SYMBOLS.union(*(defined_symbols(build, name) for name in layers_below(layer)))
    if layer in ("front", "tables", "global", "dynamodb"):
        allowed |= api_functions(root)
    for member, symbol in sorted(set(nm(build, layer, "--undefined-only"))):
        if symbol in allowed or COMPILER_SYMBOLS.match(symbol):
            continue
        if symbol not in extra(EXTRA_SYMBOLS, layer, member.removesuffix(".o")):
            yield f"{layer}/{member}: uses {symbol}"


def state_problems(build, layer):
    if not os.path.exists(archive_path(build, layer)):
        yield f"{archive_path(build, layer)}: not built"
        return
    result = subprocess.run(["objdump", "-t", archive_path(build, layer)], capture_output=True, text=True, check=True)
    member = "?"
    for line in result.stdout.splitlines():
        opening = re.match(r"^(\S+):\s+file format", line)
        if opening:
            member = opening.group(1)
        # 0000000000000000 l     O .bss   0000000000000004 name
        entry = re.match(r"^[0-9a-f]+ .{6}O (\S+)\s+[0-9a-f]+\s+(?:\.hidden )?(\S+)$", line)
        if not entry or entry.group(1).startswith((".rodata", ".data.rel.ro")):
            continue
        # Sanitizers and gcov keep books of their own.
        if not entry.group(2).startswith("__"):
            yield f"{layer}/{member}: writable data {entry.group(2)} in {entry.group(1)}"


def mutant_problems(build):
    for program in ("gramme", "gramme-sim"):
        path = os.path.join(build, program)
        if not os.path.exists(path):
            yield f"{path}: not built"
            continue
        result = subprocess.run(["nm", path], capture_output=True, text=True, check=True)
        for line in result.stdout.splitlines():
            if line.split()[-1] == "mutant_active":
                yield f"{path}: built with GRAMME_MUTANTS"


def room_flags(root, build, room):
    """Where the build lets the files of that room look for headers."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        commands = json.load(file)
    folder = os.path.realpath(layer_folder(root, room))
    command = next(entry["command"] for entry in commands if os.path.dirname(os.path.realpath(entry["file"])) == folder)
    return [flag for flag in shlex.split(command) if flag.startswith("-I")]


def compiles(flags, header):
    return subprocess.run(["cc", "-std=c23", "-D_GNU_SOURCE", "-fsyntax-only", *flags, "-xc", "-"],
                          input=f'#include "{header}"\n', capture_output=True, text=True, check=False).returncode == 0


def upward_problems(root, build, room):
    flags = room_flags(root, build, room)
    for layer in ROOMS + ["core"]:
        header = f"{layer}/{os.path.relpath(layer_files(root, layer, ('.h',))[0], layer_folder(root, layer))}"
        if compiles(flags, header) != (layer in layers_below(room)):
            yield f"src/core/{room}: {header} {'compiles' if layer not in layers_below(room) else 'does not compile'}"


def seam_problems(root, build):
    """The core and the store cannot include a front end or Lua, and a front end can include only the core's API."""
    for layer in [*ROOMS, "core", "store"]:
        flags = room_flags(root, build, layer)
        for header in ("front/front.h", "script/script.h", "lua.h"):
            if compiles(flags, header):
                yield f"{layer} can include {header}"
    flags = room_flags(root, build, "front")
    for header in (API, "core/shard.h", "shared/shard_state.h"):
        if compiles(flags, header) != (header == API):
            yield f"front {'cannot' if header == API else 'can'} include {header}"


def run(root, build, report, layers=tuple(DEPENDS)):
    for layer in layers:
        report.check(f"includes of {layer}", include_problems(root, layer))
    check_headers(root, report, layers)
    for layer in layers:
        if layer in PURE and layer != "api":
            report.check(f"symbols of {layer}", symbol_problems(root, build, layer))
            report.check(f"no writable data in {layer}", state_problems(build, layer))


def run_programs(root, build, report):
    report.check("no mutants in what is shipped", mutant_problems(build))
    report.check("the core and its front ends share only the API", seam_problems(root, build))
    for room in ROOMS:
        report.check(f"what lies above {room} does not compile there", upward_problems(root, build, room))


def main():
    here = os.path.dirname(os.path.abspath(__file__))
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--root", default=os.path.dirname(os.path.dirname(here)))
    parser.add_argument("--build")
    options = parser.parse_args()
    report = Report()
    build = options.build or os.path.join(options.root, "build", "release")
    run(options.root, build, report)
    run_programs(options.root, build, report)
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
