/* What a reply, a transaction and a step may take (shared/budget.h). */
#include "core_harness.h"
#include "coordinator/locks/locks.h"
#include "shared/shard_state.h"
#include "types/element_cost.h"

#include <stdio.h>

enum { PLENTY = 64 * 1024 * 1024 };

#define REPLY_TOO_LONG  "client: -ERR the reply would be longer than..."
#define TOO_MANY        "client: -ERR the command needs more memory..."
#define TOO_MUCH_MEMORY "client: -ERR the script or transaction needs more memory..."

static struct budget with_defaults(struct budget budget) {
    return (struct budget){
        .reply_bytes = budget.reply_bytes != 0 ? budget.reply_bytes : PLENTY,
        .transaction_bytes = budget.transaction_bytes != 0 ? budget.transaction_bytes : PLENTY,
        .command_bytes = budget.command_bytes != 0 ? budget.command_bytes : PLENTY,
        .locked_bytes = budget.locked_bytes != 0 ? budget.locked_bytes : PLENTY,
        .step_bytes = budget.step_bytes != 0 ? budget.step_bytes : PLENTY,
    };
}

/* One node, whose requests finish within the step in which they begin. */
static struct rig *single_node(struct budget budget, bool has_tiny_nodes) {
    struct rig *rig = rig_new((struct rig_options){
        .members = 1, .replicas = 1, .budget = with_defaults(budget), .has_tiny_nodes = has_tiny_nodes});
    rig->disk.writes_at_once = true;
    rig_key(rig, "i", "A");
    rig_key(rig, "j", "A");
    return rig;
}

static void prepare(struct rig *rig, const char *command) {
    client(rig, "%s", command);
    assert_false(was_said(rig, "client: -"));
    rig_forget(rig);
}

static void expect_reply(struct rig *rig, const char *reply) {
    assert_true(was_said(rig, reply));
    rig_forget(rig);
}

static void a_long_reply_is_refused_and_nothing_is_written(void **state) {
    (void)state;
    const char *commands[] = {"HMGET i f f f f", "HRANDFIELD i -9223372036854 WITHVALUES", "LRANGE j 0 -1", "LPOP j 4",
                              "LMPOP 1 j RIGHT COUNT 4"};
    for (int tiny = 0; tiny < 2; tiny++) {
        struct rig *rig = single_node((struct budget){.reply_bytes = 1000}, tiny == 1);
        prepare(rig, "HSET i f x*300 g y*300");
        prepare(rig, "RPUSH j a*300 b*300 c*300 d*300");
        for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
            client(rig, "%s", commands[i]);
            says(rig, REPLY_TOO_LONG);
        }
        client(rig, "LLEN j");
        says(rig, "client: :4");
        prepare(rig, "HMGET i f f f");
        prepare(rig, "LPOP j 3");
        rig_free(rig);
    }
}

static void a_long_item_that_stays_does_not_count_against_a_pop(void **state) {
    (void)state;
    struct rig *rig = single_node((struct budget){.reply_bytes = 1000}, true);
    prepare(rig, "RPUSH j a b c x*900");
    client(rig, "LPOP j 3");
    expect_reply(rig, "client: [a, b, c]");
    client(rig, "LLEN j");
    says(rig, "client: :1");
    rig_free(rig);
}

static void items_that_fit_singly_can_be_moved(void **state) {
    (void)state;
    struct rig *rig = single_node((struct budget){.reply_bytes = 1000}, true);
    prepare(rig, "RPUSH j a*300 b*300 c*300 d*300 e*300");
    client(rig, "LMOVE j i LEFT RIGHT");
    expect_reply(rig, "client: a*300");
    rig_free(rig);
}

/* A large list i and a large sorted set j, each of 0 to 39, on a node whose commands can read five elements. */
static struct rig *node_with_large_collections(void) {
    struct rig *rig = single_node((struct budget){.command_bytes = element_cost(ELEMENTS_READ, 5, 0)}, true);
    for (int n = 0; n < 40; n++) {
        client(rig, "RPUSH i %d", n);
        client(rig, "ZADD j %d %d", n, n);
        assert_false(was_said(rig, "client: -"));
        rig_forget(rig);
    }
    return rig;
}

static void a_trim_may_remove_more_than_a_command_can_read(void **state) {
    (void)state;
    struct rig *rig = node_with_large_collections();
    client(rig, "LTRIM i 20 22");
    expect_reply(rig, "client: OK");
    client(rig, "LRANGE i 0 -1");
    says(rig, "client: [20, 21, 22]");
    client(rig, "ZREMRANGEBYSCORE j 1 (38");
    expect_reply(rig, "client: :37");
    client(rig, "ZRANGE j 0 -1");
    says(rig, "client: [0, 38, 39]");
    rig_free(rig);
}

static void a_trim_of_everything_deletes_the_key(void **state) {
    (void)state;
    struct rig *rig = node_with_large_collections();
    client(rig, "LTRIM i 1 0");
    expect_reply(rig, "client: OK");
    client(rig, "ZREMRANGEBYRANK j 0 -1");
    expect_reply(rig, "client: :40");
    client(rig, "EXISTS i j");
    says(rig, "client: :0");
    rig_free(rig);
}

static void a_trim_keeps_what_is_pushed_meanwhile(void **state) {
    (void)state;
    struct rig *rig = node_with_large_collections();
    rig->disk.writes_at_once = false;
    client(rig, "LTRIM i -1 -1");
    client_of(rig, 1, "LPUSH i first");
    client_of(rig, 2, "RPUSH i last");
    rig->disk.writes_at_once = true;
    disk_done(rig);
    expect_reply(rig, "client: OK");
    client(rig, "LRANGE i 0 -1");
    says(rig, "client: [first, 39, last]");
    rig_free(rig);
}

