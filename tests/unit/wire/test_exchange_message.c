/* The messages of an exchange: bytes and back, and no other bytes. */
#include "wire/repair/exchange_message.h"

#include "message_body.h"

static void roots_come_back(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_roots head = {.ring = {5, 6}, .losses = 7, .your_losses = 8};
    size_t begun = message_begin_roots(&frames, &head);
    message_add_root(&frames, &(struct exchange_root){.partition = {3}, .root = {1, 2}});
    message_add_root(&frames, &(struct exchange_root){.partition = {900}, .wants_answer = true, .root = {7, 8}});
    frame_end(&frames, begun);
    struct view body = body_of(&frames, MESSAGE_ROOTS);
    struct message_roots read;
    struct exchange_root root;
    assert_true(message_decode_roots(body, &read));
    assert_true(digest_equal(read.ring, (struct digest){5, 6}));
    assert_int_equal(read.losses, 7);
    assert_int_equal(read.your_losses, 8);
    struct reader roots = read.roots;
    assert_true(message_next_root(&roots, &root));
    assert_true(root.partition.value == 3 && !root.wants_answer && digest_equal(root.root, (struct digest){1, 2}));
    assert_true(message_next_root(&roots, &root));
    assert_true(root.partition.value == 900 && root.wants_answer);
    assert_true(reader_finished(&roots));
    assert_false(message_next_root(&roots, &root));
    assert_false(message_decode_roots(view_slice(body, 0, 23), &read));
    assert_true(message_decode_roots(view_slice(body, 0, 28), &read));
    assert_false(message_next_root(&read.roots, &root));
    buffer_release(&frames);
}

static void summaries_come_back(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_summary summary = {{1, 2}, {3, 4}, 5, 6, 7, 8, {.list = {0}}};
    struct message_summary read;
    message_encode_summary(&frames, MESSAGE_ALL_SAME, &summary);
    struct view body = body_of(&frames, MESSAGE_ALL_SAME);
    assert_true(message_decode_summary(body, &read));
    assert_memory_equal(&summary, &read, sizeof(read));
    for (size_t size = 0; size < body.size; size++) {
        assert_false(message_decode_summary(view_slice(body, 0, size), &read));
    }
    buffer_release(&frames);
}

static void sync_requests_come_back(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_sync_request read;
    message_encode_sync_request(&frames, &(struct message_sync_request){7, {900}, {1, 2}, true, 300});
    struct view body = body_of(&frames, MESSAGE_SYNC_REQUEST);
    assert_true(message_decode_sync_request(body, &read));
    assert_true(read.id == 7 && read.partition.value == 900 && read.is_mutual && read.bootstrap_keys == 300);
    assert_true(digest_equal(read.ring, (struct digest){1, 2}));
    for (size_t size = 0; size < body.size; size++) {
        assert_false(message_decode_sync_request(view_slice(body, 0, size), &read));
    }
    buffer_clear(&frames);
    message_encode_sync_request(&frames, &(struct message_sync_request){.id = 0});
    assert_false(message_decode_sync_request(body_of(&frames, MESSAGE_SYNC_REQUEST), &read));
    buffer_release(&frames);
}

static void the_end_of_a_sync_comes_back_with_its_horizons(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct message_sync_end read;
    message_encode_sync_end(&frames, &(struct message_sync_end){7, {900}, SYNC_DELIVERED, {{77}, VIEW("list")}});
    assert_true(message_decode_sync_end(body_of(&frames, MESSAGE_SYNC_END), &read));
    assert_true(read.id == 7 && read.partition.value == 900 && read.outcome == SYNC_DELIVERED);
    assert_true(read.horizons.greatest.value == 77 && view_equal(read.horizons.list, VIEW("list")));
    buffer_clear(&frames);
    message_encode_sync_end(&frames, &(struct message_sync_end){.id = 7, .outcome = SYNC_DELIVERED_OTHER_KEYS + 1});
    assert_false(message_decode_sync_end(body_of(&frames, MESSAGE_SYNC_END), &read));
    buffer_release(&frames);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(roots_come_back),
        cmocka_unit_test(summaries_come_back),
        cmocka_unit_test(sync_requests_come_back),
        cmocka_unit_test(the_end_of_a_sync_comes_back_with_its_horizons),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
