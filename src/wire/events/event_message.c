#include "wire/events/event_message.h"

#include "base/limits.h"
#include "wire/frame.h"

void event_records_add(struct buffer *records, uint32_t flags, const struct key_events *events, struct view key) {
    for (size_t i = 0; i < events->count; i++) {
        if ((key_event_class(events->events[i]) & flags) != 0) {
            write_u8(records, events->events[i]);
            write_sized(records, key);
        }
    }
}

bool event_records_next(struct reader *records, struct event_record *ret_record) {
    if (reader_left(records) == 0) {
        return false;
    }
    ret_record->event = read_u8(records);
    ret_record->key = read_sized(records);
    return !records->failed;
}

bool event_records_are_valid(struct view records) {
    struct reader reader = reader_of(records);
    struct event_record record;
    while (event_records_next(&reader, &record)) {
        if (record.key.size > LIMIT_KEY_BYTES) {
            return false;
        }
    }
    return reader_finished(&reader);
}

void message_encode_events(struct buffer *buffer, const struct message_events *message) {
    size_t frame = frame_begin(buffer, MESSAGE_EVENTS);
    write_u8(buffer, (uint8_t)message->scope);
    write_u8(buffer, (uint8_t)(message->channels / NOTIFY_KEYSPACE));
    write_bytes(buffer, message->records);
    frame_end(buffer, frame);
}

bool message_decode_events(struct view body, struct message_events *ret_message) {
    struct reader reader = reader_of(body);
    const uint8_t scope = read_u8(&reader);
    const uint32_t channels = (uint32_t)read_u8(&reader) * NOTIFY_KEYSPACE;
    if (reader.failed || scope > SCOPE_CLUSTER || channels > NOTIFY_CHANNELS ||
        !event_records_are_valid(view_from(body, reader.position))) {
        return false;
    }
    *ret_message = (struct message_events){(enum event_scope)scope, channels, view_from(body, reader.position)};
    return true;
}

void message_encode_expiry_progress(struct buffer *buffer, const struct message_expiry_progress *message) {
    size_t frame = frame_begin(buffer, MESSAGE_EXPIRY_PROGRESS);
    write_u16(buffer, message->partition.value);
    write_u64(buffer, message->position);
    frame_end(buffer, frame);
}

bool message_decode_expiry_progress(struct view body, struct message_expiry_progress *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->partition.value = read_u16(&reader);
    ret_message->position = read_u64(&reader);
    return reader_finished(&reader);
}
