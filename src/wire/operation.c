#include "wire/operation.h"

#include "base/hash.h"

enum {
    HAS_VALUE = 1 << 0,
    HAS_CONTEXT = 1 << 1,
    HAS_TARGET = 1 << 2,
    HAS_EXPIRY = 1 << 3,
    HAS_OFFSET = 1 << 4,
    HAS_ADDEND = 1 << 5,
    HAS_ALL_REGIONS = 1 << 6,
    HAS_EVENT = 1 << 7,
};

/* In the byte of a result's outcome. */
enum { HAS_ABSENCE = 1 << 4, HAS_REASON = 1 << 5, HAS_WRITTEN = 1 << 6, HAS_REGIONS = 1 << 7 };
/* In the byte of an operation's kind. */
enum { HAS_CLIENT = 1 << 7 };

static const uint32_t known_flags =
    OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_RETURN_OLD |
    OPERATION_KEEP_EXPIRY | OPERATION_SPLICE | OPERATION_ADD | OPERATION_EXPIRY_NONE | OPERATION_EXPIRY_SOME |
    OPERATION_EXPIRY_LATER | OPERATION_EXPIRY_EARLIER | OPERATION_EDIT | OPERATION_GIVES_WAY | OPERATION_ON_TYPE |
    OPERATION_WAITS | OPERATION_SCRIPT | OPERATION_HOLD | OPERATION_ON_KEYS | OPERATION_WHOLE | OPERATION_AT_FIRST |
    OPERATION_ON_CLOCK | OPERATION_SETS_FLOOR | OPERATION_FOR_MOVE | OPERATION_MAY_FALL_BACK | OPERATION_OF_NODES |
    OPERATION_DELEGATED | OPERATION_IN_STEPS | OPERATION_BY_RECIPE | OPERATION_CONVERTS;

void operation_encode(struct buffer *buffer, const struct operation *operation) {
    uint8_t has =
        (uint8_t)((operation->value.size > 0 ? HAS_VALUE : 0) | (operation->context.size > 0 ? HAS_CONTEXT : 0) |
                  (operation_has_target(operation) ? HAS_TARGET : 0) | (operation->expires_at_ms > 0 ? HAS_EXPIRY : 0) |
                  (operation->offset > 0 ? HAS_OFFSET : 0) | (operation->addend != 0 ? HAS_ADDEND : 0) |
                  (operation->awaits_all_regions ? HAS_ALL_REGIONS : 0) |
                  (operation->event != KEY_EVENT_NONE ? HAS_EVENT : 0));
    write_u8(buffer, (uint8_t)((uint8_t)operation->kind | (operation->client != 0 ? HAS_CLIENT : 0)));
    if (operation->client != 0) {
        write_varint(buffer, operation->client);
    }
    write_u8(buffer, has);
    write_u8(buffer, operation->read_quorum);
    write_u8(buffer, operation->write_quorum);
    write_u8(buffer, operation->primary_read_quorum);
    write_u8(buffer, operation->primary_write_quorum);
    write_varint(buffer, operation->flags);
    write_varint(buffer, operation->deadline_ms);
    write_varint(buffer, operation->stamp_ms);
    write_sized(buffer, operation->key);
    if ((has & HAS_VALUE) != 0) {
        write_sized(buffer, operation->value);
    }
    if ((has & HAS_CONTEXT) != 0) {
        write_sized(buffer, operation->context);
    }
    if ((has & HAS_TARGET) != 0) {
        write_bytes(buffer, view_of(operation->target.bytes, sizeof(operation->target.bytes)));
    }
    if ((has & HAS_EXPIRY) != 0) {
        write_varint(buffer, operation->expires_at_ms);
    }
    if ((has & HAS_OFFSET) != 0) {
        write_u32(buffer, operation->offset);
    }
    if ((has & HAS_ADDEND) != 0) {
        write_u64(buffer, (uint64_t)operation->addend);
    }
    if ((has & HAS_EVENT) != 0) {
        write_u8(buffer, operation->event);
    }
}

