/* The checkers that look at a cluster, on three idle nodes. Each test makes up what a node reports. */
#include "idle_run.h"

#include "shared/shard_state.h"
#include "sim/faults/recent_faults.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int set_up(void **state) {
    *state = idle_run_new(&(struct idle_options){.keys = {{.name = "k", .part = PART_LOCK}}});
    return 0;
}

static void report(struct run *run, enum trace_kind kind) {
    run->cluster.watch(run, &run->cluster.nodes[1].shards[0], &(struct trace_record){.kind = kind, .key = VIEW("k")});
}

static void inject_fault(struct run *run) {
    node_pause(&run->cluster.nodes[0], true);
    node_pause(&run->cluster.nodes[0], false);
}

static void a_sloppy_request_or_a_skipped_read_excuses_nothing_without_a_fault(void **state) {
    struct run *run = *state;
    report(run, TRACE_SLOPPY);
    report(run, TRACE_UNREAD);
    assert_int_equal(run->history.keys[0].windows.open, 0);
    inject_fault(run);
    report(run, TRACE_HINTED); /* a leader makes hints too */
    assert_int_equal(run->history.keys[0].windows.open, 0);
    report(run, TRACE_SLOPPY);
    report(run, TRACE_UNREAD);
    assert_int_equal(run->history.keys[0].windows.open, EXCUSE_BIT(SLOPPY_QUORUM) | EXCUSE_BIT(UNREAD));
}

static void a_transaction_outside_the_log_loses_its_isolation_only_after_a_fault(void **state) {
    struct run *run = *state;
    const size_t index = history_begin(&run->history, OP_COUNT_UP, 0, 0, run->world.now);
    report(run, TRACE_SLOPPY);
    assert_false(run->history.operations[index].is_outside_log);
    inject_fault(run);
    report(run, TRACE_SLOPPY);
    assert_true(run->history.operations[index].is_outside_log);
}

static void a_hint_excuses_only_reads_of_one_replica(void **state) {
    struct run *run = *state;
    run->plan.reads_one = true;
    report(run, TRACE_HINTED);
    assert_int_equal(run->history.keys[0].windows.open, 0);
    inject_fault(run);
    report(run, TRACE_HINTED);
    assert_int_equal(run->history.keys[0].windows.open, EXCUSE_BIT(SLOPPY_QUORUM));
}

static void a_live_node_may_be_marked_dead_only_after_a_fault_of_its_link(void **state) {
    struct run *run = *state;
    network_cut(&run->cluster.network, 0, 1, true);
    report(run, TRACE_DIED);
    assert_false(run->world.failed);
    assert_int_equal(run->history.granted[EXCUSE_SILENT_NODE], 1);
    network_cut(&run->cluster.network, 0, 1, false);
    idle_run_pass_ms(run, FAULT_RECOVERY_MS + 1);
    network_cut(&run->cluster.network, 0, 2, true);
    node_pause(&run->cluster.nodes[2], true);
    report(run, TRACE_DIED);
    assert_true(run->world.failed);
}

static void a_last_read_may_repair_only_after_an_expiry_or_a_purge(void **state) {
    struct run *run = *state;
    report(run, TRACE_SYNCED); /* a sync to another region is no read repair */
    run->history.keys[0].has_late_expiry = true;
    report(run, TRACE_REPAIRED);
    run_check_repairs(run, 0, 0);
    assert_int_equal(run->history.granted[EXCUSE_LATE_EXPIRY], 1);
    run->history.keys[0].has_late_expiry = false;
    report(run, TRACE_REPAIRED);
    run->account.let_go = 1;
    run_check_repairs(run, 0, 0);
    assert_int_equal(run->history.granted[EXCUSE_PURGE_UNDER_WAY], 1);
    assert_false(run->world.failed);
    run_check_repairs(run, 0, 1);
    assert_true(run->world.failed);
}

static void time_out_at(struct run *run, uint32_t node) {
    struct client *client = &run->workload.clients[0];
    assert_true(node_session_open(&run->cluster.nodes[node], 0, &client->session));
    client->operation = history_begin(&run->history, OP_GET, 0, 0, (struct instant){0});
    client->timeout.happen(&run->world, &client->timeout);
}

static void only_the_paused_node_may_leave_a_client_without_a_reply(void **state) {
    struct run *run = *state;
    node_pause(&run->cluster.nodes[0], true);
    time_out_at(run, 0);
    assert_false(run->world.failed);
    assert_int_equal(run->history.granted[EXCUSE_PAUSED_NODE], 1);
    time_out_at(run, 1);
    assert_true(run->world.failed);
}

static void a_client_that_stops_after_watch_leaves_no_pending_write(void **state) {
    struct run *run = *state;
    run->workload.clients[0].operation = history_begin(&run->history, OP_COUNT_UP, 0, 0, run->world.now);
    run->workload.clients[0].is_watching = true;
    assert_int_equal(run->history.keys[0].writes_pending, 1);
    workload_stop(&run->workload);
    assert_int_equal(run->history.keys[0].writes_pending, 0);
}

static void a_key_that_converges_during_a_read_remembers_its_region(void **state) {
    struct run *run = *state;
    const size_t read = history_begin(&run->history, OP_GET, 0, 0, run->world.now);
    run->history.operations[read].regions = 2;
    run->history.keys[0].recent_regions = 3;
    idle_run_pass_ms(run, 500);
    assert_int_equal(run->history.keys[0].recent_regions, 2);
    history_end(&run->history, read, OP_OK, run->world.now);
    idle_run_pass_ms(run, 500);
    assert_int_equal(run->history.keys[0].recent_regions, 0);
}

#define WITH_CLUSTER(test) cmocka_unit_test_setup_teardown(test, set_up, idle_run_free)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_CLUSTER(a_sloppy_request_or_a_skipped_read_excuses_nothing_without_a_fault),
        WITH_CLUSTER(a_transaction_outside_the_log_loses_its_isolation_only_after_a_fault),
        WITH_CLUSTER(a_hint_excuses_only_reads_of_one_replica),
        WITH_CLUSTER(a_live_node_may_be_marked_dead_only_after_a_fault_of_its_link),
        WITH_CLUSTER(a_last_read_may_repair_only_after_an_expiry_or_a_purge),
        WITH_CLUSTER(only_the_paused_node_may_leave_a_client_without_a_reply),
        WITH_CLUSTER(a_client_that_stops_after_watch_leaves_no_pending_write),
        WITH_CLUSTER(a_key_that_converges_during_a_read_remembers_its_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