static void a_command_on_too_many_elements_writes_nothing(void **state) {
    (void)state;
    const char *commands[] = {"RPUSH i a b c", "ZADD j 1 a 2 b 3 c", "ZREM j 0 1 2 3 4 5",      "ZMSCORE j 0 1 2 3 4 5",
                              "LRANGE i 0 10", "ZPOPMIN j 6",        "SUNION a b c a b c a b c"};
    struct rig *rig = node_with_large_collections();
    for (const char *member = "abc"; *member != 0; member++) {
        rig_key(rig, (char[]){*member, 0}, "A");
        client(rig, "SADD %c x%c", *member, *member);
    }
    rig_forget(rig);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        client(rig, "%s", commands[i]);
        says(rig, TOO_MANY);
    }
    client(rig, "SORT_RO i");
    says(rig, TOO_MANY);
    client(rig, "EVAL return(redis.call('lpos',KEYS[1],'x')) 1 i");
    says(rig, TOO_MANY);
    client(rig, "ZRANDMEMBER j 11");
    says(rig, TOO_MANY);
    prepare(rig, "LRANGE i 0 9");
    prepare(rig, "SUNION a b c");
    prepare(rig, "ZADD j 1 a 2 b");
    rig_free(rig);
}

static void replies_that_the_front_makes_have_the_same_limit(void **state) {
    (void)state;
    struct rig *rig = single_node((struct budget){.reply_bytes = 1000}, false);
    const char *commands[] = {"MGET i i i i", "COMMAND INFO set set set set set set set set set set",
                              "XREAD STREAMS j j j j j j 0 0 0 0 0 0"};
    prepare(rig, "SET i x*300");
    prepare(rig, "XADD j * f x*300");
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        client(rig, "%s", commands[i]);
        says(rig, REPLY_TOO_LONG);
    }
    rig_free(rig);
}

static void a_transaction_past_its_budget_writes_nothing(void **state) {
    (void)state;
    const char *scripts[] = {
        "redis.call('set',KEYS[1],1)redis.call('setrange',KEYS[2],20000,'x')",           /* what it makes */
        "('x'):rep(50):gsub('x',function()redis.call('set',KEYS[1],('x'):rep(500))end)", /* what it sends to be written
                                                                                          */
        "redis.call('set',KEYS[1],1)redis.call('publish','news',('x'):rep(20000))",      /* what it publishes */
        "redis.call('set',KEYS[1],1)redis.call('strlen','long')",                        /* what it reads */
    };
    struct rig *rig = single_node((struct budget){.transaction_bytes = 10000}, false);
    prepare(rig, "SET long x*8000");
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        client(rig, "EVAL %s 2 i j", scripts[i]);
        pass_ms(rig, 1); /* a script with an undeclared key is tried again without a rehearsal */
        says(rig, TOO_MUCH_MEMORY);
        assert_int_equal(rig->shard->load.locks, 0);
        assert_int_equal(rig->shard->load.locked_bytes, 0);
    }
    rig_free(rig);
}

static void a_shard_locks_only_so_many_bytes(void **state) {
    (void)state;
    struct rig *rig = single_node((struct budget){.locked_bytes = LOCK_OVERHEAD_BYTES + 1}, false);
    client(rig, "EVAL return(1) 2 i j");
    says(rig, "client: -BUSY...");
    client(rig, "EVAL return(1) 2 i i");
    says(rig, "client: :1");
    rig_free(rig);
}

static void a_full_step_leaves_requests_to_later_steps_in_order(void **state) {
    enum { PUSHES = 40, STEP_BYTES = 20000 };
    (void)state;
    struct rig *rig = single_node((struct budget){.step_bytes = STEP_BYTES}, false);
    rig->options.is_sloppy = true;
    struct buffer pipeline = {0};
    for (int i = 0; i < PUSHES; i++) {
        char line[32];
        (void)snprintf(line, sizeof(line), "RPUSH list %d\r\n", i);
        buffer_append_view(&pipeline, view_of_string(line));
    }
    prepare(rig, "PING");
    assembly_input(&rig->assembly, rig->sessions[0], buffer_view(&pipeline), rig->moment);
    assert_in_range(arena_bytes(&rig->shard->scratch), STEP_BYTES, 2 * STEP_BYTES);
    buffer_release(&pipeline);
    client_of(rig, 1, "GET i");
    assert_true(was_said(rig, "client 1: "));
    assert_false(was_said(rig, "client: :40"));
    pass_ms(rig, 100);
    expect_reply(rig, "client: :40");
    client(rig, "LRANGE list 0 -1");
    says(rig, "client: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, "
              "26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39]");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_reply_is_refused_and_nothing_is_written),
        cmocka_unit_test(a_long_item_that_stays_does_not_count_against_a_pop),
        cmocka_unit_test(items_that_fit_singly_can_be_moved),
        cmocka_unit_test(a_trim_may_remove_more_than_a_command_can_read),
        cmocka_unit_test(a_trim_of_everything_deletes_the_key),
        cmocka_unit_test(a_trim_keeps_what_is_pushed_meanwhile),
        cmocka_unit_test(a_command_on_too_many_elements_writes_nothing),
        cmocka_unit_test(replies_that_the_front_makes_have_the_same_limit),
        cmocka_unit_test(a_transaction_past_its_budget_writes_nothing),
        cmocka_unit_test(a_shard_locks_only_so_many_bytes),
        cmocka_unit_test(a_full_step_leaves_requests_to_later_steps_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
