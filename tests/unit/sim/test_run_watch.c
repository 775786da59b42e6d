/* The checkers that look at a cluster, on three idle nodes. Each test makes up what a node reports. */
#include "sim/run_watch.h"

#include "shared/shard_state.h"
#include "sim/recent_faults.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void pass_ms(struct run *run, uint64_t ms) {
    world_run(&run->world, instant_after_ms(run->world.now, ms));
}

static int set_up(void **state) {
    struct run *run = calloc(1, sizeof(*run));
    const struct cluster_options options = {.node_count = 3,
                                            .shard_count = 1,
                                            .replica_count = 3,
                                            .partition_count = 16,
                                            .deadline_ms = 350,
                                            .exchange_period_ms = 5000,
                                            .scan_records = 4,
                                            .max_requests = 64};
    struct keyspace_table keyspaces;
    assert_non_null(run);
    keyspace_table_init(&keyspaces);
    rng_init(&run->rng, 1);
    world_init(&run->world);
    history_init(&run->history);
    history_add_key(&run->history, &(struct key_record){.name = "k", .part = PART_LOCK});
    history_index_keys(&run->history);
    account_init(&run->account, &run->world, &run->history);
    cluster_init(&run->cluster, &run->world, options, &keyspaces, run->rng);
    run->cluster.mixes_protocols = false;
    nemesis_init(&run->nemesis, &run->world, &run->cluster, FAULT_BIT(CRASH), run->rng);
    redo_check_init(&run->redo_check, &run->nemesis, &run->history);
    guests_init(&run->guests, &run->world, &run->cluster, &run->nemesis, 1);
    isolation_init(&run->isolation, &run->cluster, &run->history);
    convergence_init(&run->convergence, &run->cluster, &run->history, &run->account);
    workload_init(&run->workload, &run->world, &run->cluster, &run->history, (uint32_t[CLIENT_ROLES]){1}, 1, &run->rng);
    workload_stop(&run->workload);
    run_watch_cluster(run);
    for (uint32_t i = 0; i < options.node_count; i++) {
        node_start(&run->cluster.nodes[i]);
    }
    pass_ms(run, FAULT_RECOVERY_MS + 1000);
    *state = run;
    return 0;
}

static int tear_down(void **state) {
    struct run *run = *state;
    nemesis_release(&run->nemesis);
    redo_check_release(&run->redo_check);
    convergence_release(&run->convergence);
    isolation_release(&run->isolation);
    guests_release(&run->guests);
    cluster_release(&run->cluster);
    workload_release(&run->workload);
    account_release(&run->account);
    history_release(&run->history);
    world_release(&run->world);
    free(run);
    return 0;
}

static void report(struct run *run, enum trace_kind kind) {
    run->cluster.watch(run, &run->cluster.nodes[1].shards[0], &(struct trace_record){.kind = kind, .key = VIEW("k")});
}

static void inject_fault(struct run *run) {
    node_pause(&run->cluster.nodes[0], true);
    node_pause(&run->cluster.nodes[0], false);
}

static void a_router_cannot_excuse_itself_without_a_fault(void **state) {
    struct run *run = *state;
    const struct excuse_windows *windows = &run->history.keys[0].windows;
    for (uint32_t i = 0; i < run->cluster.node_count; i++) {
        run->cluster.nodes[i].shards[0].shard->has_failed_store = true;
    }
    report(run, TRACE_STORE_FAILED);
    pass_ms(run, 1);
    assert_int_equal(windows->open, 0);
    inject_fault(run);
    report(run, TRACE_STORE_FAILED);
    pass_ms(run, 1);
    assert_int_equal(windows->open, EXCUSE_BIT(COORDINATOR_CHANGE));
    pass_ms(run, FAULT_RECOVERY_MS + 1000);
    assert_int_equal(windows->open, 0);
}

static void a_hint_or_a_skipped_read_excuses_nothing_without_a_fault(void **state) {
    struct run *run = *state;
    report(run, TRACE_HINTED);
    report(run, TRACE_UNREAD);
    assert_int_equal(run->history.keys[0].windows.open, 0);
    inject_fault(run);
    report(run, TRACE_HINTED);
    report(run, TRACE_UNREAD);
    assert_int_equal(run->history.keys[0].windows.open, EXCUSE_BIT(SLOPPY_QUORUM) | EXCUSE_BIT(UNREAD));
}

static void a_live_node_may_be_marked_dead_only_with_network_faults(void **state) {
    struct run *run = *state;
    run->nemesis.enabled[FAULT_PARTITION] = true;
    report(run, TRACE_DIED);
    assert_false(run->world.failed);
    assert_int_equal(run->history.granted[EXCUSE_SILENT_NODE], 1);
    run->nemesis.enabled[FAULT_PARTITION] = false;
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
    pass_ms(run, 500);
    assert_int_equal(run->history.keys[0].recent_regions, 2);
    history_end(&run->history, read, OP_OK, run->world.now);
    pass_ms(run, 500);
    assert_int_equal(run->history.keys[0].recent_regions, 0);
}

#define WITH_CLUSTER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_CLUSTER(a_router_cannot_excuse_itself_without_a_fault),
        WITH_CLUSTER(a_hint_or_a_skipped_read_excuses_nothing_without_a_fault),
        WITH_CLUSTER(a_live_node_may_be_marked_dead_only_with_network_faults),
        WITH_CLUSTER(a_last_read_may_repair_only_after_an_expiry_or_a_purge),
        WITH_CLUSTER(only_the_paused_node_may_leave_a_client_without_a_reply),
        WITH_CLUSTER(a_client_that_stops_after_watch_leaves_no_pending_write),
        WITH_CLUSTER(a_key_that_converges_during_a_read_remembers_its_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
