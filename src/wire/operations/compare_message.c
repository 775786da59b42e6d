#include "wire/operations/compare_message.h"

#include "base/limits.h"

void message_add_compare(struct buffer *buffer, uint64_t batch, const struct compared_key *keys, uint32_t count) {
    write_varint(buffer, batch);
    for (uint32_t i = 0; i < count; i++) {
        write_u8(buffer, keys[i].index);
        write_u16(buffer, keys[i].partition.value);
        write_varint(buffer, keys[i].placement_mark);
        write_u64(buffer, keys[i].digest.low);
        write_u64(buffer, keys[i].digest.high);
        write_sized(buffer, keys[i].key);
    }
}

void message_encode_compare(struct buffer *buffer, uint64_t batch, const struct compared_key *keys, uint32_t count) {
    size_t begun = frame_begin(buffer, MESSAGE_COMPARE);
    message_add_compare(buffer, batch, keys, count);
    frame_end(buffer, begun);
}

void message_encode_compared(struct buffer *buffer, const struct message_compared *message) {
    size_t begun = frame_begin(buffer, MESSAGE_COMPARED);
    write_varint(buffer, message->batch);
    for (uint32_t i = 0; i < message->count; i++) {
        write_u8(buffer, message->verdicts[i].index);
        write_u8(buffer, message->verdicts[i].is_confirmed ? 1 : 0);
    }
    frame_end(buffer, begun);
}

bool message_decode_compare(struct view body, struct message_compare *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->batch = read_varint(&reader);
    ret_message->count = 0;
    do {
        struct compared_key *key = &ret_message->keys[ret_message->count++];
        key->index = read_u8(&reader);
        key->partition.value = read_u16(&reader);
        key->placement_mark = read_varint(&reader);
        key->digest.low = read_u64(&reader);
        key->digest.high = read_u64(&reader);
        key->key = read_sized(&reader);
        if (reader.failed || key->key.size > LIMIT_KEY_BYTES) {
            return false;
        }
    } while (reader_left(&reader) > 0 && ret_message->count < COMPARE_KEYS_MAX);
    return reader_finished(&reader);
}

bool message_decode_compared(struct view body, struct message_compared *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->batch = read_varint(&reader);
    ret_message->count = 0;
    do {
        uint8_t index = read_u8(&reader);
        uint8_t confirmed = read_u8(&reader);
        if (reader.failed || confirmed > 1) {
            return false;
        }
        ret_message->verdicts[ret_message->count++] = (struct compare_verdict){index, confirmed == 1};
    } while (reader_left(&reader) > 0 && ret_message->count < COMPARE_KEYS_MAX);
    return reader_finished(&reader);
}
