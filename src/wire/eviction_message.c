#include "wire/eviction_message.h"

#include "base/limits.h"
#include "wire/frame.h"

void message_encode_evicted(struct buffer *buffer, const struct message_evicted *message) {
    size_t frame = frame_begin(buffer, MESSAGE_EVICTED);
    write_u64(buffer, message->horizon.value);
    write_bytes(buffer, message->key);
    frame_end(buffer, frame);
}

bool message_decode_evicted(struct view body, struct message_evicted *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->horizon.value = read_u64(&reader);
    ret_message->key = read_bytes(&reader, reader_left(&reader));
    return !reader.failed && ret_message->key.size <= LIMIT_KEY_BYTES;
}

void message_encode_used(struct buffer *buffer, const struct message_used *message) {
    size_t frame = frame_begin(buffer, MESSAGE_USED);
    write_u64(buffer, message->key_hash);
    write_u8(buffer, message->frequency);
    frame_end(buffer, frame);
}

bool message_decode_used(struct view body, struct message_used *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->key_hash = read_u64(&reader);
    ret_message->frequency = read_u8(&reader);
    return reader_finished(&reader);
}
