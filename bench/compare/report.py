"""Medians of the rounds, and the tables that a person reads."""

import statistics
from collections.abc import Iterator

from measure import DELETIONS, SMALL, phase_of_elements, phase_of_size

THROUGHPUT = [("set_p1", "SET P1"), ("set_p16", "SET P16"), ("get_p1", "GET P1"), ("get_p16", "GET P16")]
COLLECTIONS = [("hset_p1", "HSET P1"), ("hset_p16", "HSET P16"), ("hget_p1", "HGET P1"), ("hget_p16", "HGET P16"),
               ("zadd_p1", "ZADD P1"), ("zadd_p16", "ZADD P16"), ("queue_p1", "LPUSH, BRPOP"),
               ("lock_p1", "lock, unlock"), ("limit_p1", "limit, 1000 keys"), ("busy_limit_p1", "limit, 1 key")]
LARGE = [("hset", "HSET"), ("hget", "HGET"), ("sadd", "SADD, SREM"), ("zadd", "ZADD"), ("zrank", "ZRANK"),
         ("list", "LPUSH, RPOP")]
SCHEDULE = [("set_schedule", "SET"), ("get_schedule", "GET")]


def median_of(rounds):
    """The median of each number of each phase; failures add up."""
    result = {}
    for phase in rounds[0]:
        result[phase] = {}
        for key, first in rounds[0][phase].items():
            values = [each[phase][key] for each in rounds if key in each[phase]]
            if isinstance(first, (int, float)):
                result[phase][key] = sum(values) if key in ("failed", "unsent") else statistics.median(values)
            elif isinstance(first, str):
                result[phase][key] = first
    return result


def _columns(rows):
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    for row in rows:
        yield "  ".join(cell.ljust(width) if i == 0 else cell.rjust(width)
                        for i, (cell, width) in enumerate(zip(row, widths))).rstrip()


def _ratio(value, of):
    if not of:
        return "-"
    ratio = value / of
    return f"{ratio:.2f}" if ratio < 100 else f"{ratio:.0f}"


def _number(value):
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}"


def _grid(results, title, phases, key, marked=False):
    """A number a phase, each with its ratio to redis and to the floor."""
    def reference(name, phase):
        return results[name]["median"][phase][key] if name in results else None

    rows = [[title] + [cell for _, label in phases for cell in (label, "/redis", "/floor")]]
    for name, result in results.items():
        row = [name]
        for phase, _ in phases:
            value = result["median"][phase][key]
            mark = "!" if marked and result["median"][phase]["failed"] else ""
            row += [_number(value) + mark, _ratio(value, reference("redis", phase)),
                    _ratio(value, reference("floor", phase))]
        rows.append(row)
    yield from _columns(rows)


def _latency(results, rate):
    rows = [[f"latency, us, at {rate:,}/s"] + [f"{label} {name}" for _, label in SCHEDULE
                                              for name in ("p50", "p99", "p99.9")] + ["failed", "not sent"]]
    for name, result in results.items():
        phases = [result["median"][phase] for phase, _ in SCHEDULE]
        rows.append([name] + [_number(phase[f"{percent}_us"]) for phase in phases
                              for percent in ("p50", "p99", "p99.9")] +
                    [str(sum(phase["failed"] for phase in phases)), str(sum(phase["unsent"] for phase in phases))])
    yield from _columns(rows)


def _latency_beside_peers(results: dict, peers: dict[str, str], rate: int) -> Iterator[str]:
    """A machine that stalls decides a round's p99.9: how often each is ahead tells what a ratio is worth."""
    percentiles = ("p50", "p99", "p99.9")
    rows = [[f"SET, us, at {rate:,}/s"] + [cell for label in percentiles for cell in (label, "/peer", "not above in")]]
    for name, result in results.items():
        peer = results.get(peers.get(name))
        row = [name + ("!" if result["median"]["set_schedule"]["failed"] else "")]
        for key in (f"{label}_us" for label in percentiles):
            ours = result["median"]["set_schedule"][key]
            if peer is None:
                row += [_number(ours), "", ""]
                continue
            ahead = [one["set_schedule"][key] <= other["set_schedule"][key]
                     for one, other in zip(result["rounds"], peer["rounds"])]
            row += [_number(ours), _ratio(ours, peer["median"]["set_schedule"][key]), f"{sum(ahead)} of {len(ahead)}"]
        rows.append(row)
    yield from _columns(rows)
    yield ""


