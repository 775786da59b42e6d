#include "wire/transactions/commit_message.h"

/* ---- steps ---- */

enum { KEEPS_READ_LOCKS = 1 << 0, IS_UNSYNCED = 1 << 1, NAMES_READ_KEYS = 1 << 2, IS_URGENT = 1 << 3 };

void commit_step_write(struct buffer *buffer, const struct commit_step *step) {
    write_u8(buffer, (uint8_t)step->kind);
    attempt_id_write(buffer, step->id);
    write_varint(buffer, step->id.number - step->lowest_open);
    write_u64(buffer, step->latest.value);
    write_u32(buffer, step->patience_ms);
    write_u8(buffer, (step->keeps_read_locks ? KEEPS_READ_LOCKS : 0) | (step->is_unsynced ? IS_UNSYNCED : 0) |
                         (step->names_read_keys ? NAMES_READ_KEYS : 0) | (step->is_urgent ? IS_URGENT : 0));
    write_sized(buffer, step->partitions);
    write_sized(buffer, step->receipts);
    write_bytes(buffer, step->parts);
}

static bool locks_are_valid(struct view locks) {
    struct reader reader = reader_of(locks);
    for (struct commit_lock lock; commit_lock_read(&reader, &lock);) {
        reader_require(&reader, lock.change.size == 0 || commit_change_decode(lock.change).delta.size > 0);
    }
    return reader_finished(&reader);
}

/* Ascending partitions cannot repeat. */
static bool parts_are_valid(const struct commit_step *step) {
    struct reader reader = reader_of(step->parts);
    uint32_t count = 0;
    uint32_t least = 0;
    for (struct commit_part part; commit_part_read(&reader, &part); count++) {
        reader_require(&reader, part.partition.value >= least && locks_are_valid(part.locks));
        least = part.partition.value + 1U;
    }
    return reader_finished(&reader) && (step->kind == STEP_WRITE ? count == 1 : count > 0);
}

bool commit_step_decode(struct view bytes, struct commit_step *ret_step) {
    struct reader reader = reader_of(bytes);
    struct commit_step step = {.kind = (enum commit_step_kind)read_u8(&reader)};
    step.id = attempt_id_read(&reader);
    const uint64_t distance = read_varint(&reader);
    step.lowest_open = step.id.number - distance;
    step.latest.value = read_u64(&reader);
    step.patience_ms = read_u32(&reader);
    const uint8_t flags = read_u8(&reader);
    step.keeps_read_locks = (flags & KEEPS_READ_LOCKS) != 0;
    step.names_read_keys = (flags & NAMES_READ_KEYS) != 0;
    step.is_urgent = (flags & IS_URGENT) != 0;
    step.is_unsynced = (flags & IS_UNSYNCED) != 0;
    step.partitions = read_sized(&reader);
    step.receipts = read_sized(&reader);
    step.parts = read_bytes(&reader, reader_left(&reader));
    *ret_step = step;
    return !reader.failed && step.kind >= STEP_CONFIRM && step.kind <= STEP_ABORT && distance < step.id.number &&
           flags < 2 * IS_URGENT && step.partitions.size > 0 && step.partitions.size % sizeof(uint16_t) == 0 &&
           receipts_are_valid(step.receipts) && parts_are_valid(&step);
}

void commit_part_add(struct buffer *buffer, const struct commit_part *part) {
    write_u16(buffer, part->partition.value);
    write_varint(buffer, part->time.ms);
    write_sized(buffer, part->locks);
}

bool commit_part_read(struct reader *parts, struct commit_part *ret_part) {
    if (reader_left(parts) == 0 || parts->failed) {
        return false;
    }
    ret_part->partition.value = read_u16(parts);
    ret_part->time.ms = read_varint(parts);
    ret_part->locks = read_sized(parts);
    return !parts->failed;
}

void commit_lock_add(struct buffer *buffer, const struct commit_lock *lock) {
    write_varint(buffer, lock->id);
    write_u64(buffer, lock->locked_at.value);
    write_sized(buffer, lock->change);
}

bool commit_lock_read(struct reader *locks, struct commit_lock *ret_lock) {
    if (reader_left(locks) == 0 || locks->failed) {
        return false;
    }
    ret_lock->id = read_varint(locks);
    ret_lock->locked_at.value = read_u64(locks);
    ret_lock->change = read_sized(locks);
    return !locks->failed;
}

void commit_change_write(struct buffer *buffer, const struct commit_change *change) {
    write_varint(buffer, change->last_dot);
    write_u32(buffer, change->arrivals);
    write_bytes(buffer, change->delta);
}

struct commit_change commit_change_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct commit_change change = {.last_dot = read_varint(&reader)};
    change.arrivals = read_u32(&reader);
    change.delta = read_bytes(&reader, reader_left(&reader));
    return reader.failed ? (struct commit_change){0} : change;
}

/* ---- questions ---- */

void leader_question_write(struct buffer *buffer, const struct leader_question *question) {
    write_u8(buffer, (uint8_t)question->kind);
    attempt_id_write(buffer, question->id);
}

bool leader_question_decode(struct view bytes, struct leader_question *ret_question) {
    struct reader reader = reader_of(bytes);
    ret_question->kind = (enum leader_question_kind)read_u8(&reader);
    ret_question->id = attempt_id_read(&reader);
    return reader_finished(&reader) && ret_question->kind >= QUESTION_STATUS &&
           ret_question->kind <= QUESTION_PASS_EXPIRIES;
}

enum commit_status commit_status_of(const struct result *answer) {
    const bool is_valid =
        answer->outcome == OUTCOME_DONE && answer->object.size == 1 && answer->object.data[0] <= STATUS_UNKNOWN;
    return is_valid ? (enum commit_status)answer->object.data[0] : STATUS_UNANSWERED;
}
