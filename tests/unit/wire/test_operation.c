/* Every kind of operation has a fixed encoding, on which the next release relies during a rolling upgrade. */
#include "wire/operation.h"

#include "wire/frame.h"
#include "wire/message.h"
#include "wire/operations/operation_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define BIT(n) (UINT32_C(1) << (n))

struct sent {
    uint8_t kind;
    uint32_t flags;
    uint32_t offset;
    uint64_t addend;
    uint64_t expires_at_ms;
};

static const struct example {
    struct operation operation;
    struct sent sent;
} examples[] = {
    {{.kind = OPERATION_READ}, {.kind = 1}},
    {{.kind = OPERATION_READ, .flags = OPERATION_AT_FIRST, .read.is_watch = true}, {1, BIT(20), 1, 0, 0}},
    {{.kind = OPERATION_READ, .read.omits_string = true}, {1, 0, 2, 0, 0}},
    {{.kind = OPERATION_READ_WHOLE, .may_postpone = true, .read_whole = {9}}, {1, BIT(19) | BIT(22), 9, 0, 0}},
    {{.kind = OPERATION_QUERY, .flags = OPERATION_WITHOUT_MAJORITY}, {1, BIT(14) | BIT(26), 0, 0, 0}},
    {{.kind = OPERATION_WAIT_FOR_ITEM, .flags = OPERATION_FOR_MOVE, .wait_for_item = {50, 0, 7}},
     {1, BIT(14) | BIT(15) | BIT(23), 50, 7, 0}},
    {{.kind = OPERATION_COMBINE}, {1, BIT(30), 0, 0, 0}},
    {{.kind = OPERATION_PUT, .flags = OPERATION_PLAIN | OPERATION_IF_ABSENT, .expires_at_ms = 5},
     {2, BIT(0) | BIT(2), 0, 0, 5}},
    {{.kind = OPERATION_PUT, .flags = OPERATION_EVICTS, .ttl_conditions = TTL_IF_SOME},
     {2, BIT(1) | BIT(3) | BIT(8) | BIT(13), 0, 0, 0}},
    {{.kind = OPERATION_SPLICE, .flags = OPERATION_KEEP_EXPIRY, .splice = {OPERATION_AT_END}},
     {2, BIT(5) | BIT(6), UINT32_MAX, 0, 0}},
    {{.kind = OPERATION_INCREMENT, .flags = OPERATION_RETURN_OLD, .increment = {-1}},
     {2, BIT(4) | BIT(11), 0, UINT64_MAX, 0}},
    {{.kind = OPERATION_EDIT}, {2, BIT(12), 0, 0, 0}},
    {{.kind = OPERATION_UPDATE, .update.arrival_ms = 8}, {2, BIT(14), 0, 8, 0}},
    {{.kind = OPERATION_UPDATE, .update.backdated_to = 8}, {2, BIT(5) | BIT(14), 0, 8, 0}},
    {{.kind = OPERATION_STORE, .transaction = {.on_keys = true, .in_steps = true}},
     {2, BIT(18) | BIT(29) | BIT(30), 0, 0, 0}},
    {{.kind = OPERATION_PROGRAM, .flags = OPERATION_ALLOWS_OOM}, {2, BIT(16) | BIT(25), 0, 0, 0}},
    {{.kind = OPERATION_PROGRAM, .transaction = {.on_keys = true, .may_fall_back = true, .is_impatient = true}},
     {2, BIT(16) | BIT(18) | BIT(24), 1, 0, 0}},
    {{.kind = OPERATION_LOCK, .flags = OPERATION_MAY_SKIP_READ, .lock = {6, 300, true}},
     {2, BIT(17) | BIT(21), 1, 6, 300}},
    {{.kind = OPERATION_INSTALL, .update.backdated_to = 8}, {2, BIT(5) | BIT(29), 0, 8, 0}},
    {{.kind = OPERATION_EXPIRE, .ttl_conditions = TTL_IF_NONE | TTL_IF_EARLIER, .expires_at_ms = 5},
     {3, BIT(7) | BIT(10), 0, 0, 5}},
    {{.kind = OPERATION_EXPIRE, .ttl_conditions = TTL_IF_LATER}, {3, BIT(9), 0, 0, 0}},
    {{.kind = OPERATION_RESTORE, .restore = {.is_checked = true}}, {8, BIT(3), 0, 0, 0}},
    {{.kind = OPERATION_MERGE, .merge.locked_at = 4}, {14, 0, 0, 4, 0}},
    {{.kind = OPERATION_CALL, .flags = OPERATION_AT_FIRST}, {24, BIT(20), 0, 0, 0}},
    {{.kind = OPERATION_INSPECT, .inspect = {64, false, false}}, {4, 0, 64, 0, 0}},
    {{.kind = OPERATION_INSPECT, .inspect = {64, true, false}}, {4, 0, 64, 1, 0}},
    {{.kind = OPERATION_INSPECT, .inspect.asks_majority = true}, {4, 0, 0, 2, 0}},
    {{.kind = OPERATION_READ_NODES}, {4, BIT(25), 0, 0, 0}},
    {{.kind = OPERATION_TRANSFER_STEP}, {4, BIT(29), 0, 0, 0}},
    {{.kind = OPERATION_SETTLE, .settle.is_decided = true}, {11, 0, 1, 0, 0}},
    {{.kind = OPERATION_SETTLE, .settle = {true, true}}, {11, 0, 1, 2, 0}},
    {{.kind = OPERATION_REDO, .redo = {REDO_DROP}}, {13, 0, 1, 0, 0}},
    {{.kind = OPERATION_UPKEEP, .upkeep = {8}}, {2, BIT(27), 0, 8, 0}},
    {{.kind = OPERATION_COMMIT_STEP}, {.kind = 17}},
    {{.kind = OPERATION_ASK_LEADER, .ask_leader.partition = 9}, {18, 0, 9, 0, 0}},
    {{.kind = OPERATION_ASK_LEADER, .ask_leader = {9, 4}}, {18, 0, 9, 4, 0}},
    {{.kind = OPERATION_FLUSH}, {.kind = 5}},
    {{.kind = OPERATION_KEYSPACES}, {.kind = 6}},
    {{.kind = OPERATION_MEMBERS}, {.kind = 7}},
    {{.kind = OPERATION_TABLE, .table = {2}}, {12, 0, 2, 0, 0}},
    {{.kind = OPERATION_WAIT}, {15, BIT(15), 0, 0, 0}},
    {{.kind = OPERATION_LIST}, {.kind = 9}},
    {{.kind = OPERATION_THREAD, .thread = {3}}, {10, 0, 3, 0, 0}},
    {{.kind = OPERATION_PUBLISH, .publish = {PUBLISH_COUNTED}}, {16, 0, 2, 0, 0}},
};

