#include "wire/publish_message.h"

#include "wire/frame.h"

void published_add(struct buffer *series, const struct message_publish *message) {
    write_u8(series, message->is_sharded ? 1 : 0);
    write_sized(series, message->channel);
    write_sized(series, message->payload);
}

bool published_read(struct reader *series, struct message_publish *ret_message) {
    if (reader_left(series) == 0) {
        return false;
    }
    const uint8_t is_sharded = read_u8(series);
    ret_message->is_sharded = is_sharded == 1;
    ret_message->channel = read_sized(series);
    ret_message->payload = read_sized(series);
    return !series->failed && is_sharded <= 1;
}

void message_encode_publish(struct buffer *buffer, enum publish_message_kind kind,
                            const struct message_publish *message) {
    size_t begun = frame_begin(buffer, (uint8_t)kind);
    published_add(buffer, message);
    frame_end(buffer, begun);
}

bool message_decode_publish(struct view body, struct message_publish *ret_message) {
    struct reader reader = reader_of(body);
    struct message_publish message;
    if (!published_read(&reader, &message) || !reader_finished(&reader)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_publication(struct buffer *buffer, enum publish_message_kind kind,
                                const struct message_publication *message) {
    size_t begun = frame_begin(buffer, (uint8_t)kind);
    write_bytes(buffer, view_of(message->origin.bytes, sizeof(message->origin.bytes)));
    write_u64(buffer, message->run);
    write_varint(buffer, message->number);
    write_u8(buffer, message->only_counts ? 1 : 0);
    write_sized(buffer, message->series);
    frame_end(buffer, begun);
}

bool message_decode_publication(struct view body, struct message_publication *ret_message) {
    struct reader reader = reader_of(body);
    struct message_publication message;
    read_into(&reader, message.origin.bytes, sizeof(message.origin.bytes));
    message.run = read_u64(&reader);
    message.number = read_varint(&reader);
    const uint8_t only_counts = read_u8(&reader);
    message.only_counts = only_counts == 1;
    message.series = read_sized(&reader);
    if (!reader_finished(&reader) || only_counts > 1) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_subscribers(struct buffer *buffer, const struct message_subscribers *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SUBSCRIBERS);
    write_u64(buffer, message->run);
    write_varint(buffer, message->number);
    write_u32(buffer, message->count);
    frame_end(buffer, begun);
}

bool message_decode_subscribers(struct view body, struct message_subscribers *ret_message) {
    struct reader reader = reader_of(body);
    struct message_subscribers message;
    message.run = read_u64(&reader);
    message.number = read_varint(&reader);
    message.count = read_u32(&reader);
    if (!reader_finished(&reader)) {
        return false;
    }
    *ret_message = message;
    return true;
}
