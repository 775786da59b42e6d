#include "tables/streams/records.h"

struct view stream_record_encode(const struct stream_record *record, struct arena *arena) {
    struct buffer bytes = {0};
    write_u8(&bytes, (uint8_t)record->event);
    write_varint(&bytes, record->time_ms);
    attribute_write(&bytes, record->keys);
    attribute_write(&bytes, record->old_image);
    attribute_write(&bytes, record->new_image);
    return arena_adopt(arena, &bytes);
}

struct stream_record stream_record_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct stream_record record;
    record.event = (enum item_event)(read_u8(&reader) % (ITEM_EXPIRED + 1));
    record.time_ms = read_varint(&reader);
    record.keys = attribute_read(&reader);
    record.old_image = attribute_read(&reader);
    record.new_image = attribute_read(&reader);
    return record;
}

void index_change_write(struct buffer *changes, const struct index_change *change) {
    write_u64(changes, change->index_id);
    write_u16(changes, 0); /* unused: the hash in the row decides the bucket */
    write_sized(changes, change->row);
    write_u8(changes, change->removes ? 1 : 0);
}

bool index_change_read(struct reader *changes, struct index_change *ret_change) {
    ret_change->index_id = read_u64(changes);
    (void)read_u16(changes);
    ret_change->row = read_sized(changes);
    ret_change->removes = read_u8(changes) != 0;
    return !changes->failed;
}

struct view outbox_entry_encode(const struct outbox_entry *entry, struct arena *arena) {
    struct buffer bytes = {0};
    write_varint(&bytes, entry->end_offset);
    attribute_write(&bytes, entry->item);
    write_sized(&bytes, entry->changes);
    return arena_adopt(arena, &bytes);
}

struct outbox_entry outbox_entry_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct outbox_entry entry;
    entry.end_offset = read_varint(&reader);
    entry.item = attribute_read(&reader);
    entry.changes = read_sized(&reader);
    return entry;
}