def _memory(results):
    rows = [["memory and storage", "bytes a key", "/redis", "resident MiB", "idle CPU %", "storage CPU of a SET",
             "of a GET"]]
    redis = results["redis"]["once"]["bytes_per_key"] if "redis" in results else None
    for name, result in results.items():
        once = result["once"]
        shares = [result["median"][phase] for phase in ("set_p16", "get_p16")]
        rows.append([name, _number(once["bytes_per_key"]), _ratio(once["bytes_per_key"], redis),
                     _number(once["resident_bytes_full"] / 2**20), f"{once['idle_cpu_percent']:.1f}"] +
                    [f"{share['storage_cpu_us']:.1f} us, {100 * share['storage_cpu_us'] / share['cpu_us']:.0f} %"
                     if share["storage_cpu_us"] and share["cpu_us"] else "-" for share in shares])
    yield from _columns(rows)


def _peers(results, peers):
    """Each against the one of Redis that promises the most alike."""
    phases = THROUGHPUT
    rows = [["against its peer", "peer"] + [label for _, label in phases] +
            [f"CPU {label}" for _, label in phases] + ["SET p99", "GET p99"]]
    for name, peer in peers.items():
        if name in results and peer in results:
            ours, theirs = results[name]["median"], results[peer]["median"]
            rows.append([name, peer] +
                        [_ratio(ours[phase]["operations_per_second"], theirs[phase]["operations_per_second"])
                         for phase, _ in phases] +
                        [_ratio(ours[phase]["cpu_us"], theirs[phase]["cpu_us"]) for phase, _ in phases] +
                        [_ratio(ours[phase]["p99_us"], theirs[phase]["p99_us"]) for phase, _ in SCHEDULE])
    if len(rows) > 1:
        yield ""
        yield from _columns(rows)


def _beside_peers(title, phases, results, peers):
    """A row a phase, a column a system, each with its ratio to its peer."""
    medians = {name: result["median"] for name, result in results.items()}
    names = [name for name in medians if any(phase in medians[name] for phase, _ in phases)]
    if not names:
        return
    rows = [[f"{title}, CPU us"] + [cell for name in names for cell in
                                      ([name, "/peer"] if peers.get(name) in names else [name])]]
    for phase, label in phases:
        row = [label]
        for name in names:
            if phase not in medians[name]:
                break
            value = medians[name][phase]["cpu_us"]
            row.append(_number(value) + ("!" if medians[name][phase]["failed"] else ""))
            if peers.get(name) in names:
                row.append(_ratio(value, medians[peers[name]][phase]["cpu_us"]))
        else:
            rows.append(row)
    yield from _columns(rows)
    yield ""


def _starts(results, peers):
    rows = [["a killed node is whole after", "seconds", "/peer", "CPU seconds of all", "/peer"]]
    for name, result in results.items():
        start = result["median"]["start"]
        peer = results[peers[name]]["median"]["start"] if peers.get(name) in results else None
        rows.append([name] + [cell for key in ("seconds", "cpu_s") for cell in
                              (f"{start[key]:.1f}", _ratio(start[key], peer[key]) if peer else "-")])
    yield from _columns(rows)
    yield ""


