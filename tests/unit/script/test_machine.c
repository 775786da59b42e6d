#include "script/machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "base/fiber.h"
#include "script_rig.h"
#include "wire/limit_errors.h"

#define OVERDUE "-ERR overdue"
#define MEMORY  "-" LIMIT_ERROR_TRANSACTION_MEMORY
#define VALUE   "-" LIMIT_ERROR_LUA_VALUE
#define PLACE   " script: SHA, on @user_script:1."

static const struct {
    const char *text;
    const char *reply;
} limits[] = {
    /* Whatever catches errors. */
    {"while true do end", OVERDUE PLACE},
    {"while true do pcall(function() while true do end end) end", OVERDUE PLACE},
    {"local function f() pcall(f) f() end f()", OVERDUE PLACE},
    {"while true do xpcall(function() while true do end end, function() while true do end end) end", OVERDUE PLACE},
    {"xpcall(error, function() while true do end end)", OVERDUE PLACE},
    {"while true do coroutine.wrap(function() while true do end end)() end", OVERDUE PLACE},
    {"while true do coroutine.resume(coroutine.create(function() for i = 1, 150 do end end)) end", OVERDUE PLACE},
    {"setmetatable({}, {__index = function() while true do end end}).x = nil return setmetatable({}, {__index = "
     "function() while true do end end}).x",
     OVERDUE PLACE},
    /* Work in C. */
    {"return ('a'):rep(40):find(('a*'):rep(12) .. 'b')", OVERDUE PLACE},
    {"return ('('):rep(400000):find('%b()')", OVERDUE PLACE},
    {"while true do ('x'):rep(100000):find('y') end", OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do table.sort(t) end", OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do table.insert(t, 1, 0) end", OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do table.remove(t, 1) t[#t + 1] = 1 end",
     OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do table.concat(t) end", OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do table.foreach(t, type) end", OVERDUE PLACE},
    {"local t = {} for i = 1, 100000 do t[i] = i end while true do cjson.encode(t) end", OVERDUE PLACE},
    {"table.insert({}, -2147483648, 1)", OVERDUE PLACE},
    {"local s = 'return ' .. ('x'):rep(500000) while true do loadstring(s) end", OVERDUE PLACE},
    {"while true do redis.sha1hex(('x'):rep(100000)) end", OVERDUE PLACE},
    {"while true do redis.pcall('echo', 'x') end", OVERDUE PLACE},
    /* Memory. */
    {"return ('x'):rep(70000000)", VALUE PLACE},
    {"return ('x'):rep(1e15)", VALUE PLACE},
    {"return pcall(string.rep, 'x', 1e9)", VALUE PLACE},
    {"local s = 'x' while true do s = s .. s end", MEMORY},
    {"local s = 'x' while true do pcall(function() s = s .. s end) end", MEMORY},
    {"local s, t = ('x'):rep(5e6), {} for i = 1, 100 do t[i] = s .. i end", MEMORY},
    /* Depth. */
    {"local function f() return f() + 1 end return {pcall(f)}", "*2 $-1 $29 user_script:1: stack overflow"},
    {"local function f() return string.gsub('a', 'a', f) end return {pcall(f)}", "*2 $-1 $16 C stack overflow"},
    {"local function f() return pcall(f) end return f()", ":1"},
    {"local function f() coroutine.resume(coroutine.create(f)) end f()", "$-1"},
    {"return {pcall(string.find, 'x', ('a?'):rep(500000))}", "*3 :1 :1 :0"},
    {"return {pcall(string.find, ('a'):rep(300), ('a?'):rep(300))}", "*2 $-1 $19 pattern too complex"},
    {"return {loadstring('return ' .. ('('):rep(1000))}", "*0"},
};

/* An endless script uses all of its polls, and each error that it catches is slow under AddressSanitizer. */
static int polls_for(const char *reply, int if_endless) {
    return strncmp(reply, OVERDUE, strlen(OVERDUE)) == 0 ? if_endless : RIG_POLLS_MAX;
}

static void test_limits(void **state) {
    struct script_rig *rig = *state;
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        rig->polls_max = polls_for(limits[i].reply, 1000);
        assert_string_equal(rig_run(rig, limits[i].text), limits[i].reply);
        rig->polls_max = RIG_POLLS_MAX;
        /* The next script has a state of its own. */
        assert_string_equal(rig_run(*state, "local n = 0 for i = 1, 1e5 do n = n + 1 end return n"), ":100000");
    }
    assert_string_equal(rig_run(*state, "local n = 0 for i = 1, 1e6 do n = n + 1 end return #('x'):rep(2e7)"),
                        ":20000000");
}

