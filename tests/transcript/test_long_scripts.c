/* Scripts that are suspended, and that outlast their deadline (transactions/execution/transaction_run.h,
 * lock_leases.h). */
#include "core_group.h"

#include "transactions/execution/runners.h"
#include "shared/shard_state.h"
#include "transactions/transactions.h"
#include "wire/limit_errors.h"

#include <string.h>

/* The notation splits a command at blanks. */
#define SET_BOTH "redis.call('set',KEYS[1],'v')redis.call('set',KEYS[2],'w')"
#define FOREVER  "repeat\tuntil(false)"
#define SPIN(n)  "for\ti=1," #n "\tdo\tend\t"

static struct group *three_nodes(void) {
    struct group *group = group_new((struct rig_options){.has_virtual_work = true});
    for (char member = 'A'; member <= 'C'; member++) {
        rig_key(group_rig(group, member), "i", "BAC");
        rig_key(group_rig(group, member), "j", "CAB");
    }
    return group;
}

static void assert_contains(const char *reply, const char *part) {
    if (strstr(reply, part) == NULL) {
        fail_msg("'%s' does not contain '%s'", reply, part);
    }
}

static void assert_nothing_is_left(struct group *group) {
    group_run(group, 100);
    for (char member = 'A'; member <= 'C'; member++) {
        const struct shard *shard = group_rig(group, member)->shard;
        assert_int_equal(shard->load.locks, 0);
        assert_int_equal(shard->transactions->keys.size, 0);
        assert_true(list_empty(&shard->runners->busy));
    }
}

static uint64_t restarts(const struct group *group) {
    uint64_t count = 0;
    for (char member = 'A'; member <= 'C'; member++) {
        count += group_rig(group, member)->shard->transactions->begun_anew;
    }
    return count;
}

/* It runs for less than its limit, but for much longer than its deadline, and than the first lease of its locks. */
static void a_forwarded_script_outlasts_its_deadline(void **state) {
    (void)state;
    struct group *group = three_nodes();
    const struct instant began = group_rig(group, 'A')->moment.now;
    client(group_rig(group, 'A'),
           "EVAL redis.call('set',KEYS[1],'v')redis.call('set','other','w')" SPIN(3e7) "return'both' 1 i");
    group_run(group, 6000);
    assert_string_equal(group_reply(group, 'A', 0), "both");
    assert_true(group_rig(group, 'A')->moment.now.ns > instant_after_ms(began, 7000).ns);
    expect(group, 'C', "GET i", "v");
    expect(group, 'C', "GET other", "w");
    assert_int_equal(restarts(group), 0);
    assert_nothing_is_left(group);
    group_free(group);
}

/* A forwards the script to B, and C holds the lock of j. C takes over a deadline to answer, as in a long replay. */
static void the_commit_of_a_long_script_gets_more_time(void **state) {
    (void)state;
    struct group *group = three_nodes();
    struct rig *holder = group_rig(group, 'C');
    expect(group, 'B', "SET i old", "OK");
    expect(group, 'C', "SET j old", "OK");
    rig_forget(holder);
    holder->shows_log = true;
    client(group_rig(group, 'A'), "EVAL redis.call('set',ARGV[1],'v')" SPIN(3e7) "return'done' 1 i j");
    for (int ms = 0; ms < 20000 && !was_said(holder, "append prepare j"); ms++) {
        group->holds[MESSAGE_ACK] = group_rig(group, 'C')->shard->load.locks > 0;
        group_run(group, 1);
    }
    group_run(group, 1400);
    assert_true(was_said(holder, "append prepare j"));
    assert_null(last_reply(group_rig(group, 'A'), 0));
    memset(group->holds, 0, sizeof(group->holds));
    assert_string_equal(group_reply(group, 'A', 0), "done");
    expect(group, 'B', "GET j", "v");
    assert_nothing_is_left(group);
    group_free(group);
}

static void a_script_past_the_time_limit_writes_nothing(void **state) {
    (void)state;
    struct group *group = three_nodes();
    expect(group, 'A', "CONFIG SET lua-time-limit 20", "OK"); /* a script across slots runs at its client's node */
    expect(group, 'B', "CONFIG SET lua-time-limit 20", "OK");
    assert_contains(group_ask(group, 'A', "EVAL " SET_BOTH FOREVER " 2 i j"), LIMIT_ERROR_TRANSACTION_TIME);
    assert_contains(group_ask(group, 'A', "EVAL redis.call('set',KEYS[1],'v')" FOREVER " 1 i"),
                    LIMIT_ERROR_TRANSACTION_TIME);
    expect(group, 'C', "EXISTS i j", ":0");
    assert_nothing_is_left(group);
    group_free(group);
}

/* Reads pass the script's locks. A write waits for them, but not beyond its own deadline. */
static void others_are_answered_until_the_script_is_killed(void **state) {
    (void)state;
    struct group *group = three_nodes();
    expect(group, 'B', "SCRIPT KILL", "-NOTBUSY No scripts in execution right now.");
    client(group_rig(group, 'A'), "EVAL " SET_BOTH FOREVER " 2 i j");
    group_run(group, 1500);
    expect(group, 'C', "EXISTS i j", ":0");
    assert_contains(group_ask(group, 'C', "INCR i"), "-BUSY the key is locked by a long script");
    expect(group, 'B', "SCRIPT KILL", "OK");
    assert_contains(group_reply(group, 'A', 0), "-ERR Script killed by user");
    expect(group, 'C', "INCR i", ":1");
    assert_nothing_is_left(group);
    group_free(group);
}

static void a_lost_lock_restarts_a_suspended_script(void **state) {
    (void)state;
    struct group *group = three_nodes();
    client(group_rig(group, 'B'), "EVAL local\tn=redis.call('incr',KEYS[2])" SPIN(6e6) "return\tn 2 i j");
    group_run(group, 300);
    group_disconnect(group, 'C', "B");
    group_connect(group, 'C', "B");
    expect(group, 'C', "INCR j", ":1");
    assert_string_equal(group_reply(group, 'B', 0), ":2");
    assert_int_equal(restarts(group), 1);
    assert_nothing_is_left(group);
    group_free(group);
}

static void undeclared_keys_do_not_restart_a_transaction(void **state) {
    (void)state;
    struct group *group = three_nodes();
    expect(group, 'A', "EVAL local\tk='x'for\ti=1,100\tdo\tk='k'..redis.call('incrby',k,i)end\treturn(k) 0", "k100");
    expect(group, 'B', "GET k99", "100");
    assert_int_equal(restarts(group), 0);
    assert_nothing_is_left(group);
    group_free(group);
}

static void a_shard_can_end_with_a_suspended_script(void **state) {
    (void)state;
    struct group *group = three_nodes();
    client(group_rig(group, 'B'), "EVAL " SET_BOTH "pcall(function()" FOREVER "end) 2 i j");
    group_run(group, 50);
    assert_false(list_empty(&group_rig(group, 'B')->shard->runners->busy));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_forwarded_script_outlasts_its_deadline),
        cmocka_unit_test(the_commit_of_a_long_script_gets_more_time),
        cmocka_unit_test(a_script_past_the_time_limit_writes_nothing),
        cmocka_unit_test(others_are_answered_until_the_script_is_killed),
        cmocka_unit_test(a_lost_lock_restarts_a_suspended_script),
        cmocka_unit_test(undeclared_keys_do_not_restart_a_transaction),
        cmocka_unit_test(a_shard_can_end_with_a_suspended_script),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
