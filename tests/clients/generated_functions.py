"""Generated FUNCTION and FCALL commands, for differential.py. Each library has one function and is listed alone,
because Redis lists them in the order of a hash table."""

from generated_collections import Draws

BODIES = [
    "return redis.pcall(args[1] or 'ping', keys[1] or 'x', unpack(args, 2))",
    "return redis.call('append', keys[1], args[1])",
    "return redis.call('get', keys[1])",
    "return {keys, args, shared, 1.5, true, cjson.encode(#args)}",
    "redis.setresp(3) return {map = {a = {double = 1.5}}}",
    "return redis.error_reply('OWN error')",
    "error('raised')",
    "return KEYS",
    "unknown = 1",
    "redis.register_function('late', function() end)",
]
OPTIONS = ["", "", "flags={'no-writes'}", "flags={'allow-stale', 'NO-WRITES', 'allow-oom'}", "description='text'",
           "Description=7", "description=''"]
BAD_OPTIONS = ["flags=1", "flags={'x'}", "description={}", "other=1", "[true]=1"]
BAD_HEADERS = ["", "#!lua", "#!js name=a", "#!lua name=a-b", "#!lua name=a name=b", "#!lua name=a x", "#!lua name=",
               "#!lua name='a"]
BAD_CODE = ["return 1", "not lua", "x = 1", "return math.pi", "redis.call('ping')", "redis.register_function()",
            "redis.register_function('f')", "redis.register_function('f', 1)", "redis.register_function{}",
            "redis.register_function('a b', function() end)"]


def all_forms(draw):
    of = Draws(draw, "string")

    def name():
        return of.any(["a", "b", "c_1"])

    def library():
        own = name()
        header = of.any(BAD_HEADERS if of.chance(0.1) else [f"#!lua name={own}", f'#!LUA  NAME="{own}" '])
        code = (f"local shared = 'up'\nredis.register_function{{function_name='f{own if of.chance(0.9) else name()}',\n"
                f"callback=function(keys, args) {of.any(BODIES)} end, "
                f"{of.any(BAD_OPTIONS if of.chance(0.1) else OPTIONS)}}}")
        return f"{header}\n{of.any(BAD_CODE) if of.chance(0.1) else code}"

    def manage():
        if of.chance(0.6):
            return [draw.case("LOAD"), *of.any([[], ["replace"], ["REPLACE"]]), library()]
        return of.any([["DELETE", name()], ["LIST", "LIBRARYNAME", draw.case(name()), "WITHCODE"], ["STATS"], ["KILL"],
                       ["LIST", "libraryname", name()], ["FLUSH", of.any(["sync", "x", "x", "x"])], ["RESTORE", "x"]])

    def call():
        count = "1" if of.chance(0.9) else of.any(["-1", "x", "9"])
        return [draw.case("f" + name()), count, of.key(), *of.any([["incr"], ["get"], ["set", "1"], ["del"], ["llen"]])]

    return {"FUNCTION": manage, "FCALL": call, "FCALL_RO": call, "SET": lambda: [of.key(), draw.value()]}


def forms(draw):
    """Valkey words its errors differently."""
    return all_forms(draw) if draw.reference.has(redis=(7, 0)) else {}