struct suspended {
    struct script_rig *rig;
    const char *text;
    const char *reply;
};

static void run_suspended(void *argument) {
    struct suspended *suspended = argument;
    suspended->reply = rig_run(suspended->rig, suspended->text);
}

/* Two scripts take turns at every poll, at whatever depth of C and Lua calls that is. */
static void test_scripts_on_fibers_end_as_they_do_alone(void **state) {
    void *other_state;
    assert_int_equal(rig_begin(&other_state), 0);
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        struct suspended both[] = {
            {*state, limits[i].text, NULL},
            {other_state, "local n = 0 for i = 1, 2000 do pcall(function() n = n + 1 error('x') end) end return n",
             NULL},
        };
        both[0].rig->fiber = fiber_new(run_suspended, &both[0]);
        both[1].rig->fiber = fiber_new(run_suspended, &both[1]);
        both[0].rig->polls_max = polls_for(limits[i].reply, 200);
        for (bool has_ended[] = {false, false}; !has_ended[0] || !has_ended[1];) {
            has_ended[0] = has_ended[0] || fiber_resume(both[0].rig->fiber);
            has_ended[1] = has_ended[1] || fiber_resume(both[1].rig->fiber);
        }
        assert_string_equal(both[0].reply, limits[i].reply);
        assert_string_equal(both[1].reply, ":2000");
        fiber_free(both[0].rig->fiber);
        fiber_free(both[1].rig->fiber);
    }
    assert_int_equal(rig_end(&other_state), 0);
}

/* An interruption can come from the hook or from the allocator, and leaves a state that runs the next script. */
static void test_a_poll_without_an_error_interrupts(void **state) {
    struct script_rig *rig = *state;
    rig->poll_error = NULL;
    for (rig->polls_max = 1; rig->polls_max < 40; rig->polls_max++) {
        assert_null(rig_run(rig, "local t = {} for i = 1, 1e6 do pcall(function() t[i] = {'x' .. i} end) end"));
        assert_string_equal(rig_run(rig, "return 1"), ":1");
    }
}

/* What a script has let go does not count, even if it holds much. */
static void test_garbage(void **state) {
    assert_string_equal(rig_run(*state, "local kept, n = ('x'):rep(2e7), 0 for i = 10, 29 do n = n + #(i .. "
                                        "('y'):rep(1e6)) end return n"),
                        ":20000040");
}

static void test_a_string_can_be_built_by_thousands_of_appends(void **state) {
    assert_string_equal(rig_run(*state, "local s = '' for i = 1, 5000 do "
                                        "s = s .. '{\"id\":' .. i .. ',\"name\":\"somebody\"},' end return #s"),
                        ":148893");
}

/* The records differ only in bytes that Lua's own hash skips. In one bucket they would exceed the step limit. */
static void test_similar_long_strings_are_cheap_and_stay_distinct(void **state) {
    assert_string_equal(rig_run(*state,
                                "local pad, list, place = ('x'):rep(1000), {}, {} "
                                "for i = 1, 6000 do list[i] = pad .. (100000 + i) .. '}}' place[list[i]] = i end "
                                "local n = 0 for i = 1, 6000 do "
                                "if place[pad .. (100000 + i) .. '}}'] == i then n = n + 1 end end return n"),
                        ":6000");
}

/* Each string is dropped and created again while the collector runs, so some are found just before they are freed. */
static void test_long_strings_survive_being_created_again(void **state) {
    assert_string_equal(rig_run(*state, "local pad, kept = ('x'):rep(40), {} for i = 1, 60000 do "
                                        "local s, garbage = pad .. i % 1009, {} "
                                        "if i % 97 == 0 then kept[i] = s end end "
                                        "for i, s in pairs(kept) do assert(s == pad .. i % 1009) end return 1"),
                        ":1");
}

