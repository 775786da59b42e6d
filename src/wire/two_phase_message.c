#include "wire/two_phase_message.h"

void two_phase_message_begin(struct buffer *buffer, const struct two_phase_message *message) {
    write_u8(buffer, (uint8_t)message->step);
    transaction_id_write(buffer, message->transaction);
    write_varint(buffer, message->time.ms);
    write_u64(buffer, message->latest.value);
    write_u32(buffer, message->patience_ms);
    write_u8(buffer, message->keeps_locks ? 1 : 0);
    write_sized(buffer, message->participants);
}

static bool locks_are_valid(struct view locks) {
    struct reader reader = reader_of(locks);
    struct two_phase_lock lock;
    bool are_valid = true;
    while (are_valid && two_phase_lock_read(&reader, &lock)) {
        are_valid = lock.change.size == 0 || two_phase_change_decode(lock.change).delta.size > 0;
    }
    return are_valid && reader_finished(&reader);
}

bool two_phase_message_decode(struct view bytes, struct two_phase_message *ret_message) {
    struct reader reader = reader_of(bytes);
    struct two_phase_message message = {.step = (enum two_phase_step)read_u8(&reader)};
    message.transaction = transaction_id_read(&reader);
    message.time.ms = read_varint(&reader);
    message.latest.value = read_u64(&reader);
    message.patience_ms = read_u32(&reader);
    message.keeps_locks = read_u8(&reader) != 0;
    message.participants = read_sized(&reader);
    message.locks = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || message.step < TWO_PHASE_PREPARE || message.step > TWO_PHASE_END_TERM ||
        message.participants.size % sizeof(uint16_t) != 0 || !locks_are_valid(message.locks)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void two_phase_lock_add(struct buffer *buffer, const struct two_phase_lock *lock) {
    write_varint(buffer, lock->id);
    write_u64(buffer, lock->locked_at.value);
    write_sized(buffer, lock->change);
}

bool two_phase_lock_read(struct reader *locks, struct two_phase_lock *ret_lock) {
    if (reader_left(locks) == 0 || locks->failed) {
        return false;
    }
    ret_lock->id = read_varint(locks);
    ret_lock->locked_at.value = read_u64(locks);
    ret_lock->change = read_sized(locks);
    return !locks->failed;
}

void two_phase_change_begin(struct buffer *buffer, const struct two_phase_change *change) {
    write_varint(buffer, change->last_dot);
    write_u32(buffer, change->arrivals);
}

struct two_phase_change two_phase_change_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct two_phase_change change = {.last_dot = read_varint(&reader)};
    change.arrivals = read_u32(&reader);
    change.delta = read_bytes(&reader, reader_left(&reader));
    return reader.failed ? (struct two_phase_change){0} : change;
}
