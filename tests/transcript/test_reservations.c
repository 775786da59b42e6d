/* Commands that wait for the node's memory budget (front/scheduling/reservations.h). The tests play the other shards'
 * use of it.
 */
#include "core_harness.h"
#include "front/session.h"
#include "shared/shard_state.h"
#include "wire/partition_message.h"

enum { MEMORY_LIMIT = 256 << 20, PART_BYTES = 100000, BACKLOG_BYTES = MEMORY_LIMIT / 7 };

static struct rig *node_new(struct memory_budget *shared) {
    struct budget budget = budget_for(MEMORY_LIMIT, 1);
    budget_init_shared(shared, MEMORY_LIMIT);
    budget.shared = shared;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1, .budget = budget});
    rig->disk.writes_at_once = true;
    client(rig, "SET k x*300000");
    client_of(rig, 1, "PING");
    rig_forget(rig);
    return rig;
}

static void node_free(struct rig *rig, struct memory_budget *shared) {
    pass_ms(rig, 200);
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        assert_int_equal(memory_budget_used(shared, use), 0);
    }
    for (enum memory_permit permit = 0; permit < PERMIT_COUNT; permit++) {
        assert_null(memory_permit_holder(shared, permit));
    }
    rig_forget(rig);
    rig_free(rig);
}

static void send_bytes(struct rig *rig, int number, struct view bytes) {
    step_begin(rig);
    assembly_input(&rig->assembly, rig->sessions[number], bytes, rig->moment);
    step_end(rig);
}

static void begin_large_set(struct rig *rig, int number) {
    static const uint8_t part[PART_BYTES];
    send_bytes(rig, number, VIEW("*3\r\n$3\r\nSET\r\n$1\r\nl\r\n$100001\r\n"));
    send_bytes(rig, number, view_of(part, sizeof(part)));
}

static void a_read_waits_for_memory_and_keeps_its_place(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    shared.used[MEMORY_FOR_CLIENTS] += MEMORY_LIMIT;
    client(rig, "BITCOUNT k");
    client(rig, "SET k short");
    client_of(rig, 1, "INCR small");
    pass_ms(rig, 100);
    assert_null(last_reply(rig, 0));
    assert_string_equal(last_reply(rig, 1), ":1");
    shared.used[MEMORY_FOR_CLIENTS] -= MEMORY_LIMIT;
    pass_ms(rig, 5);
    assert_true(was_said(rig, "client: :1200000"));
    assert_string_equal(last_reply(rig, 0), "OK");
    node_free(rig, &shared);
}

static void a_read_that_only_describes_a_large_string_needs_no_memory(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    client(rig, "EXPIRE k 100");
    pass_ms(rig, 20);
    rig_forget(rig);
    shared.used[MEMORY_FOR_CLIENTS] = shared.full_bytes - PART_BYTES;
    client(rig, "EXISTS k");
    assert_string_equal(last_reply(rig, 0), ":1");
    client(rig, "TYPE k");
    assert_string_equal(last_reply(rig, 0), "string");
    client(rig, "TTL k");
    assert_string_equal(last_reply(rig, 0), ":100");
    shared.used[MEMORY_FOR_CLIENTS] = 0;
    node_free(rig, &shared);
}

static void a_large_write_outwaits_other_writes(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    shared.used[MEMORY_FOR_WRITES] += MEMORY_LIMIT;
    client(rig, "SET k y*100000");
    assert_string_equal(last_reply(rig, 0), "OK"); /* within the allowance */
    rig_forget(rig);
    shared.used[MEMORY_FOR_ALLOWANCE] += MEMORY_LIMIT;
    client(rig, "SET k y*100000");
    pass_ms(rig, 3000);
    assert_null(last_reply(rig, 0));
    shared.used[MEMORY_FOR_WRITES] -= MEMORY_LIMIT;
    pass_ms(rig, 5);
    assert_string_equal(last_reply(rig, 0), "OK");
    shared.used[MEMORY_FOR_ALLOWANCE] -= MEMORY_LIMIT;
    node_free(rig, &shared);
}

static void a_large_write_waits_for_a_backlog_only_while_that_shrinks(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    shared.used[MEMORY_FOR_BACKLOG] += MEMORY_LIMIT;
    client(rig, "SET k y*100000");
    for (int step = 0; step < 4; step++) {
        pass_ms(rig, 500);
        shared.used[MEMORY_FOR_BACKLOG] -= MEMORY_LIMIT / 8;
    }
    assert_null(last_reply(rig, 0));
    pass_ms(rig, 1100);
    assert_string_equal(last_reply(rig, 0), "OK");
    client_of(rig, 1, "SET k z*100000");
    assert_string_equal(last_reply(rig, 1), "OK");
    shared.used[MEMORY_FOR_BACKLOG] -= MEMORY_LIMIT / 2;
    node_free(rig, &shared);
}

