/* The flags and the messages of keyspace notifications. */
#include "wire/events/event_message.h"

#include "message_body.h"

static void every_set_of_flags_survives_its_text(void **state) {
    char text[NOTIFY_FLAGS_TEXT_BYTES];
    uint32_t parsed;
    (void)state;
    for (uint32_t flags = 0; flags < 2 * NOTIFY_KEY_MISS; flags++) {
        assert_true(notify_flags_parse(notify_flags_format(flags, text), &parsed));
        assert_int_equal(parsed, flags);
    }
    assert_true(notify_flags_parse(VIEW("EKg$lshzxetd"), &parsed));
    assert_true(view_equal(notify_flags_format(parsed, text), VIEW("AKE")));
    assert_false(notify_flags_parse(VIEW("Ka"), &parsed));
    assert_false(notify_flags_parse(VIEW("K\0"), &parsed));
}

/* The numbers of events are part of the protocol. */
static void a_message_has_only_the_selected_events(void **state) {
    const struct key_events events = {3, {KEY_EVENT_NEW, KEY_EVENT_SET, KEY_EVENT_EXPIRE}};
    struct buffer records = {0};
    struct buffer frames = {0};
    struct message_events message;
    (void)state;
    event_records_add(&records, NOTIFY_NEW | NOTIFY_GENERIC, &events, VIEW("k"));
    message_encode_events(&frames, &(struct message_events){SCOPE_CLUSTER, NOTIFY_KEYEVENT, buffer_view(&records)});
    const struct view body = body_of(&frames, MESSAGE_EVENTS);
    assert_true(view_equal(body, VIEW("\x01\x02\x42\x01k\x03\x01k")));
    assert_true(message_decode_events(body, &message));
    assert_int_equal(message.channels, NOTIFY_KEYEVENT);
    assert_true(view_equal(message.records, buffer_view(&records)));
    buffer_release(&records);
    buffer_release(&frames);
}

static void malformed_messages_are_rejected(void **state) {
    struct message_events message;
    (void)state;
    assert_false(message_decode_events(VIEW("\x01"), &message));
    assert_false(message_decode_events(VIEW("\x02\x02"), &message));
    assert_false(message_decode_events(VIEW("\x01\x04"), &message));
    assert_false(message_decode_events(VIEW("\x01\x02\x03\x02k"), &message));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_set_of_flags_survives_its_text),
        cmocka_unit_test(a_message_has_only_the_selected_events),
        cmocka_unit_test(malformed_messages_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
