/* The sections of APPEND and ACK. */
#include "wire/log/append_message.h"

#include "assert_bytes.h"
#include "wire/log/log_format.h"

static bool is_append(struct view bytes) {
    struct reader reader = reader_of(bytes);
    return append_section_read(&reader, &(struct append_section){0});
}

static bool is_ack(struct view bytes) {
    struct reader reader = reader_of(bytes);
    return ack_section_read(&reader, &(struct ack_section){0});
}

static void assert_refuses_each_prefix(bool (*is_valid)(struct view), struct view bytes) {
    for (size_t size = 0; size < bytes.size; size++) {
        assert_false(is_valid(view_slice(bytes, 0, size)));
    }
}

static void sections_of_an_append_come_back(void **state) {
    (void)state;
    const struct append_section sent[] = {
        {{1}, APPEND_URGENT | APPEND_UNSYNCED, 2, 3, 4, 9, 8, 6, {0, 0}, VIEW("changes")},
        {{4095}, APPEND_WHOLE | APPEND_HAS_ROOT, LOG_COUNTER_MAX, 300, 400, LOG_COUNTER_MAX, 700, 0, {5, 6}, {0}},
    };
    struct buffer bytes = {0};
    struct append_section read;
    append_section_add(&bytes, &sent[0]);
    assert_refuses_each_prefix(is_append, buffer_view(&bytes));
    append_section_add(&bytes, &sent[1]);
    struct reader reader = reader_of(buffer_view(&bytes));
    for (size_t i = 0; i < 2; i++) {
        assert_true(append_section_read(&reader, &read));
        assert_true(read.partition.value == sent[i].partition.value && read.flags == sent[i].flags);
        assert_true(read.term == sent[i].term && read.placement_mark == sent[i].placement_mark);
        assert_true(read.probe == sent[i].probe && read.index == sent[i].index);
        assert_true(read.commit == sent[i].commit && read.retired == sent[i].retired);
        assert_true(digest_equal(read.root, sent[i].root) && view_equal(read.payload, sent[i].payload));
    }
    assert_true(!append_section_read(&reader, &read) && reader_finished(&reader));
    buffer_release(&bytes);
}

static void impossible_sections_of_an_append_are_refused(void **state) {
    (void)state;
    const struct append_section impossible[] = {
        {.term = 0},
        {.term = LOG_COUNTER_MAX + 1},
        {.term = 1, .flags = 2 * APPEND_UNSYNCED},
        {.term = 1, .index = (uint64_t)INT64_MAX + 1},
        {.term = 1, .commit = 4, .retired = 5},
    };
    for (size_t i = 0; i < sizeof(impossible) / sizeof(impossible[0]); i++) {
        struct buffer bytes = {0};
        append_section_add(&bytes, &impossible[i]);
        assert_false(is_append(buffer_view(&bytes)));
        buffer_release(&bytes);
    }
}

static void each_kind_of_ack_comes_back(void **state) {
    (void)state;
    const struct ack_section sent[] = {
        {{1}, ACK_FOLLOWS, ROOT_DIFFERS, true, 2, 3, 500, 0, 400, 0},
        {{1}, ACK_FOLLOWS, ROOT_SAME, true, 2, 3, 500, 600, 400, 0},
        {{2}, ACK_GAP, ROOT_NOT_COMPARED, true, 2, 4, 0, 0, 0, 0},
        {{3}, ACK_OUTDATED, ROOT_SAME, false, 2, 5, 0, 0, 0, UINT64_MAX},
        {{4095}, ACK_ABSTAINS, ROOT_NOT_COMPARED, false, 2, 6, 0, 0, 0, 0},
    };
    for (size_t i = 0; i < sizeof(sent) / sizeof(sent[0]); i++) {
        struct buffer bytes = {0};
        struct ack_section read;
        ack_section_add(&bytes, &sent[i]);
        struct reader reader = reader_of(buffer_view(&bytes));
        assert_true(ack_section_read(&reader, &read) && reader_finished(&reader));
        assert_true(read.partition.value == sent[i].partition.value && read.kind == sent[i].kind);
        assert_true(read.root == sent[i].root && read.is_in_sync == sent[i].is_in_sync);
        assert_true(read.term == sent[i].term && read.probe == sent[i].probe && read.promise == sent[i].promise);
        assert_true(read.durable == sent[i].durable && read.written == sent[i].written &&
                    read.merged == sent[i].merged);
        assert_refuses_each_prefix(is_ack, buffer_view(&bytes));
        buffer_release(&bytes);
    }
}

static void unknown_flags_of_an_ack_are_refused(void **state) {
    (void)state;
    assert_true(is_ack(VIEW("\1\0\x19\2\3")));
    assert_false(is_ack(VIEW("\1\0\x1d\2\3"))); /* a fourth verdict */
    assert_false(is_ack(VIEW("\1\0\x59\2\3")));
}

static void an_ack_has_a_written_index_only_beyond_the_durable_one(void **state) {
    (void)state;
    struct buffer bytes = {0};
    ack_section_add(&bytes, &(struct ack_section){.partition = {1}, .term = 2, .probe = 3, .durable = 5, .written = 5});
    assert_bytes(&bytes, VIEW("\1\0\0\2\3\5\0"));
    assert_true(is_ack(VIEW("\1\0\x20\2\3\5\0\6")));
    assert_false(is_ack(VIEW("\1\0\x20\2\3\5\0\5")));
    assert_false(is_ack(VIEW("\1\0\x21\2\3\6"))); /* a gap */
    buffer_release(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sections_of_an_append_come_back),
        cmocka_unit_test(impossible_sections_of_an_append_are_refused),
        cmocka_unit_test(each_kind_of_ack_comes_back),
        cmocka_unit_test(unknown_flags_of_an_ack_are_refused),
        cmocka_unit_test(an_ack_has_a_written_index_only_beyond_the_durable_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
