/* The messages of a collection's catch-up decode to what was encoded, and malformed ones are refused. */
#include "wire/repair/catch_up_message.h"

#include "base/limits.h"
#include "message_body.h"
#include "wire/message.h"

static bool is_request(struct view body) {
    return message_decode_catch_up(body, &(struct message_catch_up){0});
}

static bool is_answer(struct view body) {
    return message_decode_catch_up_answer(body, &(struct message_catch_up_answer){0});
}

static void check_exact_length(struct view body, bool (*is_valid)(struct view body)) {
    struct buffer longer = {0};
    for (size_t size = 0; size < body.size; size++) {
        assert_false(is_valid(view_slice(body, 0, size)));
    }
    buffer_append_view(&longer, body);
    buffer_append_byte(&longer, 0);
    assert_false(is_valid(buffer_view(&longer)));
    buffer_release(&longer);
}

static void test_request(void **state) {
    (void)state;
    static const uint8_t long_key[LIMIT_KEY_BYTES + 1];
    struct buffer frames = {0};
    struct message_catch_up sent = {7, {0x0102}, true, VIEW("key"), VIEW("a"), VIEW("zz")};
    struct message_catch_up got;
    message_encode_catch_up(&frames, &sent);
    struct view body = body_of(&frames, MESSAGE_CATCH_UP);
    assert_true(view_equal(body, VIEW("\7\0\0\0\0\0\0\0\2\1\1\3key\1a\2zz")));
    assert_true(message_decode_catch_up(body, &got));
    assert_true(got.request == 7 && got.partition.value == 0x0102 && got.wants_cells);
    assert_true(view_equal(got.key, sent.key) && view_equal(got.first, sent.first) && view_equal(got.end, sent.end));
    check_exact_length(body, is_request);
    assert_false(is_request(VIEW("\7\0\0\0\0\0\0\0\2\1\2\3key\1a\2zz")));
    buffer_clear(&frames);
    sent.key = view_of(long_key, sizeof(long_key));
    message_encode_catch_up(&frames, &sent);
    assert_false(is_request(body_of(&frames, MESSAGE_CATCH_UP)));
    buffer_release(&frames);
}

static void test_answer(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_catch_up_answer sent = {7, 5, VIEW("update")};
    struct message_catch_up_answer got;
    message_encode_catch_up_answer(&frames, &sent);
    struct view body = body_of(&frames, MESSAGE_CATCH_UP_ANSWER);
    assert_true(view_equal(body, VIEW("\7\0\0\0\0\0\0\0\5\6update")));
    assert_true(message_decode_catch_up_answer(body, &got));
    assert_true(got.request == 7 && got.epoch == 5 && view_equal(got.update, sent.update));
    check_exact_length(body, is_answer);
    buffer_clear(&frames);
    sent.epoch = (uint64_t)FENCE_NUMBER_MOST + 1;
    message_encode_catch_up_answer(&frames, &sent);
    assert_false(is_answer(body_of(&frames, MESSAGE_CATCH_UP_ANSWER)));
    buffer_release(&frames);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_request),
        cmocka_unit_test(test_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
