"""Generated commands on the TTLs of hash fields, for differential.py with --reference. No field expires during a run:
each time is either in the past or far in the future."""

from generated_collections import FORMS, Draws

FAR_S = 4_000_000_000
UNITS = {"EX": "HEXPIRE", "PX": "HPEXPIRE", "EXAT": "HEXPIREAT", "PXAT": "HPEXPIREAT"}
ODD_TIMES = ["0", "0", "0", "-1", "x", "", "70368744177664", "9223372036854775807"]


class Fields(Draws):
    """Servers differ in their errors, and Gramme has those of Redis 8.8. Others get fewer malformed commands."""

    def __init__(self, draw):
        super().__init__(draw, "hash")
        self.checks_errors = draw.reference.has(redis=(8, 8))

    def is_odd(self, share):
        return self.checks_errors and self.chance(share)

    def time(self, unit):
        if self.chance(0.15):
            return self.any(ODD_TIMES) if self.checks_errors else "0"
        seconds = self.any([1, 2, 3]) * 100_000 + (FAR_S if unit.endswith("AT") else 0)
        return str(seconds * 1000 + self.any([0, 1, 999]) if unit.startswith("P") else seconds)

    def listed(self, with_values=False):
        names = self.names()
        words = [word for name in names for word in ([name, self.any(["1", "2.5", "v"])] if with_values else [name])]
        count = self.any(["0", "1", "9", "-1", "x"]) if self.is_odd(0.05) else str(len(names))
        return ["FOO" if self.is_odd(0.02) else self.draw.case("FIELDS"), count, *words]

    def arranged(self, fields, *choices):
        """At most one option of each list, and then the fields; sometimes more options, in any order."""
        parts = [self.any(options) for options in choices * (2 if self.is_odd(0.1) else 1) if self.chance(0.7)]
        parts = [[self.draw.case(part[0]), *part[1:]] for part in parts] + [fields]
        if self.is_odd(0.1):
            self.draw.random.shuffle(parts)
        return [word for part in parts for word in part]

    def expiring(self, unit):
        """Comparing two relative times would depend on the millisecond in which each command ran."""
        conditions = [["NX"], ["XX"]] + ([["GT"], ["LT"]] if unit.endswith("AT") else [])
        return [self.key(), self.time(unit), *self.arranged(self.listed(), conditions)]

    def times(self, other):
        return [[unit, self.time(unit)] for unit in UNITS] + [[other]]


def field_ttls(draw):
    of = Fields(draw)
    if draw.reference.has(valkey=(9, 1)):
        return {"HSETEX": lambda: [of.key(), *of.arranged(of.listed(True), [["NX"], ["XX"]], [["FNX"], ["FXX"]])]}
    if not draw.reference.has(redis=(7, 4)):
        return {}
    older = FORMS["hash"](draw)
    forms = {name: older[name] for name in ("HSET", "HDEL", "HINCRBY", "HGETALL", "HLEN")}
    forms.update({name: lambda unit=unit: of.expiring(unit) for unit, name in UNITS.items()})
    forms.update(dict.fromkeys(("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST"),
                               lambda: [of.key(), *of.listed()]))
    forms["HSCAN"] = lambda: [of.key(), "0", draw.case("NOVALUES"), "COUNT", "100000"]
    forms["RENAME"] = lambda: [of.key(), of.key()]
    forms["COPY"] = lambda: [of.key(), of.key(), "REPLACE"]
    if draw.reference.has(redis=(8, 0)):
        forms["HGETDEL"] = forms["HTTL"]
        forms["HGETEX"] = lambda: [of.key(), *of.arranged(of.listed(), of.times("PERSIST"))]
        forms["HSETEX"] = lambda: [of.key(), *of.arranged(of.listed(True), [["FNX"], ["FXX"]], of.times("KEEPTTL"))]
    return forms