bool operation_decode(struct reader *reader, struct operation *ret_operation) {
    struct operation operation = {0};
    uint8_t kind = read_u8(reader);
    operation.client = (kind & HAS_CLIENT) != 0 ? read_varint(reader) : 0;
    kind = operation.client != 0 ? (uint8_t)(kind - HAS_CLIENT) : kind;
    uint8_t has = read_u8(reader);
    operation.read_quorum = read_u8(reader);
    operation.write_quorum = read_u8(reader);
    operation.primary_read_quorum = read_u8(reader);
    operation.primary_write_quorum = read_u8(reader);
    uint64_t flags = read_varint(reader);
    uint64_t deadline_ms = read_varint(reader);
    uint64_t stamp_ms = read_varint(reader);
    operation.key = read_sized(reader);
    if ((has & HAS_VALUE) != 0) {
        operation.value = read_sized(reader);
    }
    if ((has & HAS_CONTEXT) != 0) {
        operation.context = read_sized(reader);
    }
    if ((has & HAS_TARGET) != 0) {
        read_into(reader, operation.target.bytes, sizeof(operation.target.bytes));
    }
    if ((has & HAS_EXPIRY) != 0) {
        operation.expires_at_ms = read_varint(reader);
    }
    if ((has & HAS_OFFSET) != 0) {
        operation.offset = read_u32(reader);
    }
    if ((has & HAS_ADDEND) != 0) {
        operation.addend = (int64_t)read_u64(reader);
    }
    if ((has & HAS_EVENT) != 0) {
        operation.event = read_u8(reader);
    }
    if (reader->failed || kind < OPERATION_READ || kind > OPERATION_WAIT ||
        ((has & HAS_EVENT) != 0 && operation.event == KEY_EVENT_NONE) || (flags & ~(uint64_t)known_flags) != 0 ||
        deadline_ms > UINT32_MAX || stamp_ms > UINT32_MAX) {
        return false;
    }
    operation.kind = (enum operation_kind)kind;
    operation.flags = (uint32_t)flags;
    operation.awaits_all_regions = (has & HAS_ALL_REGIONS) != 0;
    operation.deadline_ms = (uint32_t)deadline_ms;
    operation.stamp_ms = (uint32_t)stamp_ms;
    *ret_operation = operation;
    return true;
}

uint64_t sole_holder_bit(struct node_id node) {
    return UINT64_C(1) << hash64(view_of(node.bytes, sizeof(node.bytes)), 0) % 64;
}

void result_encode(struct buffer *buffer, const struct result *result) {
    const bool has_regions = result->regions != 0 || !key_filter_is_empty(result->no_ops) || result->sole_holders != 0;
    write_u8(buffer,
             (uint8_t)((uint8_t)result->outcome | (has_regions ? HAS_REGIONS : 0) |
                       (result->has_written ? HAS_WRITTEN : 0) | (result->reason != REASON_NONE ? HAS_REASON : 0) |
                       (result->absent_since != 0 ? HAS_ABSENCE : 0)));
    if (has_regions) {
        write_u8(buffer, result->regions);
        key_filter_write(buffer, result->no_ops);
        write_varint(buffer, result->sole_holders);
    }
    if (result->reason != REASON_NONE) {
        write_u8(buffer, (uint8_t)result->reason);
    }
    if (result->absent_since != 0) {
        write_u64(buffer, result->absent_since);
    }
    write_sized(buffer, result->object);
    write_sized(buffer, result->context);
    write_sized(buffer, result->detail);
}

bool result_decode(struct reader *reader, struct result *ret_result) {
    uint8_t outcome = read_u8(reader);
    struct result result = {0};
    if ((outcome & HAS_REGIONS) != 0) {
        outcome -= HAS_REGIONS;
        result.regions = read_u8(reader);
        result.no_ops = key_filter_read(reader);
        result.sole_holders = read_varint(reader);
    }
    if ((outcome & HAS_REASON) != 0) {
        outcome -= HAS_REASON;
        const uint8_t reason = read_u8(reader);
        if (reason == REASON_NONE || reason >= REASON_COUNT) {
            return false;
        }
        result.reason = (enum reason)reason;
    }
    if ((outcome & HAS_ABSENCE) != 0) {
        outcome -= HAS_ABSENCE;
        result.absent_since = read_u64(reader);
    }
    result.has_written = (outcome & HAS_WRITTEN) != 0;
    outcome &= (uint8_t)~HAS_WRITTEN;
    result.outcome = (enum outcome)outcome;
    result.object = read_sized(reader);
    result.context = read_sized(reader);
    result.detail = read_sized(reader);
    if (reader->failed || outcome > OUTCOME_REFUSED) {
        return false;
    }
    *ret_result = result;
    return true;
}
