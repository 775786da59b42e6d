/* The table of users on its way, and as it is chosen: bytes and back, and no other bytes. */
#include "wire/members/table_message.h"

#include "base/limits.h"
#include "message_body.h"
#include "wire/members/consensus_message.h"

static const uint8_t ids[3 * sizeof(struct node_id)] = {1, 2, 3};

static void encode(struct buffer *bytes, size_t voter_bytes) {
    struct table_record record = {
        .marks = {7, 6, 5}, .voters = view_of(ids, voter_bytes), .table = VIEW("user ann on")};
    table_record_encode(bytes, &record);
}

static void a_table_comes_back_with_its_voters(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct buffer frames = {0};
    struct table_record record = {0};
    struct message_table read;
    encode(&bytes, sizeof(ids));
    message_encode_table(&frames, TABLE_USERS, &(struct message_table){300, buffer_view(&bytes)});
    struct view body = body_of(&frames, MESSAGE_TABLE);
    assert_true(message_decode_table(body, &read));
    assert_true(read.version == 300 && table_record_decode(read.record, &record));
    assert_true(record.marks[0] == 7 && record.marks[2] == 5 && record.marks[TABLE_MARKS - 1] == 0);
    assert_true(view_equal(record.voters, view_of(ids, sizeof(ids))) && view_equal(record.table, VIEW("user ann on")));
    for (size_t size = 0; size < body.size; size++) {
        assert_false(message_decode_table(view_slice(body, 0, size), &read));
    }
    buffer_release(&frames);
    buffer_release(&bytes);
}

static void a_table_that_nobody_could_follow_is_none(void **state) {
    (void)state;
    static const size_t sizes[] = {0, 1, sizeof(ids) - 1};
    struct table_record record = {0};
    for (size_t index = 0; index < sizeof(sizes) / sizeof(sizes[0]); index++) {
        struct buffer bytes = {0};
        encode(&bytes, sizes[index]);
        assert_false(table_record_decode(buffer_view(&bytes), &record));
        buffer_release(&bytes);
    }
}

static void how_far_a_node_is_comes_back(void **state) {
    (void)state;
    struct buffer frames = {0};
    struct table_progress read;
    message_encode_table_progress(&frames, TABLE_USERS, &(struct table_progress){300, 299, true});
    struct view body = body_of(&frames, MESSAGE_TABLE_PROGRESS);
    assert_true(message_decode_table_progress(body, &read));
    assert_true(read.version == 300 && read.whole == 299 && read.is_new);
    for (size_t size = 0; size < body.size; size++) {
        assert_false(message_decode_table_progress(view_slice(body, 0, size), &read));
    }
    buffer_clear(&frames);
    message_encode_table_progress(&frames, TABLE_USERS, &(struct table_progress){300, 301, false});
    assert_false(message_decode_table_progress(body_of(&frames, MESSAGE_TABLE_PROGRESS), &read));
    buffer_release(&frames);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_table_comes_back_with_its_voters),
        cmocka_unit_test(a_table_that_nobody_could_follow_is_none),
        cmocka_unit_test(how_far_a_node_is_comes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