static void commands_fail_when_no_memory_is_being_freed(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    shared.used[MEMORY_FOR_CLIENTS] += MEMORY_LIMIT;
    begin_large_set(rig, 0);
    assert_false(session_wants_input(rig->sessions[0]));
    client_of(rig, 1, "MGET k k");
    client_of(rig, 2, "MULTI");
    client_of(rig, 2, "DEL k");
    client_of(rig, 2, "EXEC");
    pass_ms(rig, 3000);
    assert_true(session_wants_input(rig->sessions[0]));
    send_bytes(rig, 0, VIEW("x\r\n"));
    shared.used[MEMORY_FOR_CLIENTS] -= MEMORY_LIMIT;
    for (int number = 0; number < 3; number++) {
        assert_memory_equal(last_reply(rig, number), "-BUSY", 5);
        client_of(rig, number, "EXISTS k");
        assert_string_equal(last_reply(rig, number), ":1");
    }
    node_free(rig, &shared);
}

static void a_client_that_stops_sending_loses_its_permit(void **state) {
    (void)state;
    struct memory_budget shared;
    struct rig *rig = node_new(&shared);
    shared.used[MEMORY_FOR_CLIENTS] += 2 * shared.tight_bytes;
    begin_large_set(rig, 0);
    begin_large_set(rig, 1);
    assert_true(session_wants_input(rig->sessions[0]));
    assert_false(session_wants_input(rig->sessions[1]));
    pass_ms(rig, 800);
    for (int number = 1; number >= 0; number--) {
        assert_true(session_wants_input(rig->sessions[number]));
        send_bytes(rig, number, VIEW("x\r\n"));
        assert_string_equal(last_reply(rig, number), "OK");
    }
    shared.used[MEMORY_FOR_CLIENTS] -= 2 * shared.tight_bytes;
    node_free(rig, &shared);
}

static struct buffer *back_up(struct rig *rig, char peer) {
    struct buffer *output = link_output(rig_link(rig, peer, 0, false)->link);
    (void)buffer_reserve(output, BACKLOG_BYTES + PART_BYTES);
    buffer_commit(output, BACKLOG_BYTES);
    return output;
}

static void a_backed_up_replica_gets_only_the_writes_that_need_it(void **state) {
    (void)state;
    struct memory_budget shared;
    struct budget budget = budget_for(MEMORY_LIMIT, 1);
    budget_init_shared(&shared, MEMORY_LIMIT);
    budget.shared = &shared;
    for (int slow_count = 1; slow_count <= 2; slow_count++) {
        struct rig *rig = rig_new_sloppy((struct rig_options){.budget = budget});
        rig_key(rig, "k", "ABC");
        client(rig, "PING");
        struct buffer *outputs[] = {back_up(rig, 'B'), slow_count == 2 ? back_up(rig, 'C') : NULL};
        const struct view words[] = {VIEW("GRAMME.PUT "), rig_key_name(rig, "k"), VIEW(" v\r\n")};
        step_begin(rig);
        for (size_t i = 0; i < 3; i++) {
            assembly_input(&rig->assembly, rig->sessions[0], words[i], rig->moment);
        }
        struct buffer notice = {0};
        message_encode_partition(&notice, MESSAGE_MISSED, ring_partition_of_key(rig->ring, words[1]));
        int sent_count = 0;
        for (int i = 0; i < slow_count; i++) {
            buffer_consume(outputs[i], BACKLOG_BYTES);
            sent_count += view_equal(buffer_view(outputs[i]), buffer_view(&notice)) ? 0 : 1;
        }
        const char receiver = buffer_size(outputs[0]) > buffer_size(&notice) ? 'B' : 'C';
        buffer_release(&notice);
        step_end(rig);
        assert_int_equal(sent_count, slow_count - 1);
        disk_done(rig);
        answer(rig, receiver, "stored");
        assert_string_equal(last_reply(rig, 0), "<a1>");
        node_free(rig, &shared);
    }
}

static void a_stale_coordinator_fetches_a_large_value_only_when_it_has_room(void **state) {
    (void)state;
    struct memory_budget shared;
    struct budget budget = budget_for(MEMORY_LIMIT, 1);
    budget_init_shared(&shared, MEMORY_LIMIT);
    budget.shared = &shared;
    struct rig *rig = rig_new_sloppy((struct rig_options){.budget = budget});
    shared.used[MEMORY_FOR_FETCHES] += MEMORY_LIMIT;
    client(rig, "STRLEN k");
    rig_forget(rig);
    answer(rig, 'B', "outline b1=x*100000");
    pass_ms(rig, 1);
    assert_false(was_said(rig, "B: read k"));
    shared.used[MEMORY_FOR_FETCHES] -= MEMORY_LIMIT;
    pass_ms(rig, 1);
    assert_true(was_said(rig, "B: read k"));
    answer(rig, 'B', "object b1=x*100000");
    assert_string_equal(last_reply(rig, 0), ":100000");
    pass_ms(rig, 5);
    assert_true(memory_budget_used(&shared, MEMORY_FOR_FETCHES) > 0);
    disk_done(rig);
    node_free(rig, &shared);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_waits_for_memory_and_keeps_its_place),
        cmocka_unit_test(a_read_that_only_describes_a_large_string_needs_no_memory),
        cmocka_unit_test(a_large_write_outwaits_other_writes),
        cmocka_unit_test(a_large_write_waits_for_a_backlog_only_while_that_shrinks),
        cmocka_unit_test(commands_fail_when_no_memory_is_being_freed),
        cmocka_unit_test(a_client_that_stops_sending_loses_its_permit),
        cmocka_unit_test(a_backed_up_replica_gets_only_the_writes_that_need_it),
        cmocka_unit_test(a_stale_coordinator_fetches_a_large_value_only_when_it_has_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
