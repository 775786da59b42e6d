#include "script/script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "script_rig.h"

/* As redis-server 7.0.15 answers. */
static const struct script_case errors[] = {
    {"error('foo')", "-ERR user_script:1: foo script: SHA, on @user_script:1.", NULL},
    {"error('foo', 0)", "-ERR foo script: SHA, on @user_script:1.", NULL},
    {"error({err = 'My foo'})", "-My foo script: SHA, on @user_script:1.", NULL},
    {"error({err = 'x', source = 's', line = 4})", "-x script: SHA, on @user_script:1.", NULL},
    {"error()", "-ERR nil script: SHA, on @user_script:1.", NULL},
    {"error(12)", "-ERR user_script:1: 12 script: SHA, on @user_script:1.", NULL},
    {"error(true)", "-ERR true script: SHA, on @user_script:1.", NULL},
    {"\n\n  error('foo')", "-ERR user_script:3: foo script: SHA, on @user_script:3.", NULL},
    {"local function f() error('x') end f()", "-ERR user_script:1: x script: SHA, on @user_script:1.", NULL},
    {"string.gsub('a', 'a', error)", "-ERR a script: SHA, on =[C]:-1.", NULL},
    {"string.gsub('a', 'a', function() error('x') end)", "-ERR user_script:1: x script: SHA, on @user_script:1.", NULL},
    {"local t = nil; return t.x",
     "-ERR user_script:1: attempt to index local 't' (a nil value) script: SHA, on @user_script:1.", NULL},
    {"return 1 + {}",
     "-ERR user_script:1: attempt to perform arithmetic on a table value script: SHA, on @user_script:1.", NULL},
    {"return {} < {}", "-ERR user_script:1: attempt to compare two table values script: SHA, on @user_script:1.", NULL},
    {"local function f() return 1 + f() end f()", "-ERR user_script:1: stack overflow script: SHA, on @user_script:1.",
     NULL},
    {"assert(false, 'msg')", "-ERR user_script:1: msg script: SHA, on @user_script:1.", NULL},
    {"return +", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '+'", NULL},
    {"return 'a", "-ERR Error compiling script (new function): user_script:1: unfinished string near '<eof>'", NULL},
    {"x = = 1", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '='", NULL},
    {"Lua", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near 'char(27)'", NULL},
    {"return x",
     "-ERR user_script:1: Script attempted to access nonexistent global variable 'x' script: SHA, on @user_script:1.",
     NULL},
    {"return _G.x",
     "-ERR user_script:1: Script attempted to access nonexistent global variable 'x' script: SHA, on @user_script:1.",
     NULL},
    {"x = 1", "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"_G.x = 1", "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"KEYS = 1", "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"redis = nil", "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"string.format = nil", "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.",
     NULL},
    {"rawset(_G, 'x', 1)", "-ERR Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"rawset(string, 'x', 1)", "-ERR Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"table.insert(string, 1)", "-ERR Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"setmetatable(_G, {})", "-ERR Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"setmetatable(string, {})", "-ERR Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"getmetatable(_G).__index = {}",
     "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"getmetatable('').__index = nil",
     "-ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.", NULL},
    {"return print",
     "-ERR user_script:1: Script attempted to access nonexistent global variable 'print' script: SHA, on "
     "@user_script:1.",
     NULL},
    {"return string.foo", "$-1", "_"},
    {"KEYS[3] = 'x' return {KEYS[1], KEYS[3], #KEYS, ARGV[2]}", "*4 $2 k1 $1 x :3 $2 a2", NULL},
};

static void test_errors(void **state) {
    RIG_EXPECT_ALL(*state, errors);
}

static const struct script_case first_lines[] = {
    {"#!lua\nreturn 1", ":1", NULL},
    {"#!lua flags=\nreturn 1", ":1", NULL},
    {"#!lua flags=bad\nreturn 1", "-ERR Unexpected flag in script shebang: bad", NULL},
    {"#!python\nreturn 1", "-ERR Unexpected engine in script shebang: #!python", NULL},
    {"#!lua", "-ERR Invalid script shebang", NULL},
    {"#!\nreturn 1", "-ERR Unexpected engine in script shebang: #!", NULL},
    {"#!lua  flags=no-writes,allow-oom,allow-stale,no-cluster,allow-cross-slot-keys \nreturn 1", ":1", NULL},
    {"#!lua flags=no-writes, allow-oom\nreturn 1", "-ERR Unexpected flag in script shebang: ", NULL},
    {"#!lua name=x\nreturn 1", "-ERR Unknown lua shebang option: name=x", NULL},
    {"#!lua 'flags=no-writes'\nreturn 1", ":1", NULL},
    {"#!lua \"flags=no\n", "-ERR Invalid engine in script shebang", NULL},
    {"#!lua\nerror('x')", "-ERR user_script:2: x script: SHA, on @user_script:2.", NULL},
    {"#!lua\nreturn +", "-ERR Error compiling script (new function): user_script:2: unexpected symbol near '+'", NULL},
    {"# foo\nreturn 1", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '#'", NULL},
};

static void test_first_lines(void **state) {
    RIG_EXPECT_ALL(*state, first_lines);
}

static void test_flags(void **state) {
    (void)state;
    struct script_flags flags;
    struct buffer reply = {0};
    assert_true(script_read_flags(VIEW("return 1"), &flags, &reply));
    assert_false(flags.has_line || flags.bits != 0);
    assert_true(script_read_flags(VIEW("#!lua flags=no-writes,no-cluster\nreturn 1"), &flags, &reply));
    assert_true(flags.has_line && flags.bits == (SCRIPT_NO_WRITES | SCRIPT_NO_CLUSTER));
    assert_true(
        script_read_flags(VIEW("#!lua flags=allow-oom flags=allow-stale,allow-cross-slot-keys\n"), &flags, &reply));
    assert_true(flags.bits == (SCRIPT_ALLOW_OOM | SCRIPT_ALLOW_STALE | SCRIPT_ALLOW_CROSS_SLOT_KEYS));
    assert_int_equal(buffer_size(&reply), 0);
    assert_false(script_read_flags(VIEW("#!lua flags=,\n"), &flags, &reply));
    assert_true(view_equal(buffer_view(&reply), VIEW("-ERR Unexpected flag in script shebang: \r\n")));
    buffer_release(&reply);
}

/* SCRIPT LOAD runs nothing, and tells errors. */
static void test_compiling(void **state) {
    struct script_rig *rig = *state;
    struct buffer reply = {0};
    assert_true(script_compile(rig->scripts, VIEW("return redis.call('get', 'a')"), &reply));
    assert_int_equal(buffer_size(&reply), 0);
    assert_false(script_compile(rig->scripts, VIEW("return ("), &reply));
    assert_true(view_equal(
        buffer_view(&reply),
        VIEW("-ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'\r\n")));
    buffer_clear(&reply);
    static const uint8_t blanks[SCRIPT_TEXT_BYTES_MOST + 1];
    assert_false(script_compile(rig->scripts, view_of(blanks, sizeof(blanks)), &reply));
    assert_true(view_equal(buffer_view(&reply), VIEW("-ERR The script is too long: the limit is 1 MiB\r\n")));
    buffer_release(&reply);
    char name[SCRIPT_NAME_BYTES];
    script_name(VIEW("return 1"), name);
    assert_memory_equal(name, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", sizeof(name));
}

/* A lock's release, as clients send it, and a limiter. */
static void test_real_scripts(void **state) {
    static const char release[] = "if redis.call('get', KEYS[1]) == ARGV[1] then\n"
                                  "  return redis.call('del', KEYS[1])\n"
                                  "end\n"
                                  "return 0";
    assert_string_equal(rig_run(*state, release), ":0");
    assert_string_equal(rig_run(*state, "return redis.call('set', KEYS[1], ARGV[1])"), "+OK");
    assert_string_equal(rig_run(*state, release), ":1");
    assert_string_equal(rig_run(*state, release), ":0");
    assert_string_equal(rig_run(*state, "local n = 0 for i = 1, 9 do n = redis.call('incrby', 'n', i) end return n"),
                        ":45");
}

/* One that has to wait for a key leaves whatever it is in, and runs again from its beginning. */
static void test_ended_by_the_world(void **state) {
    struct script_rig *rig = *state;
    static const char *const texts[] = {
        "redis.call('echo', 1) redis.call('echo', 2) return 1",
        "pcall(redis.call, 'echo', 1) while true do pcall(redis.pcall, 'echo', 2) end",
        "xpcall(function() redis.call('echo', 1) redis.call('echo', 2) end, function() while true do end end) return 1",
        "redis.call('echo', 1) string.gsub('a', 'a', function() redis.call('echo', 2) end) return 1",
        "coroutine.resume(coroutine.create(function() redis.call('echo', 1) redis.call('echo', 2) end)) return 1",
        "redis.call('echo', 1) table.sort({2, 1}, function() redis.call('echo', 2) end) return 1",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        rig->calls = 0;
        rig->calls_left = 1;
        assert_null(rig_run(rig, texts[i]));
        assert_int_equal(rig->calls, 2);
    }
    rig->calls_left = -1;
    assert_string_equal(rig_run(rig, texts[0]), ":1");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_errors, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_first_lines, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_flags, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_compiling, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_real_scripts, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_ended_by_the_world, rig_begin, rig_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
