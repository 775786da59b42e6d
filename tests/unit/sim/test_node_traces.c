/* Rare events of real nodes that the checkers must learn of, or they would raise a false alarm later. */
#include "idle_run.h"

#include "orset/part.h"
#include "orset/upkeep.h"
#include "sim/checkers/element_account_state.h"
#include "sim/checkers/final.h"
#include "sim/checkers/parts.h"
#include "wire/message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The test sends commands that are not in the history, so the account must not follow their versions. */
static struct run *start(void **state, uint32_t replica_count) {
    struct run *run =
        idle_run_new(&(struct idle_options){.replica_count = replica_count, .keys = {{"k", .part = PART_SCENARIO}}});
    run->elements.keys[0].is_unfollowed = true;
    *state = run;
    return run;
}

static void the_only_replica_reports_the_timestamp_of_an_expire(void **state) {
    struct run *run = start(state, 1);
    idle_run_expect(run, 0, "SET k v", "+OK");
    const uint64_t set_ms = run->history.keys[0].log.latest_stamp_ms;
    idle_run_pass_ms(run, 5000);
    idle_run_expect(run, 0, "EXPIRE k 100", ":1");
    assert_true(run->history.keys[0].log.latest_stamp_ms > set_ms + 1000);
}

/* Reports that node 0 has stored the collection as a read would leave it after that time. */
static void report_read_after(struct run *run, uint64_t ms) {
    struct node *node = &run->cluster.nodes[0];
    const struct object stored = final_durable_object(&run->cluster, node, VIEW("k"));
    struct orset *set = parts_open_durable(node, VIEW("k"), &stored);
    assert_true(orset_prepare(set, (struct wall_time){node_wall_ms(node) + ms}));
    const struct object object = part_commit(&stored, set);
    run->cluster.watch(run, &node->shards[0],
                       &(struct trace_record){.kind = TRACE_STORED, .key = VIEW("k"), .object = &object});
}

static void a_read_that_records_an_expiry_is_noticed(void **state) {
    struct run *run = start(state, 3);
    idle_run_expect(run, 0, "SADD k m", ":1");
    idle_run_expect(run, 0, "PEXPIRE k 1000", ":1");
    idle_run_pass_ms(run, 300); /* merges become durable within a tick */
    run->has_converged = true;
    report_read_after(run, 0);
    assert_false(run->history.keys[0].has_late_expiry);
    report_read_after(run, 2000);
    assert_true(run->history.keys[0].has_late_expiry);
}

static uint32_t merges;
static uint32_t drafts;

/* Loses the message that would make the other keeper drop the redo record, and counts increments and merges. */
static void watch_replay(void *self, struct sim_shard *shard, const struct trace_record *record) {
    struct network *network = &shard->node->cluster->network;
    if (record->kind == TRACE_REDO_DROPPED) {
        network->rules[0] = (struct message_rule){FATE_DROPPED, MESSAGE_OPERATION, UINT32_MAX, UINT32_MAX};
        network->rule_count = 1;
    }
    (void)self;
    drafts += record->kind == TRACE_DRAFTED ? 1 : 0;
    merges += record->kind == TRACE_REDO_MERGE ? 1 : 0;
}

/* The account may see a transaction's writes only in its replay, and would otherwise take them for lost. */
static void a_replay_reports_the_deltas_that_a_flush_has_removed(void **state) {
    struct run *run = *state = idle_run_new(
        &(struct idle_options){.is_unwatched = true, .is_sloppy = true, .keys = {{.name = "a"}, {.name = "b"}}});
    run->cluster.watch = watch_replay;
    idle_run_expect(run, 0, "EVAL \"redis.call('INCR', 'a') return redis.call('INCR', 'b')\" 2 a b", ":1");
    idle_run_pass_ms(run, 10);
    run->cluster.network.rule_count = 0;
    idle_run_expect(run, 0, "FLUSHALL", "+OK");
    assert_int_equal(drafts, 2);
    assert_int_equal(merges, 2);
    merges = 0;
    idle_run_pass_ms(run, 10000);
    assert_true(merges >= 2);
}

#define WITH_RUN(test) cmocka_unit_test_teardown(test, idle_run_free)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_RUN(the_only_replica_reports_the_timestamp_of_an_expire),
        WITH_RUN(a_read_that_records_an_expiry_is_noticed),
        WITH_RUN(a_replay_reports_the_deltas_that_a_flush_has_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
