#include "wire/tagged.h"

#include "message_body.h"
#include "wire/members/member_record.h"
#include "wire/message.h"

static void fields_are_found_among_unknown_ones(void **state) {
    (void)state;
    struct buffer fields = {0};
    tagged_write(&fields, 300, VIEW("ab"));
    tagged_write_number(&fields, 1, 5);
    assert_true(view_equal(buffer_view(&fields), VIEW("\254\2\2ab\1\1\5")));
    tagged_write_number(&fields, 1, 6);
    tagged_write_number(&fields, 2, UINT64_MAX);
    assert_true(view_equal(tagged_value(buffer_view(&fields), 300), VIEW("ab")));
    assert_int_equal(tagged_number(buffer_view(&fields), 1), 5);
    assert_int_equal(tagged_number(buffer_view(&fields), 2), UINT64_MAX);
    assert_int_equal(tagged_number(buffer_view(&fields), 3), 0);
    assert_int_equal(tagged_number(buffer_view(&fields), 300), 0);
    for (size_t size = 0; size < buffer_size(&fields); size++) {
        assert_int_equal(tagged_value(view_slice(buffer_view(&fields), 0, size), 2).size, 0);
    }
    buffer_release(&fields);
}

static enum frame_status read_first(struct frame_reader *reader, const struct buffer *frames, struct frame *ret_frame) {
    struct view input = buffer_view(frames);
    return frame_reader_next(reader, &input, ret_frame);
}

static void fields_can_cross_the_end_of_a_frame(void **state) {
    (void)state;
    struct frame_reader reader = {0};
    struct buffer frames = {0};
    for (size_t size = FRAME_BODY_BYTES_MOST - 8; size <= FRAME_BODY_BYTES_MOST + 1; size++) {
        struct frame frame;
        buffer_clear(&frames);
        const size_t begun = frame_begin(&frames, MESSAGE_PUT);
        memset(buffer_reserve(&frames, size), 'x', size);
        buffer_commit(&frames, size);
        const size_t fields = buffer_size(&frames);
        tagged_write_number(&frames, 1, 5);
        assert_true(frame_end_tagged(&frames, begun, fields));
        assert_int_equal(read_first(&reader, &frames, &frame), FRAME_READY);
        assert_int_equal(frame.body.size, size);
        assert_true(view_equal(frame.tagged, VIEW("\1\1\5")));
    }
    buffer_release(&frames);
    frame_reader_release(&reader);
}

static void fields_that_are_longer_than_their_message_are_corrupt(void **state) {
    (void)state;
    struct frame_reader reader = {0};
    struct buffer frames = {0};
    assert_true(frame_end_tagged(&frames, frame_begin(&frames, MESSAGE_PUT), FRAME_HEADER_BYTES - 1));
    assert_int_equal(read_first(&reader, &frames, &(struct frame){0}), FRAME_CORRUPT);
    buffer_release(&frames);
    frame_reader_release(&reader);
}

static void a_ping_has_its_fields_in_every_version(void **state) {
    (void)state;
    const struct message_ping sent = {
        .wall = {1000}, .now = {2}, .echo = {3}, .knows_median = true, .correction_ms = -4};
    for (int version = PROTOCOL_VERSION_LEAST; version <= PROTOCOL_VERSION_NEXT; version++) {
        struct frame_reader reader = {0};
        struct buffer frames = {0};
        struct frame frame;
        struct message_ping ping;
        message_encode_ping(&frames, MESSAGE_PONG, &sent, (uint16_t)version);
        assert_int_equal(read_first(&reader, &frames, &frame), FRAME_READY);
        assert_true(message_decode_ping(&frame, &ping));
        assert_int_equal(ping.now.ns, 2);
        assert_int_equal(ping.echo.ns, 3);
        assert_true(ping.knows_median && ping.correction_ms == -4);
        buffer_release(&frames);
        frame_reader_release(&reader);
    }
}

static void flush_timestamps_leave_the_body_of_a_result_unchanged(void **state) {
    (void)state;
    struct floors sent = floors_at(DATABASES_ALL, (struct hybrid_time){5});
    sent.of[DATABASE_COUNT - 1].value = 9;
    for (int has_field = 0; has_field <= 1; has_field++) {
        const struct message_result message = {
            .request = 7,
            .result = {.outcome = OUTCOME_DONE, .carries_floors = true, .detail = VIEW("t")},
            .flushed = has_field ? &sent : NULL};
        const uint8_t body[] = {7, OUTCOME_DONE, 0, 0, 1, 't'};
        struct frame_reader reader = {0};
        struct buffer frames = {0};
        struct frame frame;
        struct floors floors;
        message_encode_result(&frames, &message);
        assert_int_equal(read_first(&reader, &frames, &frame), FRAME_READY);
        assert_true(view_equal(frame.body, view_of(body, sizeof(body))));
        assert_int_equal(message_decode_result_floors(frame.tagged, &floors), has_field);
        if (has_field) {
            assert_memory_equal(&floors, &sent, sizeof(sent));
        } else {
            assert_int_equal(buffer_size(&frames), FRAME_HEADER_BYTES + sizeof(body));
        }
        buffer_release(&frames);
        frame_reader_release(&reader);
    }
}

static void a_member_record_skips_unknown_fields(void **state) {
    (void)state;
    const struct member_record sent = {
        .addresses = {"a:1", "a:2"}, .condition = {.majority_loss = {9, 8}, .is_catching_up = true, .is_behind = true}};
    struct member_record record;
    struct buffer bytes = {0};
    member_record_encode(&bytes, &sent);
    tagged_write(&bytes, 1000, VIEW("from a later release"));
    assert_true(member_record_decode(buffer_view(&bytes), &record));
    assert_memory_equal(&record.condition.majority_loss, &sent.condition.majority_loss, sizeof(struct loss_report));
    assert_true(record.condition.is_catching_up && record.condition.is_behind);
    buffer_release(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_are_found_among_unknown_ones),
        cmocka_unit_test(fields_can_cross_the_end_of_a_frame),
        cmocka_unit_test(fields_that_are_longer_than_their_message_are_corrupt),
        cmocka_unit_test(a_ping_has_its_fields_in_every_version),
        cmocka_unit_test(flush_timestamps_leave_the_body_of_a_result_unchanged),
        cmocka_unit_test(a_member_record_skips_unknown_fields),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
