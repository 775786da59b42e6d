/* The checkers of regions, on two idle regions of three nodes. */
#include "idle_run.h"

#include "ring/database.h"
#include "sim/checkers/final.h"
#include "sim/regions/region_state.h"
#include "wire/frame.h"
#include "wire/message.h"
#include "wire/operations/operation_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { FIRST_OF_R1 = 3, BOTH_REGIONS = 3 };

static struct run *start(void **state, struct key_record key) {
    *state = idle_run_new(&(struct idle_options){
        .has_regions = true, .is_unwatched = true, .keys = {key, {.name = "declared", .part = PART_LOCK}}});
    return *state;
}

static struct region_run regions_of(struct run *run) {
    return (struct region_run){.world = &run->world,
                               .cluster = &run->cluster,
                               .history = &run->history,
                               .workload = &run->workload,
                               .elements = &run->elements,
                               .locality.inhabited = BOTH_REGIONS};
}

/* Node 0 sends the message to the other region. */
static void cross(struct region_run *regions, uint8_t kind, struct buffer *frame) {
    const struct node *nodes = regions->cluster->nodes;
    locality_on_crossing(regions, &nodes[0], &nodes[FIRST_OF_R1], kind,
                         view_slice(buffer_view(frame), FRAME_HEADER_BYTES, buffer_size(frame) - FRAME_HEADER_BYTES));
    buffer_release(frame);
}

static void read_in_other_region(struct region_run *regions) {
    struct buffer frame = {0};
    message_encode_read(&frame, &(struct message_read){.key = VIEW("k")});
    cross(regions, MESSAGE_READ, &frame);
}

static void a_transaction_that_has_failed_over_may_stay_abroad_until_it_ends(void **state) {
    struct run *run = start(state, (struct key_record){.name = "k", .part = PART_LOCK});
    struct region_run regions = regions_of(run);
    const struct instant during_outage = {NS_PER_S};
    const size_t transaction = history_begin(&run->history, OP_UNLOCK, 0, 0, during_outage);
    regions.locality.disturbed[0] = during_outage;
    read_in_other_region(&regions);
    assert_false(run->account.has_violation);
    history_end(&run->history, transaction, OP_OK, run->world.now);
    read_in_other_region(&regions);
    assert_non_null(strstr(run->account.violation, "a healthy region sends a request"));
}

static bool accepts_slow_answer(struct run *run, struct region_run *regions, enum operation_name name) {
    struct client *client = &run->workload.clients[0];
    client->operation = history_begin(&run->history, name, 0, 0, run->world.now);
    client->sent = run->world.now;
    locality_on_answer(regions, client);
    const bool is_accepted = !run->account.has_violation;
    run->account.has_violation = false;
    return is_accepted;
}

/* The link has no delay here, so every answer counts as slow. */
static void only_a_write_may_wait_for_a_recent_lock_of_another_region(void **state) {
    struct run *run = start(state, (struct key_record){.name = "k"});
    struct region_run regions = regions_of(run);
    assert_false(accepts_slow_answer(run, &regions, OP_SET));
    run->history.keys[0].locked_remotely = run->world.now;
    assert_true(accepts_slow_answer(run, &regions, OP_SET));
    assert_false(accepts_slow_answer(run, &regions, OP_GET));
    run->history.keys[0].locked_remotely.ns -= 2 * NS_PER_S;
    assert_false(accepts_slow_answer(run, &regions, OP_SET));
}

static void send_script_abroad(struct region_run *regions, struct view arguments) {
    const struct operation script = {.kind = OPERATION_PROGRAM, .key = VIEW("declared"), .value = arguments};
    struct buffer frame = {0};
    message_encode_operation(&frame, &(struct message_operation){.operation = script});
    cross(regions, MESSAGE_OPERATION, &frame);
}

/* A script names a key as its client does, without the database. */
static void a_script_that_fails_over_takes_its_undeclared_keys_along(void **state) {
    struct key_record key = {.part = PART_LOCK};
    struct arena arena = {0};
    const struct view stored = database_stored(1, VIEW("undeclared"), &arena);
    memcpy(key.name, stored.data, stored.size);
    arena_release(&arena);
    struct run *run = start(state, key);
    struct region_run regions = regions_of(run);
    struct client *client = &run->workload.clients[0];
    regions.plan.has_local_faults = true;
    client->operation = history_begin(&run->history, OP_UNLOCK, 0, 0, run->world.now);
    client->is_busy = true;
    send_script_abroad(&regions, VIEW("unrelated"));
    assert_false(regions_have(run->history.keys[0].regions, 1));
    send_script_abroad(&regions, VIEW("undeclared"));
    assert_true(regions_have(run->history.keys[0].regions, 1));
    client->is_busy = false;
}

static void remove_second_region(struct run *run) {
    char command[256] = "GRAMME.MEMBERS CHANGE";
    for (uint32_t i = FIRST_OF_R1; i < run->cluster.node_count; i++) {
        char id[NODE_ID_TEXT_SIZE];
        node_id_to_text(run->cluster.nodes[i].id, id);
        (void)snprintf(command + strlen(command), sizeof(command) - strlen(command), " LEAVE %s", id);
    }
    idle_run_expect(run, 0, command, "");
    for (uint32_t waited_ms = 0; waited_ms < 60000 && ring_phase(run->cluster.ring) != RING_COMMITTED; waited_ms++) {
        idle_run_pass_ms(run, 1);
    }
    assert_int_equal(ring_phase(run->cluster.ring), RING_COMMITTED);
}

static void the_copies_of_a_region_count_while_it_hands_them_off(void **state) {
    struct run *run = start(state, (struct key_record){.name = "k"});
    idle_run_expect(run, FIRST_OF_R1, "SET k v", "+OK");
    idle_run_pass_ms(run, 1000);
    const struct dot dot = final_durable_object(&run->cluster, &run->cluster.nodes[0], VIEW("k")).values[0].dot;
    remove_second_region(run);
    assert_int_equal(cluster_replicas(&run->cluster, VIEW("k")) >> FIRST_OF_R1, 0);
    assert_int_equal(final_durable_copies_of_dot(&run->cluster, 1U << 1, VIEW("k"), dot).owners, 3);
}

#define WITH_RUN(test) cmocka_unit_test_teardown(test, idle_run_free)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_RUN(a_transaction_that_has_failed_over_may_stay_abroad_until_it_ends),
        WITH_RUN(a_script_that_fails_over_takes_its_undeclared_keys_along),
        WITH_RUN(only_a_write_may_wait_for_a_recent_lock_of_another_region),
        WITH_RUN(the_copies_of_a_region_count_while_it_hands_them_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
