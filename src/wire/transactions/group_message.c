#include "wire/transactions/group_message.h"

void held_message_encode(struct buffer *buffer, const struct held_message *message) {
    write_u64(buffer, message->hold);
    write_bytes(buffer, view_of(message->holder.bytes, sizeof(message->holder.bytes)));
    write_u8(buffer, message->holder_shard);
    write_u64(buffer, message->stamp.dot.actor);
    write_varint(buffer, message->stamp.dot.n);
    write_u64(buffer, message->stamp.time.value);
    write_u64(buffer, message->stamp.mark);
    write_sized(buffer, message->object);
}

bool held_message_decode(struct view bytes, struct held_message *ret_message) {
    struct reader reader = reader_of(bytes);
    struct held_message message = {.hold = read_u64(&reader)};
    read_into(&reader, message.holder.bytes, sizeof(message.holder.bytes));
    message.holder_shard = read_u8(&reader);
    message.stamp.dot.actor = read_u64(&reader);
    message.stamp.dot.n = read_varint(&reader);
    message.stamp.time.value = read_u64(&reader);
    message.stamp.mark = read_u64(&reader);
    message.object = read_sized(&reader);
    *ret_message = message;
    return reader_finished(&reader);
}

void settle_add(struct buffer *buffer, const struct settle_part *part) {
    write_u64(buffer, part->hold);
    write_sized(buffer, part->key);
    write_sized(buffer, part->changes);
}

bool settle_read(struct reader *reader, struct settle_part *ret_part) {
    if (reader_left(reader) == 0 || reader->failed) {
        return false;
    }
    ret_part->hold = read_u64(reader);
    ret_part->key = read_sized(reader);
    ret_part->changes = read_sized(reader);
    return !reader->failed;
}

bool settle_lets_go(struct view value) {
    struct reader reader = reader_of(value);
    struct settle_part part = {0};
    while (part.changes.size == 0 && settle_read(&reader, &part)) {
    }
    return part.changes.size == 0;
}
