#include "wire/events/publish_message.h"

#include "wire/events/event_message.h"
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

static void write_position(struct buffer *buffer, const struct feed_position *position) {
    write_bytes(buffer, view_of(position->origin.bytes, sizeof(position->origin.bytes)));
    write_u64(buffer, position->run);
    write_varint(buffer, position->number);
    write_varint(buffer, position->settled);
    write_varint(buffer, position->settled_age_ms);
}

static struct feed_position read_position(struct reader *reader) {
    struct feed_position position = {0};
    read_into(reader, position.origin.bytes, sizeof(position.origin.bytes));
    position.run = read_u64(reader);
    position.number = read_varint(reader);
    position.settled = read_varint(reader);
    position.settled_age_ms = read_varint(reader);
    return position;
}

void message_encode_publication(struct buffer *buffer, enum publish_message_kind kind,
                                const struct message_publication *message) {
    size_t begun = frame_begin(buffer, (uint8_t)kind);
    write_u8(buffer, (uint8_t)message->feed);
    write_u8(buffer, (uint8_t)message->kind);
    write_position(buffer, &message->position);
    write_u8(buffer, message->remote.run != 0 ? 1 : 0);
    if (message->remote.run != 0) {
        write_position(buffer, &message->remote);
    }
    write_varint(buffer, message->age_ms);
    write_u8(buffer, (uint8_t)(message->channels / NOTIFY_KEYSPACE));
    write_sized(buffer, message->contents);
    frame_end(buffer, begun);
}

bool message_decode_publication(struct view body, struct message_publication *ret_message) {
    struct reader reader = reader_of(body);
    const uint8_t feed = read_u8(&reader);
    const uint8_t kind = read_u8(&reader);
    struct message_publication message = {.position = read_position(&reader)};
    const uint8_t has_remote = read_u8(&reader);
    if (has_remote == 1) {
        message.remote = read_position(&reader);
    }
    message.age_ms = read_varint(&reader);
    message.channels = (uint32_t)read_u8(&reader) * NOTIFY_KEYSPACE;
    message.contents = read_sized(&reader);
    if (!reader_finished(&reader) || feed >= FEED_KINDS || kind > PUBLICATION_LOSS || has_remote > 1 ||
        message.channels > NOTIFY_CHANNELS || (feed == FEED_EVENTS && !event_records_are_valid(message.contents))) {
        return false;
    }
    message.feed = (enum feed_kind)feed;
    message.kind = (enum publication_kind)kind;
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

void message_encode_feed_receipt(struct buffer *buffer, const struct message_feed_receipt *message) {
    size_t begun = frame_begin(buffer, MESSAGE_FEED_RECEIPT);
    write_u8(buffer, (uint8_t)message->feed);
    write_u64(buffer, message->run);
    write_varint(buffer, message->number);
    frame_end(buffer, begun);
}

bool message_decode_feed_receipt(struct view body, struct message_feed_receipt *ret_message) {
    struct reader reader = reader_of(body);
    const uint8_t feed = read_u8(&reader);
    const uint64_t run = read_u64(&reader);
    const uint64_t number = read_varint(&reader);
    if (!reader_finished(&reader) || feed >= FEED_KINDS) {
        return false;
    }
    *ret_message = (struct message_feed_receipt){(enum feed_kind)feed, run, number};
    return true;
}
