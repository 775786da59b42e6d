/* Vote records of formats 1 and 2. tests/cluster/upgrade/test_killed_releases.py opens real ones. */
#include "upgrade/old_votes.h"

#include "wire/log/vote_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define U64(byte) byte "\0\0\0\0\0\0\0"
#define PROMISE   "\11sixteen bytes id" U64("\2")
/* The term 1 and the round 0; then the time 4, the latest timestamp 5 and the oldest epoch 6. */
#define TERM_AND_ROUND "\1sixteen bytes id" U64("\2") "\0"
#define LIST           TERM_AND_ROUND "\4" U64("\5") "\6"
#define REWOUND_LIST   TERM_AND_ROUND "\x84\x80\x80\x80\x80\x80\x80\x80\x80\1" U64("\5") "\6"
#define REWIND         "\7" U64("\10")
/* The primary partition 3, the lock 4 and its timestamp 5. */
#define TRANSACTION "\3\0\4" U64("\5")
#define ONE_WRITE   "\1k\1d"

static bool convert(struct arena *arena, struct view bytes, struct vote_record *ret_record) {
    return old_vote_record_convert(&bytes, arena) && vote_record_decode(bytes, ret_record);
}

static struct view record_with(struct arena *arena, const struct view *intents, size_t count) {
    struct buffer list = {0};
    struct buffer record = {0};
    for (size_t i = 0; i < count; i++) {
        write_sized(&list, intents[i]);
    }
    write_bytes(&record, VIEW("\1" PROMISE LIST));
    write_sized(&record, buffer_view(&list));
    buffer_release(&list);
    return arena_adopt(arena, &record);
}

static struct reader items_of(struct arena *arena, const struct view *intents, size_t count) {
    struct vote_record record = {0};
    assert_true(convert(arena, record_with(arena, intents, count), &record));
    return reader_of(record.image.items);
}

static struct log_change next_change(struct reader *items, enum log_item_kind kind) {
    struct log_item item;
    struct log_change change;
    assert_true(log_item_read(items, &item) && item.kind == kind);
    assert_true(log_change_decode(item.bytes, &change));
    return change;
}

static struct log_change prepared_of(struct arena *arena, struct view intent) {
    struct reader items = items_of(arena, &intent, 1);
    return next_change(&items, LOG_ITEM_PREPARED);
}

static void the_promise_term_and_times_are_kept(void **state) {
    (void)state;
    const struct view records[] = {VIEW("\1" PROMISE LIST "\0"), VIEW("\2" PROMISE LIST "\0"),
                                   VIEW("\2" PROMISE REWOUND_LIST "\0\1" REWIND)};
    struct arena arena = {0};
    struct vote_record record = {0};
    const struct log_head *head = &record.image.head;
    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
        assert_true(convert(&arena, records[i], &record));
        assert_true(record.promise.counter == 9 && head->term.counter == 1 && head->term.run == 2 && head->index == 1);
        assert_true(head->time.ms == 4 && head->latest.value == 5 && head->floor == 0 && record.image.items.size == 0);
        assert_int_equal(head->rewind_count, i == 2);
    }
    assert_true(head->rewinds[0].from.ms == 7 && head->rewinds[0].written_until.value == 8);
    arena_release(&arena);
}

static void writes_become_entries_in_their_order(void **state) {
    (void)state;
    const struct view intents[] = {VIEW("\1\7" ONE_WRITE), VIEW("\x81\10" ONE_WRITE), VIEW("\x41\11\3old" ONE_WRITE),
                                   VIEW("\xc1\12\3old" ONE_WRITE)};
    struct arena arena = {0};
    struct reader items = items_of(&arena, intents, 4);
    for (size_t i = 0; i < 4; i++) {
        const struct log_change change = next_change(&items, LOG_ITEM_ENTRY);
        assert_true(change.kind == LOG_WRITE && change.epoch == 7 + i && change.is_of_transaction == (i % 2 == 1));
        assert_true(change.receipts.size == 0 && view_equal(change.writes, VIEW(ONE_WRITE)));
    }
    assert_true(reader_finished(&items));
    arena_release(&arena);
}

