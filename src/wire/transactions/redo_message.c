#include "wire/transactions/redo_message.h"

void redo_id_encode(struct buffer *buffer, struct redo_id id) {
    write_u64(buffer, id.run);
    write_u64(buffer, id.number);
}

static struct redo_id read_id(struct reader *reader) {
    struct redo_id id;
    id.run = read_u64(reader);
    id.number = read_u64(reader);
    return id;
}

bool redo_id_decode(struct view bytes, struct redo_id *ret_id) {
    struct reader reader = reader_of(bytes);
    *ret_id = read_id(&reader);
    return reader_finished(&reader);
}

void redo_piece_encode(struct buffer *buffer, const struct redo_piece *piece) {
    const struct redo_header *header = &piece->header;
    const struct redo_condition *condition = &header->condition;
    write_u8(buffer, REDO_FORMAT);
    redo_id_encode(buffer, header->id);
    write_varint(buffer, piece->index);
    write_varint(buffer, header->piece_count);
    write_varint(buffer, header->label);
    write_u64(buffer, header->latest.value);
    write_u8(buffer, header->write_quorum);
    write_u8(buffer, (uint8_t)header->durability);
    write_u8(buffer, condition->dot.n != 0 ? 1 : 0);
    if (condition->dot.n != 0) {
        write_sized(buffer, condition->key);
        write_u64(buffer, condition->dot.actor);
        write_varint(buffer, condition->dot.n);
    }
    write_bytes(buffer, piece->entries);
}

static bool read_condition(struct reader *reader, struct redo_condition *condition) {
    uint8_t has_condition = read_u8(reader);
    if (has_condition != 1) {
        return has_condition == 0;
    }
    condition->key = read_sized(reader);
    condition->dot.actor = read_u64(reader);
    condition->dot.n = read_varint(reader);
    return condition->dot.n != 0 && condition->key.size <= LIMIT_KEY_BYTES;
}

static bool entries_are_valid(struct view entries) {
    struct reader reader = reader_of(entries);
    struct redo_entry entry;
    while (redo_entry_read(&reader, &entry)) {
    }
    return entries.size > 0 && reader_finished(&reader);
}

bool redo_piece_decode(struct view bytes, struct redo_piece *ret_piece) {
    struct reader reader = reader_of(bytes);
    struct redo_piece piece = {0};
    uint8_t format = read_u8(&reader);
    piece.header.id = read_id(&reader);
    uint64_t index = read_varint(&reader);
    uint64_t count = read_varint(&reader);
    piece.header.label = read_varint(&reader);
    piece.header.latest.value = read_u64(&reader);
    piece.header.write_quorum = read_u8(&reader);
    uint8_t durability = read_u8(&reader);
    if (!read_condition(&reader, &piece.header.condition) || reader.failed || format != REDO_FORMAT || index >= count ||
        count > REDO_PIECES_MAX || piece.header.write_quorum == 0 || durability > DURABILITY_NONE) {
        return false;
    }
    piece.index = (uint32_t)index;
    piece.header.piece_count = (uint32_t)count;
    piece.header.durability = (enum durability)durability;
    piece.entries = read_bytes(&reader, reader_left(&reader));
    if (!entries_are_valid(piece.entries)) {
        return false;
    }
    *ret_piece = piece;
    return true;
}

void redo_entry_add(struct buffer *entries, const struct redo_entry *entry) {
    write_sized(entries, entry->key);
    write_u64(entries, entry->locked_at.value);
    write_sized(entries, entry->delta);
}

bool redo_entry_read(struct reader *entries, struct redo_entry *ret_entry) {
    if (reader_left(entries) == 0 || entries->failed) {
        return false;
    }
    ret_entry->key = read_sized(entries);
    ret_entry->locked_at.value = read_u64(entries);
    ret_entry->delta = read_sized(entries);
    entries->failed = entries->failed || ret_entry->key.size > LIMIT_KEY_BYTES || ret_entry->delta.size == 0;
    return !entries->failed;
}

void redo_lock_add(struct buffer *locks, const struct redo_lock *lock) {
    buffer_append(locks, &lock->holder, sizeof(lock->holder));
    write_u64(locks, lock->last_dot.actor);
    write_varint(locks, lock->last_dot.n);
    write_varint(locks, lock->arrivals);
}

struct redo_lock redo_lock_read(struct reader *locks) {
    struct redo_lock lock = {0};
    read_into(locks, lock.holder.bytes, sizeof(lock.holder.bytes));
    lock.last_dot.actor = read_u64(locks);
    lock.last_dot.n = read_varint(locks);
    lock.arrivals = (uint32_t)read_varint(locks);
    return lock;
}
