/* Ballots and votes. */
#include "wire/log/vote_message.h"

#include "message_body.h"

static const struct term term = {300, {"sixteen bytes id"}, 2};

static void each_kind_of_ballot_comes_back(void **state) {
    (void)state;
    for (unsigned kind = BALLOT_PRE_VOTE - 1; kind <= BALLOT_TAKE_OVER + 1; kind++) {
        const struct leader_ballot sent = {(enum ballot_kind)kind, {4095}, 7, 8, kind % 2 == 0, term};
        const bool is_known = kind >= BALLOT_PRE_VOTE && kind <= BALLOT_TAKE_OVER;
        struct buffer frame = {0};
        struct leader_ballot read;
        ballot_encode(&frame, &sent);
        const struct view body = body_of(&frame, MESSAGE_BALLOT);
        for (size_t size = 0; size <= body.size; size++) {
            assert_int_equal(ballot_decode(view_slice(body, 0, size), &read), is_known && size == body.size);
        }
        if (is_known) {
            assert_true(read.kind == sent.kind && read.partition.value == 4095 && read.id == 7);
            assert_true(read.placement_mark == 8 && read.wants_root == sent.wants_root);
            assert_int_equal(term_compare(&read.term, &term) == 0, kind == BALLOT_ELECT);
        }
        buffer_release(&frame);
    }
}

static void votes_come_back_with_any_of_their_parts(void **state) {
    (void)state;
    struct buffer image = {0};
    log_head_write(&image, &(struct log_head){.term = term, .index = 5});
    for (unsigned bits = 0; bits < 1U << 7; bits++) {
        const struct vote sent = {.kind = (enum vote_kind)(bits & 3),
                                  .partition = {9},
                                  .id = 300,
                                  .is_in_sync = (bits & 4) != 0,
                                  .may_lack_unsynced = (bits & 64) != 0,
                                  .has_promise = (bits & 8) != 0,
                                  .has_root = (bits & 16) != 0,
                                  .promise = term,
                                  .log = (bits & 32) != 0 ? buffer_view(&image) : (struct view){0},
                                  .root = {5, 6}};
        struct buffer frame = {0};
        struct vote read;
        vote_encode(&frame, &sent);
        assert_true(vote_decode(body_of(&frame, MESSAGE_VOTE), &read));
        assert_true(read.kind == sent.kind && read.partition.value == 9 && read.id == 300);
        assert_true(read.is_in_sync == sent.is_in_sync && view_equal(read.log, sent.log));
        assert_int_equal(read.may_lack_unsynced, sent.may_lack_unsynced);
        assert_true(read.has_promise == sent.has_promise && read.has_root == sent.has_root);
        assert_int_equal(term_compare(&read.promise, &term) == 0, sent.has_promise);
        assert_int_equal(digest_equal(read.root, sent.root), sent.has_root);
        buffer_release(&frame);
    }
    buffer_release(&image);
}

static void malformed_votes_are_refused(void **state) {
    (void)state;
    struct vote read;
    assert_true(vote_decode(VIEW("\0\1\0\7"), &read));
    assert_false(vote_decode(VIEW("\0\1\0\7no image"), &read));
    assert_false(vote_decode(VIEW("\x08\1\0\7"), &read)); /* its promise is missing */
    assert_false(vote_decode(VIEW("\x40\1\0\7"), &read));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_ballot_comes_back),
        cmocka_unit_test(votes_come_back_with_any_of_their_parts),
        cmocka_unit_test(malformed_votes_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
