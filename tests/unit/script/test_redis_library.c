#include "script/libraries/own_libraries.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "script_rig.h"

/* As redis-server 7.0.15 answers. */
static const struct script_case calls[] = {
    {"return redis.call()",
     "-ERR Please specify at least one argument for this redis lib call script: SHA, on @user_script:1.", NULL},
    {"return redis.pcall()", "-ERR Please specify at least one argument for this redis lib call", NULL},
    {"return redis.call({})",
     "-ERR Lua redis lib command arguments must be strings or integers script: SHA, on @user_script:1.", NULL},
    {"return redis.call('echo', true)",
     "-ERR Lua redis lib command arguments must be strings or integers script: SHA, on @user_script:1.", NULL},
    {"return redis.call('echo', 1.5)", "$3 1.5", NULL},
    {"return redis.call('echo', 0.1)", "$3 0.1", NULL}, /* as in Redis 7.4 */
    {"return redis.call('echo', 12)", "$2 12", NULL},
    {"return redis.call('echo', 1e20)", "$5 1e+20", NULL},
    {"return redis.call('what', 'k')", "-ERR Unknown Redis command called from script script: SHA, on @user_script:1.",
     NULL},
    {"return redis.pcall('what', 'k')", "-ERR Unknown Redis command called from script", NULL},
    {"local t = {} for i = 1, 7998 do t[i] = i end return redis.pcall('what', unpack(t))",
     "-ERR Unknown Redis command called from script", NULL},
    {"return {pcall(redis.call, 'what', 'k')}", "*2 $-1 $44 ERR Unknown Redis command called from script",
     "*2 _ $44 ERR Unknown Redis command called from script"},
    {"return {pcall(redis.pcall, 'what', 'k')}", "*2 :1 -ERR Unknown Redis command called from script", NULL},
    {"return {xpcall(function() redis.call('what', 'k') end, function(e) return type(e) .. e.err end)}",
     "*2 $-1 $49 tableERR Unknown Redis command called from script",
     "*2 _ $49 tableERR Unknown Redis command called from script"},
    {"return {coroutine.resume(coroutine.create(function() redis.call('what', 'k') end))}",
     "*2 $-1 -ERR Unknown Redis command called from script", "*2 _ -ERR Unknown Redis command called from script"},
    {"coroutine.wrap(function() redis.call('what', 'k') end)()",
     "-ERR Unknown Redis command called from script script: SHA, on @user_script:1.", NULL},
    {"return redis.sha1hex('')", "$40 da39a3ee5e6b4b0d3255bfef95601890afd80709", NULL},
    {"return redis.sha1hex(1)", "$40 356a192b7913b04c54574d18c28d46e6395428ab", NULL},
    {"return redis.sha1hex()", "-ERR wrong number of arguments script: SHA, on @user_script:1.", NULL},
    {"return {pcall(redis.sha1hex)}", "*2 $-1 $29 ERR wrong number of arguments",
     "*2 _ $29 ERR wrong number of arguments"},
    {"return redis.log(1)", "-ERR redis.log() requires two arguments or more. script: SHA, on @user_script:1.", NULL},
    {"return redis.log('x', 'y')", "-ERR First argument must be a number (log level). script: SHA, on @user_script:1.",
     NULL},
    {"return redis.log(9, 'y')", "-ERR Invalid debug level. script: SHA, on @user_script:1.", NULL},
    {"return redis.replicate_commands()", ":1", NULL},
    {"return redis.set_repl(redis.REPL_ALL)", "$-1", "_"},
    {"return redis.set_repl()", "-ERR redis.set_repl() requires two arguments. script: SHA, on @user_script:1.", NULL},
    {"return redis.set_repl(99)",
     "-ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE. script: SHA, on "
     "@user_script:1.",
     NULL},
    {"return redis.breakpoint()", "$-1", "_"},
    {"return redis.acl_check_cmd()",
     "-ERR Please specify at least one argument for this redis lib call script: SHA, on @user_script:1.", NULL},
    {"return redis.acl_check_cmd('what')",
     "-ERR Invalid command passed to redis.acl_check_cmd() script: SHA, on @user_script:1.", NULL},
    {"return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING, redis.REDIS_VERSION}",
     "*5 :0 :1 :2 :3 $5 7.4.0", NULL},
};

static void test_calls(void **state) {
    RIG_EXPECT_ALL(*state, calls);
}

static void test_log(void **state) {
    struct script_rig *rig = *state;
    assert_string_equal(rig_run(rig, "return redis.log(redis.LOG_WARNING, 'a', {}, 1.5)"), "$-1");
    assert_string_equal(rig->log, "3 a 1.5");
}

static void test_permissions(void **state) {
    assert_string_equal(rig_run(*state, "return {redis.acl_check_cmd('get', 'a'), redis.acl_check_cmd('set', 'a', 1)}"),
                        "*2 :1 $-1");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_calls, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_log, rig_begin, rig_end),
        cmocka_unit_test_setup_teardown(test_permissions, rig_begin, rig_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
