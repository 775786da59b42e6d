#include "wire/links/tunnel_message.h"

#include "base/codec.h"

enum { HAS_ID = 1 << 0, HAS_NAME = 1 << 1, HAS_NODE = 1 << 2, HAS_OFFSET = 1 << 3, HAS_BYTES = 1 << 4 };

static const uint8_t fields_of[TUNNEL_VERB_COUNT] = {
    [TUNNEL_OPEN] = HAS_ID | HAS_NAME | HAS_NODE,
    [TUNNEL_INCOMING] = HAS_ID | HAS_NAME | HAS_NODE,
    [TUNNEL_ACCEPT] = HAS_ID,
    [TUNNEL_DATA] = HAS_ID | HAS_OFFSET | HAS_BYTES,
    [TUNNEL_CREDIT] = HAS_ID | HAS_OFFSET,
    [TUNNEL_FINISH] = HAS_ID | HAS_OFFSET,
    [TUNNEL_CLOSE] = HAS_ID,
    [TUNNEL_RESUME] = HAS_NAME,
};

void message_encode_tunnel(struct buffer *buffer, const struct message_tunnel *message) {
    ENSURE(message->verb < TUNNEL_VERB_COUNT);
    ENSURE(message->bytes.size <= TUNNEL_PIECE_BYTES_MAX);
    const uint8_t fields = fields_of[message->verb];
    const size_t frame = frame_begin(buffer, MESSAGE_TUNNEL);
    write_u8(buffer, (uint8_t)message->verb);
    if ((fields & HAS_ID) != 0) {
        write_varint(buffer, message->id);
    }
    if ((fields & HAS_NAME) != 0) {
        write_u64(buffer, message->name.run);
        write_varint(buffer, message->name.number);
    }
    if ((fields & HAS_NODE) != 0) {
        write_bytes(buffer, view_of(message->node.bytes, sizeof(message->node.bytes)));
        write_u16(buffer, message->shard);
        write_u16(buffer, message->shard_count);
        write_u8(buffer, message->is_requested ? 1 : 0);
    }
    if ((fields & HAS_OFFSET) != 0) {
        write_varint(buffer, message->offset);
    }
    if ((fields & HAS_BYTES) != 0) {
        write_bytes(buffer, message->bytes);
    }
    frame_end(buffer, frame);
}

static void read_node(struct reader *reader, struct message_tunnel *message) {
    read_into(reader, message->node.bytes, sizeof(message->node.bytes));
    message->shard = read_u16(reader);
    message->shard_count = read_u16(reader);
    const uint8_t is_requested = read_u8(reader);
    message->is_requested = is_requested == 1;
    reader_require(reader, message->shard < LIMIT_SHARDS && message->shard_count <= LIMIT_SHARDS && is_requested <= 1);
}

bool message_decode_tunnel(struct view body, struct message_tunnel *ret_message) {
    struct reader reader = reader_of(body);
    const uint8_t verb = read_u8(&reader);
    if (verb >= TUNNEL_VERB_COUNT) {
        return false;
    }
    const uint8_t fields = fields_of[verb];
    struct message_tunnel message = {.verb = (enum tunnel_verb)verb};
    if ((fields & HAS_ID) != 0) {
        message.id = read_varint(&reader);
    }
    if ((fields & HAS_NAME) != 0) {
        message.name.run = read_u64(&reader);
        message.name.number = read_varint(&reader);
    }
    if ((fields & HAS_NODE) != 0) {
        read_node(&reader, &message);
    }
    if ((fields & HAS_OFFSET) != 0) {
        message.offset = read_varint(&reader);
    }
    if ((fields & HAS_BYTES) != 0) {
        message.bytes = read_bytes(&reader, reader_left(&reader));
        reader_require(&reader, message.bytes.size > 0 && message.bytes.size <= TUNNEL_PIECE_BYTES_MAX);
    }
    if (!reader_finished(&reader)) {
        return false;
    }
    *ret_message = message;
    return true;
}
