#include "wire/events/tracking_message.h"

#include "wire/frame.h"

enum { ACCESSES_MARK = 1 }; /* neither a RESP reply nor a script's report begins with it */

void key_access_encode(struct buffer *buffer, const struct key_access *access) {
    write_u8(buffer, access->flags);
    write_u64(buffer, access->version);
    write_varint(buffer, access->last_expiry_ms);
    write_varint(buffer, access->next_expiry_ms);
    write_sized(buffer, access->key);
}

bool key_access_decode(struct reader *reader, struct key_access *ret_access) {
    ret_access->flags = read_u8(reader);
    ret_access->version = read_u64(reader);
    ret_access->last_expiry_ms = read_varint(reader);
    ret_access->next_expiry_ms = read_varint(reader);
    ret_access->key = read_sized(reader);
    return !reader->failed;
}

void key_accesses_prepend(struct buffer *reply, struct view accesses) {
    struct buffer both = {0};
    write_u8(&both, ACCESSES_MARK);
    write_sized(&both, accesses);
    write_bytes(&both, buffer_view(reply));
    buffer_swap(&both, reply);
    buffer_release(&both);
}

bool key_accesses_take(struct view *reply, struct view *ret_accesses) {
    struct reader reader = reader_of(*reply);
    bool is_marked = read_u8(&reader) == ACCESSES_MARK;
    struct view accesses = read_sized(&reader);
    if (!is_marked || reader.failed) {
        return false;
    }
    *ret_accesses = accesses;
    *reply = read_bytes(&reader, reader_left(&reader));
    return true;
}

void tracking_message_write(struct buffer *buffer, const struct message_tracking *message) {
    write_u8(buffer, (uint8_t)message->verb);
    write_u16(buffer, message->from.value);
    write_u16(buffer, message->to.value);
    write_u64(buffer, message->stream);
    write_varint(buffer, message->number);
    write_varint(buffer, message->id);
    write_u64(buffer, message->value);
    write_sized(buffer, message->bytes);
}

static bool is_list_of_keys(struct view bytes) {
    struct reader keys = reader_of(bytes);
    while (!keys.failed && reader_left(&keys) > 0) {
        (void)read_sized(&keys);
    }
    return !keys.failed;
}

bool tracking_message_read(struct reader *reader, struct message_tracking *ret_message) {
    uint8_t verb = read_u8(reader);
    struct message_tracking message = {.verb = (enum tracking_verb)verb};
    message.from.value = read_u16(reader);
    message.to.value = read_u16(reader);
    message.stream = read_u64(reader);
    message.number = read_varint(reader);
    message.id = read_varint(reader);
    message.value = read_u64(reader);
    message.bytes = read_sized(reader);
    *ret_message = message;
    return !reader->failed && verb <= TRACKING_RESET &&
           (verb == TRACKING_DELIVER ? is_list_of_keys(message.bytes) : message.bytes.size <= LIMIT_KEY_BYTES);
}

void message_encode_tracking(struct buffer *buffer, const struct message_tracking *message) {
    size_t begun = frame_begin(buffer, MESSAGE_TRACKING);
    tracking_message_write(buffer, message);
    frame_end(buffer, begun);
}

bool message_decode_tracking(struct view body, struct message_tracking *ret_message) {
    struct reader reader = reader_of(body);
    return tracking_message_read(&reader, ret_message) && reader_finished(&reader);
}