def _hot(results: dict, peers: dict[str, str]) -> Iterator[str]:
    """Commands a second. A GET that waits for the SET before it is held against one that does not."""
    rows = [["hot keys, a second", "INCR by all nodes", "/peer", "at its first owner", "/peer", "SET j, GET k, P16",
             "SET k, GET k, P16", "times as slow"]]
    for name, result in results.items():
        peer = results.get(peers.get(name))
        row = [name + ("!" if any(phase["failed"] for phase in result["median"].values()) else "")]
        for phase in ("incr", "incr_at_owner"):
            additions = result["median"][phase]["operations_per_second"]
            row += [_number(additions), _ratio(additions, peer and peer["median"][phase]["operations_per_second"])]
        turns, reread = (result["median"][phase]["operations_per_second"] for phase in ("turns", "reread"))
        rows.append([*row, _number(turns), _number(reread), _ratio(turns, reread)])
    yield from _columns(rows)
    yield ""


def _large(results, large):
    """What one element of so many costs, beside one of ten."""
    rows = [["elements, CPU us"] + [cell for name in results for cell in (name, f"of {large:,}", "times")]]
    for command, label in LARGE:
        row = [label]
        for result in results.values():
            small, much = (result["median"][phase_of_elements(command, count)] for count in (SMALL, large))
            row += [_number(phase["cpu_us"]) + ("!" if phase["failed"] else "") for phase in (small, much)]
            row.append(_ratio(much["cpu_us"], small["cpu_us"]))
        rows.append(row)
    yield from _columns(rows)
    yield ""
    types = [("hset", "hash"), ("sadd", "set"), ("zadd", "sorted set"), ("push", "list")]
    rows = [["bytes an element", *(label for _, label in types)]]
    for name, result in results.items():
        rows.append([name, *(_number(result["once"]["bytes_per_element"][command]) for command, _ in types)])
    yield from _columns(rows)
    yield ""
    rows = [["ms until the answer", *(label for label, _, _ in DELETIONS)]]
    rows += [[name, *map(_number, result["deletions"].values())] for name, result in results.items()
             if result.get("deletions")]
    yield from _columns(rows)
    yield ""


def _strings(results, peers, rate):
    yield from _grid(results, "operations a second", THROUGHPUT, "operations_per_second", marked=True)
    yield ""
    yield from _grid(results, "CPU, us an operation", THROUGHPUT, "cpu_us")
    yield ""
    yield from _grid(results, f"CPU, us, at {rate:,}/s", SCHEDULE, "cpu_us")
    yield ""
    yield from _latency(results, rate)
    yield ""
    yield from _memory(results)
    yield from _peers(results, peers)
    yield ""


def _size(value_bytes):
    return f"{value_bytes // 1024} KB" if value_bytes % 1024 == 0 else f"{value_bytes} B"


def lines(results, peers, rate, sizes, large):
    """`results`: name -> {"once", "median"}; `peers`: name -> name; `sizes`: of values, measured apart; `large`: elements
    of a collection, if that was measured."""
    if all("set_p1" in result["median"] for result in results.values()):
        yield from _strings(results, peers, rate)
    elif all("set_schedule" in result["median"] for result in results.values()):
        yield from _latency_beside_peers(results, peers, rate)
    if all("start" in result["median"] for result in results.values()):
        yield from _starts(results, peers)
    if all("incr" in result["median"] for result in results.values()):
        yield from _hot(results, peers)
    if large:
        yield from _large(results, large)
    values = [(phase_of_size(phase, size), f"{label}, {_size(size)}") for size in sizes for phase, label in THROUGHPUT]
    yield from _beside_peers("values", values, results, peers)
    yield from _beside_peers("collections", COLLECTIONS, results, peers)
    yield "CPU is that of all processes of a system, user and system. Latency counts from when the schedule wanted an"
    yield "operation to start; each server keeps to a core of its own then, in turn. WAIT of Redis 7.0 says that a replica"
    yield "received a write, not that its disk has it."
    if any(phase["failed"] for result in results.values() for phase in result["median"].values()):
        yield "! Some operations failed; bench.json says how."
