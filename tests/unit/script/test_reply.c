#include "script/reply.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "script_rig.h"

/* As redis-server 7.0.15 answers. */
static const struct script_case values[] = {
    {"return 3.99", ":3", NULL},
    {"return -3.7", ":-3", NULL},
    {"return 1e300", ":-9223372036854775808", NULL},
    {"return 'x'", "$1 x", NULL},
    {"return true", ":1", NULL},
    {"return false", "$-1", "_"},
    {"return nil", "$-1", "_"},
    {"return", "$-1", "_"},
    {"return function() end", "$-1", "_"},
    {"return {1, 2.5, 'x', true, false}", "*5 :1 :2 $1 x :1 $-1", "*5 :1 :2 $1 x :1 _"},
    {"return {1, 2, nil, 3}", "*2 :1 :2", NULL},
    {"return {a = 1}", "*0", NULL},
    {"return {{}, {{1}}}", "*2 *0 *1 *1 :1", NULL},
    {"return {ok = 'fine'}", "+fine", NULL},
    {"return {ok = 1}", "*0", NULL},
    {"return {err = 'X'}", "-X", NULL},
    {"return {err = 'a', ok = 'b'}", "-a", NULL},
    {"return {err = 'a\\r\\nb'}", "-a  b", NULL},
    {"return {double = 3.5}", "$3 3.5", ",3.5"},
    {"return {double = 1e100}", "$6 1e+100", ",1e+100"},
    {"return {double = 1/0}", "$3 inf", ",inf"},
    {"return {double = '3'}", "*0", NULL},
    {"return {map = {a = 1}}", "*2 $1 a :1", "%1 $1 a :1"},
    {"return {map = {a = {1, 2}}}", "*2 $1 a *2 :1 :2", "%1 $1 a *2 :1 :2"},
    {"return {map = 1}", "*0", NULL},
    {"return {set = {a = true}}", "*1 $1 a", "~1 $1 a"},
    {"return {big_number = '123'}", "$3 123", "(123"},
    {"return {big_number = 'a\\r\\nb'}", "$4 a  b", "(a  b"},
    {"return {verbatim_string = {string = 'x', format = 'txt'}}", "$1 x", "=5 txt:x"},
    {"return {verbatim_string = {string = 'x', format = 't'}}", "$1 x", "=5 t  :x"},
    {"return {verbatim_string = {string = 'x'}}", "*0", NULL},
    {"redis.setresp(3) return {true, false}", "*2 :1 :0", "*2 #t #f"},
    {"redis.setresp(3) return nil", "$-1", "_"},
    {"redis.setresp('3') return true", ":1", "#t"},
    {"redis.setresp(4)", "-ERR RESP version must be 2 or 3. script: SHA, on @user_script:1.", NULL},
    {"redis.setresp()", "-ERR redis.setresp() requires one argument. script: SHA, on @user_script:1.", NULL},
    {"return setmetatable({}, {__index = function() return 'a' end})", "*0", NULL},
    {"return redis.error_reply('X')", "-ERR X", NULL},
    {"return redis.error_reply('-X')", "-ERR X", NULL},
    {"return redis.error_reply('My Err')", "-My Err", NULL},
    {"return redis.error_reply('')", "-ERR ", NULL},
    {"return redis.error_reply(1)", "-ERR wrong number or type of arguments", NULL},
    {"return redis.status_reply('X')", "+X", NULL},
    {"return redis.status_reply()", "-ERR wrong number or type of arguments", NULL},
};

static void test_values_of_scripts(void **state) {
    RIG_EXPECT_ALL(*state, values);
}

/* What commands answer, as the script sees it: in the protocol that it has chosen. */
static const struct {
    const char *text;
    const char *reply;
} answers[] = {
    {"return redis.call('answer', ':-7\\r\\n') + 1", ":-6"},
    {"return redis.call('answer', ':9007199254740992\\r\\n')", ":9007199254740992"},
    {"return #redis.call('answer', '$3\\r\\na\\r\\n\\r\\n')", ":3"},
    {"return redis.call('answer', '+FINE\\r\\n').ok", "$4 FINE"},
    {"return redis.pcall('answer', '-ERR bad\\r\\n').err", "$7 ERR bad"},
    {"return tostring(redis.call('answer', '$-1\\r\\n'))", "$5 false"},
    {"return tostring(redis.call('answer', '*-1\\r\\n'))", "$5 false"},
    {"return redis.call('answer', '*3\\r\\n:1\\r\\n$-1\\r\\n*1\\r\\n+A\\r\\n')", "*3 :1 $-1 *1 +A"},
    {"redis.setresp(3) return tostring(redis.call('answer', '_\\r\\n'))", "$3 nil"},
    {"redis.setresp(3) return tostring(redis.call('answer', '#t\\r\\n'))", "$4 true"},
    {"redis.setresp(3) return tostring(redis.call('answer', ',1.5\\r\\n').double)", "$3 1.5"},
    {"redis.setresp(3) return tostring(redis.call('answer', ',-inf\\r\\n').double)", "$4 -inf"},
    {"redis.setresp(3) return redis.call('answer', '(12345678901234567890\\r\\n').big_number",
     "$20 12345678901234567890"},
    {"redis.setresp(3) return redis.call('answer', '%1\\r\\n$1\\r\\na\\r\\n:5\\r\\n').map.a", ":5"},
    {"redis.setresp(3) return tostring(redis.call('answer', '~1\\r\\n$1\\r\\na\\r\\n').set.a)", "$4 true"},
    {"redis.setresp(3) local v = redis.call('answer', '=5\\r\\ntxt:x\\r\\n').verbatim_string return v.format .. "
     "v.string",
     "$4 txtx"},
    {"redis.setresp(3) return redis.call('answer', '%1\\r\\n_\\r\\n:5\\r\\n')", "*0"},
    /* None of these is a reply. */
    {"return redis.call('answer', '')",
     "-ERR user_script:1: the command's reply could not be read script: SHA, on @user_script:1."},
    {"return {pcall(redis.call, 'answer', '$9\\r\\na\\r\\n')}", "*2 $-1 $37 the command's reply could not be read"},
    {"return {pcall(redis.call, 'answer', '*9999999\\r\\n')}", "*2 $-1 $37 the command's reply could not be read"},
    {"return {pcall(redis.call, 'answer', '?\\r\\n')}", "*2 $-1 $37 the command's reply could not be read"},
    {"return {pcall(redis.call, 'answer', ('*1\\r\\n'):rep(101) .. ':1\\r\\n')}",
     "*2 $-1 $37 the command's reply could not be read"},
};

static void test_replies_of_commands(void **state) {
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
        assert_string_equal(rig_run(*state, answers[i].text), answers[i].reply);
    }
}

static void test_too_much_to_write(void **state) {
    /* In itself, in two at once, and one large text many times. */
    const char *deep = rig_run(*state, "local t = {} t[1] = t return t");
    assert_non_null(strstr(deep, "*1 *1 -ERR reached lua stack limit"));
    assert_string_equal(rig_run(*state, "local t = {} for i = 1, 90 do t = {t, t} end return t"), "-ERR overdue");
    assert_string_equal(rig_run(*state, "local s, t = ('x'):rep(1e6), {} for i = 1, 100 do t[i] = s end return t"),
                        "-ERR the script's reply is too large: the limit is 64 MiB");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_values_of_scripts, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_replies_of_commands, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_too_much_to_write, rig_begin, rig_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