enum { EXAMPLE_COUNT = sizeof(examples) / sizeof(examples[0]) };

static void write_sent(struct buffer *bytes, const struct sent *sent) {
    const bool has_target =
        sent->kind == 4 || sent->kind == 11 || sent->kind == 13 || sent->kind == 17 || sent->kind == 19;
    const struct node_id nobody = {0};
    write_u8(bytes, sent->kind);
    write_u8(bytes, (uint8_t)((has_target ? 4 : 0) | (sent->expires_at_ms != 0 ? 8 : 0) | (sent->offset != 0 ? 16 : 0) |
                              (sent->addend != 0 ? 32 : 0)));
    write_u32(bytes, 0);
    write_varint(bytes, sent->flags);
    write_bytes(bytes, VIEW("\0\0\0"));
    write_bytes(bytes, view_of(&nobody, has_target ? sizeof(nobody) : 0));
    if (sent->expires_at_ms != 0) {
        write_varint(bytes, sent->expires_at_ms);
    }
    if (sent->offset != 0) {
        write_u32(bytes, sent->offset);
    }
    if (sent->addend != 0) {
        write_u64(bytes, sent->addend);
    }
}

static void assert_encodes_as(const struct operation *operation, struct view expected) {
    struct buffer bytes = {0};
    operation_encode(&bytes, operation);
    assert_int_equal(buffer_size(&bytes), expected.size);
    assert_memory_equal(buffer_view(&bytes).data, expected.data, expected.size);
    buffer_release(&bytes);
}

static void each_kind_keeps_its_encoding(void **state) {
    (void)state;
    bool is_covered[OPERATION_KIND_COUNT] = {[OPERATION_NONE] = true};
    for (size_t i = 0; i < EXAMPLE_COUNT; i++) {
        const struct operation *operation = &examples[i].operation;
        struct buffer bytes = {0};
        struct operation decoded;
        write_sent(&bytes, &examples[i].sent);
        assert_encodes_as(operation, buffer_view(&bytes));
        struct reader reader = reader_of(buffer_view(&bytes));
        assert_true(operation_decode(&reader, &decoded) && reader_finished(&reader));
        assert_int_equal(decoded.kind, operation->kind);
        assert_int_equal(decoded.flags, operation->flags);
        assert_int_equal(decoded.expires_at_ms, operation->expires_at_ms);
        assert_encodes_as(&decoded, buffer_view(&bytes));
        is_covered[operation->kind] = true;
        buffer_release(&bytes);
    }
    for (int kind = 0; kind < OPERATION_KIND_COUNT; kind++) {
        assert_true(is_covered[kind]);
    }
}

