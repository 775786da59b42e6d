#include "wire/repair/eviction_message.h"

#include "base/limits.h"
#include "ring/keyspace.h"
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

void horizon_list_add(struct buffer *list, struct view prefix, struct hybrid_time horizon) {
    write_sized(list, prefix);
    write_u64(list, horizon.value);
}

/* A keyspace shares keys with the longest listed prefix of its own prefix, and with those that fall under it. */
void horizon_report_apply(struct horizon_report report, const struct keyspace_table *table, struct hybrid_time *times) {
    struct {
        size_t prefix_bytes;
        struct hybrid_time horizon;
    } enclosing[LIMIT_KEYSPACES] = {{0}};
    struct reader reader = reader_of(report.list);
    for (size_t count = 0; count < LIMIT_KEYSPACES && reader_left(&reader) > 0 && !reader.failed; count++) {
        const struct view prefix = read_sized(&reader);
        const struct hybrid_time horizon = {read_u64(&reader)};
        struct hybrid_time *time = &times[keyspace_of_name(table, prefix) - table->keyspaces];
        *time = hybrid_time_max(*time, horizon);
        for (size_t i = 0; i < table->count; i++) {
            if (prefix.size >= enclosing[i].prefix_bytes &&
                view_starts_with(keyspace_prefix(&table->keyspaces[i]), prefix)) {
                enclosing[i].prefix_bytes = prefix.size;
                enclosing[i].horizon = horizon;
            }
        }
    }
    const bool has_list = report.list.size > 0 && reader_finished(&reader);
    for (size_t i = 0; i < table->count; i++) {
        times[i] = hybrid_time_max(times[i], has_list ? enclosing[i].horizon : report.greatest);
    }
}
