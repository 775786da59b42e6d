/* The two messages of a batched read. */
#include "wire/operations/compare_message.h"

#include "base/limits.h"
#include "message_body.h"

static void test_a_compare_decodes_only_where_a_key_ends(void **state) {
    (void)state;
    enum { FIRST_KEY_END = 2 + 1 + 2 + 1 + 16 + 1 };
    const struct compared_key keys[] = {{0, {1}, 2, {3, 4}, VIEW("")}, {127, {1023}, 300, {5, 6}, VIEW("key")}};
    struct buffer frames = {0};
    struct message_compare message;
    message_encode_compare(&frames, 1000, keys, 2);
    struct view body = body_of(&frames, MESSAGE_COMPARE);
    for (size_t size = 0; size < body.size; size++) {
        assert_int_equal(message_decode_compare(view_slice(body, 0, size), &message), size == FIRST_KEY_END);
    }
    assert_true(message_decode_compare(body, &message));
    assert_true(message.batch == 1000 && message.count == 2);
    const struct compared_key *last = &message.keys[1];
    assert_true(last->index == 127 && last->partition.value == 1023 && last->placement_mark == 300);
    assert_true(digest_equal(last->digest, keys[1].digest) && view_equal(last->key, VIEW("key")));
    buffer_release(&frames);
}

static void test_the_number_and_length_of_keys_are_limited(void **state) {
    (void)state;
    static const struct compared_key keys[COMPARE_KEYS_MAX + 1];
    static const uint8_t zeros[LIMIT_KEY_BYTES + 1];
    struct message_compare compare;
    struct message_compared compared;
    for (uint32_t excess = 0; excess < 2; excess++) {
        struct buffer body = {0};
        message_add_compare(&body, 1, keys, COMPARE_KEYS_MAX + excess);
        assert_int_equal(message_decode_compare(buffer_view(&body), &compare), excess == 0);
        buffer_clear(&body);
        message_add_compare(&body, 1, &(struct compared_key){.key = view_of(zeros, LIMIT_KEY_BYTES + excess)}, 1);
        assert_int_equal(message_decode_compare(buffer_view(&body), &compare), excess == 0);
        assert_int_equal(message_decode_compared(view_of(zeros, 1 + 2 * (COMPARE_KEYS_MAX + excess)), &compared),
                         excess == 0);
        buffer_release(&body);
    }
}

static void test_verdicts_are_pairs_of_bytes(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_compared message;
    message_encode_compared(&frames, &(struct message_compared){7, 2, {{5, true}, {3, false}}});
    assert_true(view_equal(body_of(&frames, MESSAGE_COMPARED), VIEW("\7\5\1\3\0")));
    assert_true(message_decode_compared(VIEW("\7\5\1\3\0"), &message));
    assert_true(message.batch == 7 && message.count == 2 && message.verdicts[1].index == 3);
    assert_true(message.verdicts[0].is_confirmed && !message.verdicts[1].is_confirmed);
    assert_false(message_decode_compared(VIEW("\7"), &message));
    assert_false(message_decode_compared(VIEW("\7\5"), &message));
    assert_false(message_decode_compared(VIEW("\7\5\2"), &message));
    buffer_release(&frames);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_compare_decodes_only_where_a_key_ends),
        cmocka_unit_test(test_the_number_and_length_of_keys_are_limited),
        cmocka_unit_test(test_verdicts_are_pairs_of_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
