/* Intent lists and their intents. Replicas store these bytes, so a later release must go on reading them. */
#include "wire/intent_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The primary partition 3, the lock 4 and its timestamp 5. */
#define TRANSACTION "\3\0\4\5\0\0\0\0\0\0\0"
#define ONE_WRITE   "\1k\1d"

static void assert_bytes(struct buffer *bytes, struct view expected) {
    assert_int_equal(buffer_size(bytes), expected.size);
    assert_memory_equal(buffer_view(bytes).data, expected.data, expected.size);
    buffer_release(bytes);
}

static void a_list_has_the_documented_layout(void **state) {
    (void)state;
    const struct intent_list list = {{1, {"sixteen bytes id"}, 2}, 3, {4}, {5}, 6, VIEW("xy"), 0, {{{0}, {0}}}};
    struct buffer bytes = {0};
    intent_list_write(&bytes, &list);
    struct reader reader = reader_of(buffer_view(&bytes));
    const struct intent_list read = intent_list_read(&reader);
    assert_true(reader_finished(&reader) && !intent_list_is_later(&read, &list) && !intent_list_is_later(&list, &read));
    assert_bytes(&bytes, VIEW("\1sixteen bytes id\2\0\0\0\0\0\0\0\3\4\5\0\0\0\0\0\0\0\6\2xy"));
}

static void rewinds_follow_the_intents(void **state) {
    (void)state;
#define HEAD   "\1sixteen bytes id\2\0\0\0\0\0\0\0\3\x84\x80\x80\x80\x80\x80\x80\x80\x80\1\5\0\0\0\0\0\0\0\6\2xy"
#define REWIND "\7\10\0\0\0\0\0\0\0"
    struct buffer bytes = {0};
    struct reader reader = reader_of(VIEW(HEAD "\1" REWIND));
    const struct intent_list list = intent_list_read(&reader);
    assert_true(reader_finished(&reader) && list.time.ms == 4 && list.rewind_count == 1);
    assert_true(list.rewinds[0].from.ms == 7 && list.rewinds[0].written_until.value == 8);
    intent_list_write(&bytes, &list);
    assert_bytes(&bytes, VIEW(HEAD "\1" REWIND));
    const struct view malformed[] = {VIEW(HEAD), VIEW(HEAD "\0"),
                                     VIEW(HEAD "\11" REWIND REWIND REWIND REWIND REWIND REWIND REWIND REWIND REWIND)};
    for (size_t i = 0; i < sizeof(malformed) / sizeof(malformed[0]); i++) {
        reader = reader_of(malformed[i]);
        (void)intent_list_read(&reader);
        assert_true(reader.failed);
    }
}

static void a_greater_term_wins_over_a_later_round(void **state) {
    (void)state;
    const struct intent_list ascending[] = {
        {.term = {1, {{9}}, 9}, .round = 8}, {.term = {1, {{9}}, 9}, .round = 9}, {.term = {2, {{1}}, 9}, .round = 5},
        {.term = {2, {{2}}, 1}, .round = 4}, {.term = {2, {{2}}, 2}, .round = 0},
    };
    const size_t count = sizeof(ascending) / sizeof(ascending[0]);
    for (size_t i = 0; i < count * count; i++) {
        assert_int_equal(intent_list_is_later(&ascending[i / count], &ascending[i % count]), i / count > i % count);
    }
}

static void each_kind_of_intent_has_the_documented_layout(void **state) {
    (void)state;
    const struct {
        struct view bytes;
        enum intent_kind kind;
        bool is_of_transaction;
    } examples[] = {
        {VIEW("\1\7" ONE_WRITE), INTENT_WRITE, false},
        {VIEW("\x81\7" ONE_WRITE), INTENT_WRITE, true},
        {VIEW("\2\7" TRANSACTION ONE_WRITE), INTENT_PREPARED, true},
        {VIEW("\3\7" TRANSACTION "\2\6\0"), INTENT_RECORD, true},
    };
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        struct intent_body body;
        struct buffer bytes = {0};
        assert_true(intent_body_decode(examples[i].bytes, &body));
        assert_true(body.kind == examples[i].kind && body.is_of_transaction == examples[i].is_of_transaction &&
                    body.epoch == 7);
        assert_true(body.kind == INTENT_WRITE ||
                    transaction_id_equal(body.transaction, (struct transaction_id){{3}, 4, {5}}));
        intent_body_begin(&bytes, &body);
        buffer_append_view(&bytes, body.writes);
        assert_bytes(&bytes, examples[i].bytes);
        for (size_t size = 0; size < examples[i].bytes.size; size++) {
            assert_false(intent_body_decode(view_slice(examples[i].bytes, 0, size), &body));
        }
    }
}

static void an_intent_of_an_unknown_kind_or_shape_is_malformed(void **state) {
    (void)state;
    struct intent_body body;
    assert_false(intent_body_decode(VIEW("\4\7" TRANSACTION ONE_WRITE), &body));
    assert_false(intent_body_decode(VIEW("\x82\7" TRANSACTION ONE_WRITE), &body));
    assert_false(intent_body_decode(VIEW("\3\7" TRANSACTION "\1\6"), &body));
    assert_false(intent_body_decode(VIEW("\3\7" TRANSACTION "\2\6\0" ONE_WRITE), &body));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_has_the_documented_layout),
        cmocka_unit_test(rewinds_follow_the_intents),
        cmocka_unit_test(a_greater_term_wins_over_a_later_round),
        cmocka_unit_test(each_kind_of_intent_has_the_documented_layout),
        cmocka_unit_test(an_intent_of_an_unknown_kind_or_shape_is_malformed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