static void a_footprint_survives_beside_a_client(void **state) {
    (void)state;
    const struct operation sent = {.kind = OPERATION_LOCK, .key = VIEW("k"), .client = 7, .footprint = UINT64_MAX - 2};
    struct buffer bytes = {0};
    struct operation decoded;
    operation_encode(&bytes, &sent);
    struct reader reader = reader_of(buffer_view(&bytes));
    assert_true(operation_decode(&reader, &decoded) && reader_finished(&reader));
    assert_int_equal(decoded.kind, sent.kind);
    assert_int_equal(decoded.client, sent.client);
    assert_int_equal(decoded.footprint, sent.footprint);
    buffer_release(&bytes);
}

static void flags_that_contradict_each_other_are_refused(void **state) {
    (void)state;
    const struct sent invalid[] = {
        {2, BIT(11) | BIT(17), 0, 0, 0}, /* an increment and a lock */
        {1, BIT(16), 0, 0, 0},           /* a program as a read */
        {2, BIT(18), 0, 0, 0},           /* a transaction without a program */
        {4, BIT(21), 0, 4, 0},           /* a question for the clock, which only release 0.2.0 sent */
        {13, 0, 4, 0, 0},                /* a fifth thing to do with a redo record */
    };
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        struct buffer bytes = {0};
        struct operation decoded;
        write_sent(&bytes, &invalid[i]);
        struct reader reader = reader_of(buffer_view(&bytes));
        assert_false(operation_decode(&reader, &decoded));
        buffer_release(&bytes);
    }
}

static struct message_operation sent_and_received(const struct message_operation *sent) {
    struct buffer bytes = {0};
    struct frame_reader reader = {0};
    struct frame frame;
    struct message_operation received;
    message_encode_operation(&bytes, sent);
    struct view rest = buffer_view(&bytes);
    assert_int_equal(frame_reader_next(&reader, &rest, &frame), FRAME_READY);
    assert_true(message_decode_operation(frame.body, &received));
    message_decode_operation_fields(frame.tagged, &received);
    frame_reader_release(&reader);
    buffer_release(&bytes);
    return received;
}

static void an_attempt_comes_back(void **state) {
    (void)state;
    const struct attempt attempts[] = {{{3, 70}, 6, false}, {{3, 70}, 70, true}};
    struct message_operation sent = {.hopped = true, .operation = {.kind = OPERATION_UPDATE, .deadline_ms = 1}};
    for (size_t i = 0; i < sizeof(attempts) / sizeof(attempts[0]); i++) {
        sent.operation.attempt = attempts[i];
        sent.sender_confirms = i == 0;
        const struct message_operation received = sent_and_received(&sent);
        const struct attempt *attempt = &received.operation.attempt;
        assert_true(received.hopped && received.sender_confirms == sent.sender_confirms);
        assert_true(attempt_id_equal(attempt->id, attempts[i].id) && attempt->lowest_open == attempts[i].lowest_open);
        assert_int_equal(attempt->is_repeated, attempts[i].is_repeated);
    }
    sent.operation.attempt = (struct attempt){.id = {3, 70}, .lowest_open = 71};
    assert_int_equal(sent_and_received(&sent).operation.attempt.id.number, 0);
}

static void a_result_keeps_what_the_log_has_added(void **state) {
    (void)state;
    const struct result results[] = {
        {.is_logged = true}, result_stale_attempt(300), {.unconfirmed_term = 400, .judged_at_ms = 5}};
    for (size_t i = 0; i < sizeof(results) / sizeof(results[0]); i++) {
        struct buffer bytes = {0};
        struct result read;
        result_encode(&bytes, &results[i]);
        struct reader reader = reader_of(buffer_view(&bytes));
        assert_true(result_decode(&reader, &read) && reader_finished(&reader));
        assert_true(read.is_logged == results[i].is_logged && read.horizon == results[i].horizon);
        assert_true(read.unconfirmed_term == results[i].unconfirmed_term && read.reason == results[i].reason);
        assert_int_equal(read.judged_at_ms, results[i].judged_at_ms);
        buffer_release(&bytes);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_keeps_its_encoding),
        cmocka_unit_test(a_footprint_survives_beside_a_client),
        cmocka_unit_test(flags_that_contradict_each_other_are_refused),
        cmocka_unit_test(an_attempt_comes_back),
        cmocka_unit_test(a_result_keeps_what_the_log_has_added),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