/* Lua's hash for short strings, one byte further. It takes the bytes from last to first. */
static unsigned hash_with(unsigned hash, uint8_t byte) {
    return hash ^ (hash * 32 + hash / 4 + byte);
}

/* No Lua instruction runs while the arguments are created. */
static void test_colliding_arguments_count_as_steps(void **state) {
    enum { COUNT = 3800, SIZE = 4, BUCKETS = 4096 };
    static uint8_t bytes[COUNT][SIZE];
    static struct view arguments[COUNT];
    struct script_rig *rig = *state;
    size_t found = 0;
    for (uint32_t candidate = 0; found < COUNT; candidate++) {
        unsigned hash = SIZE;
        for (int i = SIZE - 1; i >= 0; i--) {
            bytes[found][i] = (uint8_t)(candidate >> 8 * i);
            hash = hash_with(hash, bytes[found][i]);
        }
        arguments[found] = view_of(bytes[found], SIZE);
        found += hash % BUCKETS == 0 ? 1 : 0;
    }
    struct script_run run = {.text = VIEW("return #ARGV"),
                             .arguments = arguments,
                             .argument_count = COUNT,
                             .protocol = 2,
                             .memory_bytes_max = RIG_MEMORY_BYTES_MAX};
    rig->polls_max = 1000; /* distinct buckets would need a few dozen */
    struct buffer reply = {0};
    (void)script_run(rig->scripts, &run, &rig->world, &reply);
    assert_true(view_starts_with(buffer_view(&reply), VIEW(OVERDUE)));
    buffer_release(&reply);
}

/* One instruction may take long on a long string, so the polls must come closer together. */
static void test_long_strings_bring_more_polls(void **state) {
    struct script_rig *rig = *state;
    assert_string_equal(rig_run(rig, "local a, b = 'a', 'b' for i = 1, 100 do local c = a < b end"), "$-1");
    assert_in_range(rig->polls, 0, 3);
    assert_string_equal(rig_run(rig, "local s = ('x'):rep(1e3):rep(2e3) local a, b = s .. 'a', s .. 'b' "
                                     "coroutine.wrap(function() redis.log(0, #a) end)()"),
                        "$-1");
    int polls = rig->polls;
    assert_string_equal(
        rig_run(rig, "local a, b local c = coroutine.wrap(function() for i = 1, 100 do local c = a < b end end) "
                     "local s = ('x'):rep(1e3):rep(2e3) a, b = s .. 'a', s .. 'b' c()"),
        "$-1");
    assert_true(rig->polls > polls + 50);
}

/* A state that is used again and again does not grow. */
static void test_many_runs(void **state) {
    struct script_rig *rig = *state;
    const struct machine *machine = (const struct machine *)rig->scripts;
    size_t early = 0;
    for (int i = 0; i < 6000; i++) {
        assert_string_equal(rig_run(rig, "local f = function() return #KEYS end return f()"), ":2");
        if (i == 1000) {
            lua_gc(machine->lua, LUA_GCCOLLECT, 0);
            early = machine->used_bytes;
        }
    }
    lua_gc(machine->lua, LUA_GCCOLLECT, 0);
    assert_int_equal(machine->used_bytes, early);
}

/* More texts than stay compiled. */
static void test_many_texts(void **state) {
    for (int i = 0; i < 2 * SCRIPT_TEXTS_MOST + 10; i++) {
        char text[32];
        char reply[32];
        snprintf(text, sizeof(text), "return %d", i);
        snprintf(reply, sizeof(reply), ":%d", i);
        assert_string_equal(rig_run(*state, text), reply);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_limits, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_garbage, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_a_string_can_be_built_by_thousands_of_appends, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_similar_long_strings_are_cheap_and_stay_distinct, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_long_strings_survive_being_created_again, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_colliding_arguments_count_as_steps, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_long_strings_bring_more_polls, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_scripts_on_fibers_end_as_they_do_alone, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_a_poll_without_an_error_interrupts, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_many_runs, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_many_texts, rig_begin, rig_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
