#include "wire/claim_message.h"

void message_encode_claim(struct buffer *buffer, const struct claim_report *report) {
    const size_t frame = frame_begin(buffer, MESSAGE_CLAIM);
    write_u16(buffer, report->partition.value);
    write_u8(buffer, (uint8_t)report->state);
    write_u8(buffer, report->wants_answer ? 1 : 0);
    write_varint(buffer, report->ticket);
    write_varint(buffer, report->number);
    write_varint(buffer, report->seen);
    write_sized(buffer, report->busy_keys);
    frame_end(buffer, frame);
}

bool message_decode_claim(struct view body, struct claim_report *ret_report) {
    struct reader reader = reader_of(body);
    ret_report->partition.value = read_u16(&reader);
    const uint8_t state = read_u8(&reader);
    ret_report->state = (enum claim_state)state;
    ret_report->wants_answer = read_u8(&reader) != 0;
    ret_report->ticket = read_varint(&reader);
    ret_report->number = read_varint(&reader);
    ret_report->seen = read_varint(&reader);
    ret_report->busy_keys = read_sized(&reader);
    return reader_finished(&reader) && state <= CLAIM_SERVING &&
           (ret_report->busy_keys.size == 0 || ret_report->busy_keys.size == BUSY_KEYS_BYTES);
}

void message_encode_revoke(struct buffer *buffer, const struct message_revoke *revoke) {
    const size_t frame = frame_begin(buffer, MESSAGE_REVOKE);
    write_u16(buffer, revoke->partition.value);
    write_bytes(buffer, view_of(revoke->holder.bytes, sizeof(revoke->holder.bytes)));
    write_u64(buffer, revoke->age);
    frame_end(buffer, frame);
}

bool message_decode_revoke(struct view body, struct message_revoke *ret_revoke) {
    struct reader reader = reader_of(body);
    ret_revoke->partition.value = read_u16(&reader);
    read_into(&reader, ret_revoke->holder.bytes, sizeof(ret_revoke->holder.bytes));
    ret_revoke->age = read_u64(&reader);
    return reader_finished(&reader);
}

void message_encode_item_lease(struct buffer *buffer, const struct message_item_lease *lease) {
    const size_t frame = frame_begin(buffer, MESSAGE_ITEM_LEASE);
    write_sized(buffer, lease->key);
    write_sized(buffer, lease->item);
    write_u32(buffer, lease->left_ms);
    frame_end(buffer, frame);
}

bool message_decode_item_lease(struct view body, struct message_item_lease *ret_lease) {
    struct reader reader = reader_of(body);
    ret_lease->key = read_sized(&reader);
    ret_lease->item = read_sized(&reader);
    ret_lease->left_ms = read_u32(&reader);
    return reader_finished(&reader);
}

static uint32_t bit_of(struct view key) {
    return (uint32_t)hash64(key, 0) % (8 * BUSY_KEYS_BYTES);
}

void busy_keys_add(uint8_t bitmap[static BUSY_KEYS_BYTES], struct view key) {
    const uint32_t bit = bit_of(key);
    bitmap[bit / 8] |= (uint8_t)(1U << bit % 8);
}

bool busy_keys_have(struct view bitmap, struct view key) {
    if (bitmap.size == 0) {
        return false;
    }
    const uint32_t bit = bit_of(key);
    return (bitmap.data[bit / 8] >> bit % 8 & 1) != 0;
}