static void a_commit_record_answers_the_prepared_intents_of_its_transaction(void **state) {
    (void)state;
    struct arena arena = {0};
    struct log_item item;
    const struct log_change prepared = prepared_of(&arena, VIEW("\2\7" TRANSACTION ONE_WRITE));
    assert_true(prepared.is_of_transaction && prepared.epoch == 7 && view_equal(prepared.writes, VIEW(ONE_WRITE)));
    assert_true(view_equal(prepared.partitions, VIEW("\3\0")));
    struct reader items = items_of(&arena, &VIEW("\3\7" TRANSACTION "\4\6\0\1\0"), 1);
    assert_true(log_item_read(&items, &item) && item.kind == LOG_ITEM_HORIZON && item.horizon < prepared.id.number);
    assert_true(log_item_read(&items, &item) && item.kind == LOG_ITEM_RECEIPT && reader_finished(&items));
    assert_true(attempt_id_equal(item.id, prepared.id) && view_equal(item.pin, VIEW("\3\0\6\0\1\0")));
    assert_true(view_equal(item.bytes, commit_receipt_body(COMMIT_RECEIPT_COMMITTED)));
    arena_release(&arena);
}

/* Concurrent transactions have nearly the same partitions, locks and timestamps. */
static void similar_transactions_get_different_ids(void **state) {
    (void)state;
    enum { VALUES = 4, COUNT = VALUES * VALUES * VALUES };
    struct arena arena = {0};
    struct attempt_id ids[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        struct buffer intent = {0};
        write_bytes(&intent, VIEW("\2\7"));
        write_u16(&intent, (uint16_t)(i % VALUES));
        write_varint(&intent, i / VALUES % VALUES);
        write_u64(&intent, i / VALUES / VALUES);
        write_bytes(&intent, VIEW(ONE_WRITE));
        ids[i] = prepared_of(&arena, buffer_view(&intent)).id;
        for (uint32_t earlier = 0; earlier < i; earlier++) {
            assert_false(attempt_id_equal(ids[earlier], ids[i]));
        }
        buffer_release(&intent);
    }
    arena_release(&arena);
}

static void malformed_records_do_not_open(void **state) {
    (void)state;
    const struct view intents[] = {VIEW("\0\7" TRANSACTION ONE_WRITE),
                                   VIEW("\4\7" TRANSACTION ONE_WRITE),
                                   VIEW("\1\7"),
                                   VIEW("\1\7\1k"),
                                   VIEW("\2\7\3\0"),
                                   VIEW("\3\7" TRANSACTION "\1\6")};
    const struct view whole = VIEW("\2" PROMISE REWOUND_LIST "\7\6\1\7" ONE_WRITE "\1" REWIND);
    struct arena arena = {0};
    struct vote_record record;
    for (size_t i = 0; i < sizeof(intents) / sizeof(intents[0]); i++) {
        assert_false(convert(&arena, record_with(&arena, &intents[i], 1), &record));
    }
    for (size_t size = 0; size <= whole.size; size++) {
        assert_int_equal(convert(&arena, view_slice(whole, 0, size), &record), size == whole.size);
    }
    assert_false(convert(&arena, VIEW("\1" PROMISE LIST "\0\0"), &record));
    assert_false(convert(&arena, VIEW("\3" PROMISE LIST "\0"), &record));
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_promise_term_and_times_are_kept),
        cmocka_unit_test(writes_become_entries_in_their_order),
        cmocka_unit_test(a_commit_record_answers_the_prepared_intents_of_its_transaction),
        cmocka_unit_test(similar_transactions_get_different_ids),
        cmocka_unit_test(malformed_records_do_not_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
