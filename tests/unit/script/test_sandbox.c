#include "script/sandbox.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "script_rig.h"

/* What one run tries to leave behind, and a look for it in the next. */
static const struct {
    const char *tries;
    const char *looks;
    const char *sees;
} attempts[] = {
    {"rawset(_G, 'kept', 1)", "return rawget(_G, 'kept')", "$-1"},
    {"rawset(string, 'upper', 1)", "return ('a'):upper() .. string.upper('b')", "$2 AB"},
    {"table.insert(string, 'x')", "return #string", ":0"},
    {"getmetatable('').__index = {}", "return ('a'):upper()", "$1 A"},
    {"rawset(getmetatable(''), '__index', {})", "return ('a'):upper()", "$1 A"},
    {"rawset(getmetatable(_G), '__index', {})", "return type(string)", "$5 table"},
    {"setmetatable(string, {__index = function() return 1 end})", "return string.x", "$-1"},
    {"for k in pairs(redis) do redis[k] = nil end", "return redis.sha1hex('') ~= nil", ":1"},
    {"for k, v in pairs(_G) do if type(v) == 'table' then v.x = 1 end end", "return redis.x", "$-1"},
    {"KEYS[1] = 'changed' ARGV.x = 1", "return {KEYS[1], ARGV.x}", "*1 $2 k1"},
    {"math.randomseed(1)", "return math.random(1000000)", NULL},
    {"redis.setresp(3)", "return redis.call('get', 'none') == false", ":1"},
    {"cjson.encode_max_depth(1)", "return cjson.encode({{1}})", "$5 [[1]]"},
    {"rawset(cjson, 'encode', 1)", "return cjson.encode(1)", "$1 1"},
    {"tostring({})", "return tostring({})", "$21 table: 0x000000000001"},
    {"coroutine.wrap(function() string.x = 1 end)()", "return string.x", "$-1"},
    {"kept = 1", "return rawget(_G, 'kept')", "$-1"},
};

static void test_nothing_stays(void **state) {
    struct script_rig *rig = *state;
    for (size_t i = 0; i < sizeof(attempts) / sizeof(attempts[0]); i++) {
        char before[RIG_TEXT_BYTES];
        snprintf(before, sizeof(before), "%s", rig_run(rig, attempts[i].looks));
        (void)rig_run(rig, attempts[i].tries);
        assert_string_equal(rig_run(rig, attempts[i].looks), before);
        if (attempts[i].sees != NULL) {
            assert_string_equal(before, attempts[i].sees);
        }
    }
}

/* Each function that a script can reach gets each table that is shown, in any place, and may change none. */
static void test_no_function_changes_a_library(void **state) {
    static const char text[] =
        "local function sum()\n"
        "  local names = {}\n"
        "  for name, value in pairs(_G) do\n"
        "    if type(value) == 'table' and value ~= _G and value ~= KEYS and value ~= ARGV then\n"
        "      for k, v in pairs(value) do names[#names + 1] = name .. '.' .. k .. tostring(v) end\n"
        "    end\n"
        "  end\n"
        "  table.sort(names)\n"
        "  return redis.sha1hex(table.concat(names)), #names\n"
        "end\n"
        "local before, count = sum()\n"
        "local skipped = {[coroutine.yield] = true, [error] = true}\n"
        "for _, library in pairs({_G, string, table, math, redis, cjson, cmsgpack, struct, bit, coroutine}) do\n"
        "  for _, f in pairs(library) do\n"
        "    if type(f) == 'function' and not skipped[f] then\n"
        "      for _, shown in pairs({_G, string, redis, cjson}) do\n"
        "        pcall(f, shown) pcall(f, shown, 1) pcall(f, shown, 1, 1) pcall(f, shown, 'x', 1)\n"
        "        pcall(f, 1, shown) pcall(f, shown, {}) pcall(f, 'len', shown) pcall(f, shown, type)\n"
        "      end\n"
        "    end\n"
        "  end\n"
        "end\n"
        "return {before == sum(), count > 100, #string, rawget(string, 'x') == nil}";
    assert_string_equal(rig_run(*state, text), "*4 :1 :1 :0 :1");
}

/* An allow list: a new name is a decision. */
static void test_names(void **state) {
    assert_string_equal(
        rig_run(*state,
                "local t = {} for k in pairs(_G) do t[#t + 1] = k end table.sort(t) return table.concat(t, ' ')"),
        "$259 ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo getmetatable "
        "ipairs "
        "load loadstring math next os pairs pcall rawequal rawget rawset redis select server setmetatable string "
        "struct table "
        "tonumber tostring type unpack xpcall");
    assert_string_equal(
        rig_run(*state,
                "local t = {} for k in pairs(string) do t[#t + 1] = k end table.sort(t) return table.concat(t, ' ')"),
        "$77 byte char find format gfind gmatch gsub len lower match rep reverse sub upper");
}

/* No address is ever shown, and the same seed gives the same numbers. */
static void test_runs_alike(void **state) {
    struct script_rig *rig = *state;
    static const char text[] =
        "return {tostring({}), tostring(redis), tostring(type), tostring(coroutine.create(function() "
        "end)), math.random(1000), tostring(math.random()), tostring(cjson.null)}";
    char first[512];
    snprintf(first, sizeof(first), "%s", rig_run(rig, text));
    struct script_rig *other;
    rig_begin((void **)&other);
    (void)rig_run(other, "return tostring({})");
    assert_string_equal(rig_run(other, text), first);
    other->seed = 7;
    assert_string_not_equal(rig_run(other, text), first);
    rig_end((void **)&other);
}

static void test_runs_leave_no_memory(void **state) {
    struct script_rig *rig = *state;
    for (int i = 0; i < 10000; i++) {
        (void)rig_run(rig, "return {ARGV[1], redis.pcall('get', 'k1')}");
    }
    assert_in_range(scripts_bytes(rig->scripts), 1, 1024 * 1024);
}

static void test_bytecode(void **state) {
    /* What string.dump() makes of an empty function, for this processor. */
    static const uint8_t code[] = "\x1bLuaQ\0\1\4\x08\4\x08\0";
    assert_string_equal(rig_run_bytes(*state, view_of(code, sizeof(code) - 1)),
                        "-ERR Error compiling script (new function): user_script:1: unexpected symbol near 'char(27)'");
    assert_string_equal(rig_run(*state, "return {select(2, load(function() return '\\27Lua' end))}"),
                        "-ERR overdue script: SHA, on @user_script:1.");
    assert_string_equal(rig_run(*state,
                                "local n = 0 return {select(2, load(function() n = n + 1 return n < 2 and '\\27LuaQ' "
                                "or nil end))}"),
                        "*1 $43 (load):1: unexpected symbol near 'char(27)'");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_nothing_stays, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_no_function_changes_a_library, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_names, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_runs_alike, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_runs_leave_no_memory, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_bytecode, rig_begin, rig_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
