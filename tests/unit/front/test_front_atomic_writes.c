/* MSET, DEL and pipelines in MULTI once all members are ordered: what is submitted, and what clients are told. */
#include "front_world.h"

#include "front/state.h"
#include "ring/database.h"
#include "wire/limit_errors.h"

static int ordered(void **state) {
    int status = world_setup(state);
    struct world *world = *state;
    world->front->options.ordering = ORDERING_BULK;
    world->holds = true;
    world->fakes_transactions = true;
    return status;
}

/* The arguments of a held transaction's commands, as "set a 1;set b 2;". */
static void assert_held(struct world *world, size_t index, const char *commands) {
    struct operation operation;
    struct script_message message;
    struct batch_entry entry;
    struct buffer text = {0};
    assert_true(index < world->held_count);
    struct reader reader = reader_of(buffer_view(&world->held[index].bytes));
    assert_true(operation_decode(&reader, &operation));
    assert_true(script_message_decode(operation.value, &world->arena, &message));
    for (reader = reader_of(message.text); batch_read(&reader, &world->arena, &entry);) {
        for (size_t i = 0; i < entry.count; i++) {
            buffer_append_view(&text, entry.arguments[i]);
            buffer_append_byte(&text, i + 1 < entry.count ? ' ' : ';');
        }
    }
    buffer_append_byte(&text, 0);
    assert_string_equal((const char *)buffer_view(&text).data, commands);
    buffer_release(&text);
}

static void succeed(struct world *world, const char *reply) {
    world->script_reply = reply;
    world_release(world, 0);
}

static void fail_first(struct world *world, enum outcome outcome, const char *detail) {
    world->outcome = outcome;
    world->detail = detail;
    world_release(world, 0);
    world->outcome = OUTCOME_DONE;
}

static void exceed_limit(struct world *world) {
    world->reason = REASON_LIMIT;
    fail_first(world, OUTCOME_REFUSED, LIMIT_ERROR_TRANSACTION_MEMORY);
    world->reason = REASON_NONE;
}

static void only_commands_on_the_same_keys_wait_behind_an_mset(void **state) {
    struct world *world = *state;
    world->front->options.ordering = ORDERING_PER_KEY;
    world_send(world, "MSET a 1 b 1\r\nGET b\r\nGET c\r\nMSET d 1 e 1\r\n");
    assert_int_equal(world->held_count, 3);
    succeed(world, "+OK\r\n");
    assert_int_equal(world->held_count, 3);
    world_release_all(world);
    expect(world, "+OK\r\n$-1\r\n$-1\r\n+OK\r\n");
}

static void a_command_past_a_limit_is_written_in_pieces(void **state) {
    struct world *world = *state;
    world_send(world, "DEL a b c d e\r\n");
    exceed_limit(world);
    assert_held(world, 0, "del a b;");
    succeed(world, ":2\r\n");
    assert_held(world, 0, "del c d e;");
    exceed_limit(world);
    assert_true(world->last.flags & OPERATION_TOMBSTONE);
    world_release(world, 0);
    assert_held(world, 0, "del d e;");
    succeed(world, ":1\r\n");
    expect(world, ":3\r\n");

    world_send(world, "MSET a 1 b 1 c 1 d 1\r\n");
    exceed_limit(world);
    succeed(world, "+OK\r\n");
    fail_first(world, OUTCOME_NOREPLICAS, "");
    expect(world, "-INDOUBT some of the keys were written and others were not\r\n");
}

static void a_deletion_without_a_read_quorum_writes_every_tombstone(void **state) {
    struct world *world = *state;
    world_send(world, "UNLINK a b\r\n");
    fail_first(world, OUTCOME_NOQUORUM, "");
    assert_held(world, 0, "MSET a  b ;del a b;");
    assert_true(world->last.flags & OPERATION_MAY_SKIP_READ);
    succeed(world, "+OK\r\n:2\r\n");
    expect(world, ":2\r\n");
}

static void commands_on_keys_are_one_transaction_around_other_commands(void **state) {
    struct world *world = *state;
    world_send(world, "MULTI\r\nINCR a\r\nCLIENT GETNAME\r\nBLPOP b 0\r\nDBSIZE\r\nGET c\r\nEXEC\r\n");
    (void)world_take(world);
    assert_held(world, 0, "INCR a;BLPOP b 0;GET c;");
    succeed(world, "*3\r\n:1\r\n*-1\r\n$1\r\nc\r\n");
    world_resume(world);
    world_release(world, 0);
    world_resume(world);
    expect(world, "*5\r\n:1\r\n$-1\r\n*-1\r\n:0\r\n$1\r\nc\r\n");
}

static void a_batch_past_a_limit_fails(void **state) {
    struct world *world = *state;
    const char *const batches[] = {"MULTI\r\nSET a 1\r\nSET b 1\r\nEXEC\r\n", "MULTI\r\nMSET a 1 b 1\r\nEXEC\r\n"};
    for (size_t i = 0; i < sizeof(batches) / sizeof(batches[0]); i++) {
        world_send(world, batches[i]);
        world_resume(world);
        exceed_limit(world);
        world_resume(world);
        assert_int_equal(world->held_count, 0);
        assert_int_equal(view_count(world_take(world), LIMIT_ERROR_TRANSACTION_MEMORY), 1);
    }
}

static void a_failed_segment_still_selects_its_database(void **state) {
    struct world *world = *state;
    world_send(world, "MULTI\r\nDBSIZE\r\nSELECT 1\r\nSET a 1\r\nDBSIZE\r\nEXEC\r\nDEL b\r\n");
    world_resume(world);
    world_release(world, 0);
    world_resume(world);
    assert_held(world, 0, "SELECT 1;SET a 1;");
    fail_first(world, OUTCOME_BUSY, "");
    world_resume(world);
    world_release(world, 0);
    world_resume(world);
    struct reader reader = reader_of(buffer_view(&world->held[0].bytes));
    struct operation deletion;
    assert_true(operation_decode(&reader, &deletion));
    assert_int_equal(database_of_key(deletion.key), 1);
    world_release_all(world);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, ordered, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(only_commands_on_the_same_keys_wait_behind_an_mset),
        TEST(a_command_past_a_limit_is_written_in_pieces),
        TEST(a_deletion_without_a_read_quorum_writes_every_tombstone),
        TEST(commands_on_keys_are_one_transaction_around_other_commands),
        TEST(a_batch_past_a_limit_fails),
        TEST(a_failed_segment_still_selects_its_database),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
