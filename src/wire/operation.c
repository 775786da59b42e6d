/* An operation is sent as one of 15 kinds, 31 flags and three numbers whose meaning depends on both. Only
 * this file knows that form. */
#include "wire/operation.h"

#include "base/hashing/hash.h"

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
enum { HAS_AGE = 1 << 3, HAS_ABSENCE = 1 << 4, HAS_REASON = 1 << 5, HAS_WRITTEN = 1 << 6, HAS_REGIONS = 1 << 7 };
/* In the byte of a result's reason. */
enum { HAS_LOG_FIELDS = 1 << 6, HAS_JUDGED_AT = 1 << 7 };
/* In the byte of an operation's kind. */
enum { HAS_FOOTPRINT = 1 << 6, HAS_CLIENT = 1 << 7 };

enum wire_kind {
    WIRE_READ = 1,
    WIRE_PUT = 2,
    WIRE_EXPIRE = 3,
    WIRE_INSPECT = 4,
    WIRE_FLUSH = 5,
    WIRE_KEYSPACES = 6,
    WIRE_MEMBERS = 7,
    WIRE_RESTORE = 8,
    WIRE_LIST = 9,
    WIRE_THREAD = 10,
    WIRE_SETTLE = 11,
    WIRE_TABLE = 12,
    WIRE_REDO = 13,
    WIRE_MERGE = 14,
    WIRE_WAIT = 15,
    WIRE_PUBLISH = 16, /* only between shards */
    WIRE_COMMIT_STEP = 17,
    WIRE_ASK_LEADER = 18,
    WIRE_CALL = 24,
};

/* The first six bits are those of `enum operation_flag`. */
enum wire_flag {
    WIRE_SAME_FLAGS = 0x3f,
    WIRE_CHECKED = OPERATION_IF_PRESENT,    /* of a RESTORE */
    WIRE_BACKDATED = OPERATION_KEEP_EXPIRY, /* of an UPDATE or an INSTALL */
    WIRE_SPLICE = 1 << 6,
    WIRE_TTL_SHIFT = 7,
    WIRE_TTL_CONDITIONS = 0xf << WIRE_TTL_SHIFT,
    WIRE_ADD = 1 << 11,
    WIRE_EDIT = 1 << 12,
    WIRE_GIVES_WAY = 1 << 13,
    WIRE_ON_TYPE = 1 << 14,
    WIRE_WAITS = 1 << 15,
    WIRE_SCRIPT = 1 << 16,
    WIRE_HOLD = 1 << 17,
    WIRE_ON_KEYS = 1 << 18,
    WIRE_WHOLE = 1 << 19,
    WIRE_AT_FIRST = 1 << 20,
    WIRE_MAY_SKIP_READ = 1 << 21,
    WIRE_MAY_POSTPONE = 1 << 22,
    WIRE_FOR_MOVE = 1 << 23,
    WIRE_MAY_FALL_BACK = 1 << 24,
    WIRE_ALLOWS_OOM = 1 << 25,
    WIRE_OF_NODES = WIRE_ALLOWS_OOM, /* of a WIRE_INSPECT */
    WIRE_WITHOUT_MAJORITY = 1 << 26,
    WIRE_UPKEEP = 1 << 27,
    WIRE_IN_STEPS = 1 << 29,
    WIRE_BY_RECIPE = 1 << 30,
};

enum {
    READS = TRAIT_READS_KEY,
    WRITES = TRAIT_WRITES_KEY | TRAIT_HAS_EFFECT,
    PUTS = WRITES | TRAIT_WRITES_VALUE,
    CHANGES = PUTS | TRAIT_READS_FIRST,
};

const struct operation_kind_row operation_kinds[OPERATION_KIND_COUNT] = {
    [OPERATION_READ] = {READS, PLACE_COORDINATOR, WIRE_READ, 0},
    [OPERATION_READ_WHOLE] = {READS, PLACE_COORDINATOR, WIRE_READ, WIRE_WHOLE},
    [OPERATION_QUERY] = {READS | TRAIT_COMMAND, PLACE_COORDINATOR, WIRE_READ, WIRE_ON_TYPE},
    [OPERATION_WAIT_FOR_ITEM] = {READS | TRAIT_COMMAND | TRAIT_SLEEPS, PLACE_COORDINATOR, WIRE_READ,
                                 WIRE_ON_TYPE | WIRE_WAITS},
    [OPERATION_COMBINE] = {READS | TRAIT_RECIPE, PLACE_COORDINATOR, WIRE_READ, WIRE_BY_RECIPE},
    [OPERATION_PUT] = {PUTS, PLACE_COORDINATOR, WIRE_PUT, 0},
    [OPERATION_SPLICE] = {CHANGES, PLACE_COORDINATOR, WIRE_PUT, WIRE_SPLICE},
    [OPERATION_INCREMENT] = {CHANGES, PLACE_COORDINATOR, WIRE_PUT, WIRE_ADD},
    [OPERATION_EDIT] = {CHANGES, PLACE_COORDINATOR, WIRE_PUT, WIRE_EDIT},
    [OPERATION_UPDATE] = {CHANGES | TRAIT_COMMAND, PLACE_COORDINATOR, WIRE_PUT, WIRE_ON_TYPE},
    [OPERATION_STORE] = {PUTS | TRAIT_RECIPE | TRAIT_TRANSACTION, PLACE_COORDINATOR, WIRE_PUT, WIRE_BY_RECIPE},
    [OPERATION_PROGRAM] = {CHANGES | TRAIT_TRANSACTION, PLACE_COORDINATOR, WIRE_PUT, WIRE_SCRIPT},
    [OPERATION_LOCK] = {CHANGES, PLACE_COORDINATOR, WIRE_PUT, WIRE_HOLD},
    [OPERATION_UPKEEP] = {CHANGES, PLACE_COORDINATOR, WIRE_PUT, WIRE_UPKEEP},
    [OPERATION_INSTALL] = {PUTS, PLACE_COORDINATOR, WIRE_PUT, WIRE_IN_STEPS},
    [OPERATION_EXPIRE] = {WRITES | TRAIT_READS_FIRST, PLACE_COORDINATOR, WIRE_EXPIRE, 0},
    [OPERATION_RESTORE] = {WRITES, PLACE_COORDINATOR, WIRE_RESTORE, 0},
    [OPERATION_MERGE] = {TRAIT_HAS_EFFECT, PLACE_COORDINATOR, WIRE_MERGE, 0},
    [OPERATION_CALL] = {0, PLACE_COORDINATOR, WIRE_CALL, 0},
    [OPERATION_INSPECT] = {TRAIT_INSPECTS, PLACE_TARGET, WIRE_INSPECT, 0},
    [OPERATION_READ_NODES] = {TRAIT_INSPECTS, PLACE_TARGET, WIRE_INSPECT, WIRE_OF_NODES},
    [OPERATION_TRANSFER_STEP] = {TRAIT_INSPECTS, PLACE_TARGET, WIRE_INSPECT, WIRE_IN_STEPS},
    [OPERATION_SETTLE] = {TRAIT_HAS_EFFECT, PLACE_TARGET, WIRE_SETTLE, 0},
    [OPERATION_REDO] = {0, PLACE_TARGET, WIRE_REDO, 0},
    [OPERATION_COMMIT_STEP] = {TRAIT_HAS_EFFECT, PLACE_TARGET, WIRE_COMMIT_STEP, 0},
    [OPERATION_ASK_LEADER] = {0, PLACE_COORDINATOR, WIRE_ASK_LEADER, 0},
    [OPERATION_FLUSH] = {TRAIT_HAS_EFFECT, PLACE_FIRST_SHARD, WIRE_FLUSH, 0},
    [OPERATION_KEYSPACES] = {TRAIT_HAS_EFFECT, PLACE_FIRST_SHARD, WIRE_KEYSPACES, 0},
    [OPERATION_MEMBERS] = {TRAIT_HAS_EFFECT, PLACE_FIRST_SHARD, WIRE_MEMBERS, 0},
    [OPERATION_TABLE] = {TRAIT_HAS_EFFECT, PLACE_FIRST_SHARD, WIRE_TABLE, 0},
    [OPERATION_WAIT] = {TRAIT_SLEEPS, PLACE_FIRST_SHARD, WIRE_WAIT, WIRE_WAITS},
    [OPERATION_LIST] = {0, PLACE_HERE, WIRE_LIST, 0},
    [OPERATION_THREAD] = {0, PLACE_THREAD, WIRE_THREAD, 0},
    [OPERATION_PUBLISH] = {0, PLACE_FIRST_SHARD, WIRE_PUBLISH, 0},
};

/* The flags that have another bit in a message. */
static const struct {
    uint32_t flag, wire_flag;
} moved_flags[] = {
    {OPERATION_GIVES_WAY, WIRE_GIVES_WAY},   {OPERATION_AT_FIRST, WIRE_AT_FIRST},
    {OPERATION_FOR_MOVE, WIRE_FOR_MOVE},     {OPERATION_MAY_SKIP_READ, WIRE_MAY_SKIP_READ},
    {OPERATION_ALLOWS_OOM, WIRE_ALLOWS_OOM}, {OPERATION_WITHOUT_MAJORITY, WIRE_WITHOUT_MAJORITY},
};

enum { MOVED_FLAG_COUNT = sizeof(moved_flags) / sizeof(moved_flags[0]) };

struct wire_fields {
    uint32_t flags;
    uint32_t offset;
    uint64_t addend;
    uint64_t expires_at_ms;
};

/* ---- encoding ---- */

static uint32_t wire_flags_of(const struct operation *operation) {
    const struct transaction_options transaction = operation_transaction(operation);
    uint32_t flags = operation_kinds[operation->kind].wire_flags | (operation->flags & WIRE_SAME_FLAGS) |
                     (uint32_t)operation->ttl_conditions << WIRE_TTL_SHIFT |
                     (operation->may_postpone ? WIRE_MAY_POSTPONE : 0U) | (transaction.on_keys ? WIRE_ON_KEYS : 0U) |
                     (transaction.in_steps ? WIRE_IN_STEPS : 0U) |
                     (transaction.may_fall_back ? WIRE_MAY_FALL_BACK : 0U);
    for (size_t i = 0; operation->flags > WIRE_SAME_FLAGS && i < MOVED_FLAG_COUNT; i++) {
        flags |= (operation->flags & moved_flags[i].flag) != 0 ? moved_flags[i].wire_flag : 0;
    }
    return flags;
}

enum { READ_OMITS_STRING = 2 };

static struct wire_fields wire_fields_of(const struct operation *operation) {
    const uint32_t flags = wire_flags_of(operation);
    const uint64_t at_ms = operation->expires_at_ms;
    switch (operation->kind) {
    case OPERATION_READ:
        return (struct wire_fields){flags, operation->read.omits_string ? READ_OMITS_STRING : operation->read.is_watch,
                                    0, at_ms};
    case OPERATION_READ_WHOLE:
        return (struct wire_fields){flags, operation->read_whole.bytes_max, 0, at_ms};
    case OPERATION_WAIT_FOR_ITEM:
        return (struct wire_fields){flags, operation->wait_for_item.timeout_ms,
                                    (uint64_t)operation->wait_for_item.waiter, operation->wait_for_item.waited_ms};
    case OPERATION_PUT:
    case OPERATION_EXPIRE:
        return (struct wire_fields){flags, 0, operation->ttl.duration_ms, at_ms};
    case OPERATION_SPLICE:
        return (struct wire_fields){flags, operation->splice.offset, 0, at_ms};
    case OPERATION_INCREMENT:
        return (struct wire_fields){flags, 0, (uint64_t)operation->increment.addend, at_ms};
    case OPERATION_UPDATE:
    case OPERATION_INSTALL:
        return operation->update.backdated_to != 0
                   ? (struct wire_fields){flags | WIRE_BACKDATED, 0, operation->update.backdated_to, at_ms}
                   : (struct wire_fields){flags, 0, operation->update.arrival_ms, at_ms};
    case OPERATION_PROGRAM:
        return (struct wire_fields){flags, operation->transaction.is_impatient, 0, at_ms};
    case OPERATION_LOCK:
        return (struct wire_fields){flags, operation->lock.may_wait, (uint64_t)operation->lock.age,
                                    operation->lock.lease_ms};
    case OPERATION_RESTORE:
        return (struct wire_fields){flags | (operation->restore.is_checked ? WIRE_CHECKED : 0U),
                                    operation->restore.is_later_step, 0, at_ms};
    case OPERATION_MERGE:
        return (struct wire_fields){flags, 0, operation->merge.locked_at, at_ms};
    case OPERATION_INSPECT:
        return (struct wire_fields){flags, operation->inspect.cell_bytes,
                                    operation->inspect.asks_majority ? 2U : operation->inspect.wants_leadership, at_ms};
    case OPERATION_SETTLE:
        return (struct wire_fields){flags, operation->settle.is_decided, operation->settle.is_written ? 2U : 0U, at_ms};
    case OPERATION_REDO:
        return (struct wire_fields){flags, operation->redo.verb, 0, at_ms};
    case OPERATION_ASK_LEADER:
        return (struct wire_fields){flags, operation->ask_leader.partition, operation->ask_leader.region_bit, at_ms};
    case OPERATION_UPKEEP:
        return (struct wire_fields){flags, 0, operation->upkeep.reclaims_until_ms, at_ms};
    case OPERATION_TABLE:
        return (struct wire_fields){flags, operation->table.id, 0, at_ms};
    case OPERATION_THREAD:
        return (struct wire_fields){flags, operation->thread.index, 0, at_ms};
    case OPERATION_PUBLISH:
        return (struct wire_fields){flags, operation->publish.mode, 0, at_ms};
    default:
        return (struct wire_fields){flags, 0, 0, at_ms};
    }
}

void operation_encode(struct buffer *buffer, const struct operation *operation) {
    const struct wire_fields fields = wire_fields_of(operation);
    const uint8_t wire_kind = operation_kinds[operation->kind].wire_kind;
    uint8_t has =
        (uint8_t)((operation->value.size > 0 ? HAS_VALUE : 0) | (operation->context.size > 0 ? HAS_CONTEXT : 0) |
                  (operation_place(operation) == PLACE_TARGET ? HAS_TARGET : 0) |
                  (fields.expires_at_ms > 0 ? HAS_EXPIRY : 0) | (fields.offset > 0 ? HAS_OFFSET : 0) |
                  (fields.addend != 0 ? HAS_ADDEND : 0) | (operation->awaits_all_regions ? HAS_ALL_REGIONS : 0) |
                  (operation->event != KEY_EVENT_NONE ? HAS_EVENT : 0));
    write_u8(buffer, (uint8_t)(wire_kind | (operation->client != 0 ? HAS_CLIENT : 0) |
                               (operation->footprint != 0 ? HAS_FOOTPRINT : 0)));
    if (operation->client != 0) {
        write_varint(buffer, operation->client);
    }
    if (operation->footprint != 0) {
        write_u64(buffer, operation->footprint);
    }
    write_u8(buffer, has);
    write_u8(buffer, operation->read_quorum);
    write_u8(buffer, operation->write_quorum);
    write_u8(buffer, operation->primary_read_quorum);
    write_u8(buffer, operation->primary_write_quorum);
    write_varint(buffer, fields.flags);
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
        write_varint(buffer, fields.expires_at_ms);
    }
    if ((has & HAS_OFFSET) != 0) {
        write_u32(buffer, fields.offset);
    }
    if ((has & HAS_ADDEND) != 0) {
        write_u64(buffer, fields.addend);
    }
    if ((has & HAS_EVENT) != 0) {
        write_u8(buffer, operation->event);
    }
}

/* ---- decoding ---- */

/* Finds the kind, and removes the flags that have named it. */
static enum operation_kind take_kind(uint8_t wire_kind, uint32_t *flags) {
    enum {
        OF_KINDS = WIRE_SPLICE | WIRE_ADD | WIRE_EDIT | WIRE_ON_TYPE | WIRE_WAITS | WIRE_SCRIPT | WIRE_HOLD |
                   WIRE_WHOLE | WIRE_UPKEEP | WIRE_BY_RECIPE,
    };
    const uint32_t mask = OF_KINDS | ((*flags & WIRE_ON_KEYS) == 0 ? WIRE_IN_STEPS : 0U) |
                          (wire_kind == WIRE_INSPECT ? WIRE_MAY_SKIP_READ | WIRE_OF_NODES : 0U);
    const uint32_t naming = *flags & mask;
    *flags &= ~mask;
    for (int kind = wire_kind == WIRE_READ ? OPERATION_READ : OPERATION_PUT; kind < OPERATION_KIND_COUNT; kind++) {
        if (operation_kinds[kind].wire_kind == wire_kind && operation_kinds[kind].wire_flags == naming) {
            return (enum operation_kind)kind;
        }
    }
    return OPERATION_NONE;
}

/* Returns false if a flag does not suit the kind. */
static bool take_flags(struct operation *operation, uint32_t flags) {
    operation->flags = operation_writes_key(operation) ? flags & WIRE_SAME_FLAGS : 0;
    operation->ttl_conditions = (uint8_t)((flags & WIRE_TTL_CONDITIONS) >> WIRE_TTL_SHIFT);
    operation->may_postpone = (flags & WIRE_MAY_POSTPONE) != 0;
    flags &= ~(uint32_t)(WIRE_SAME_FLAGS | WIRE_TTL_CONDITIONS | WIRE_MAY_POSTPONE);
    if (operation_is(operation, TRAIT_TRANSACTION)) {
        operation->transaction = (struct transaction_options){.on_keys = (flags & WIRE_ON_KEYS) != 0,
                                                              .in_steps = (flags & WIRE_IN_STEPS) != 0,
                                                              .may_fall_back = (flags & WIRE_MAY_FALL_BACK) != 0};
        flags &= ~(uint32_t)(WIRE_ON_KEYS | WIRE_IN_STEPS | WIRE_MAY_FALL_BACK);
    }
    for (size_t i = 0; flags != 0 && i < MOVED_FLAG_COUNT; i++) {
        operation->flags |= (flags & moved_flags[i].wire_flag) != 0 ? moved_flags[i].flag : 0;
        flags &= ~moved_flags[i].wire_flag;
    }
    return flags == 0;
}

static bool take_flag(struct operation *operation, uint32_t flag) {
    const bool has_flag = (operation->flags & flag) != 0;
    operation->flags &= ~flag;
    return has_flag;
}

/* Of the kinds that neither read nor write a key at its coordinator. */
static void take_keyless_numbers(struct operation *operation, const struct wire_fields *fields) {
    switch (operation->kind) {
    case OPERATION_INSPECT:
        operation->inspect.cell_bytes = fields->offset;
        operation->inspect.wants_leadership = fields->addend == 1;
        operation->inspect.asks_majority = fields->addend == 2;
        break;
    case OPERATION_SETTLE:
        operation->settle.is_decided = fields->offset == 1;
        operation->settle.is_written = (fields->addend & 2) != 0;
        break;
    case OPERATION_REDO:
        operation->redo.verb = fields->offset;
        break;
    case OPERATION_ASK_LEADER:
        operation->ask_leader.partition = fields->offset;
        operation->ask_leader.region_bit = (uint8_t)fields->addend;
        break;
    case OPERATION_UPKEEP:
        operation->upkeep.reclaims_until_ms = fields->addend;
        break;
    case OPERATION_TABLE:
        operation->table.id = fields->offset;
        break;
    case OPERATION_THREAD:
        operation->thread.index = fields->offset;
        break;
    case OPERATION_PUBLISH:
        operation->publish.mode = fields->offset;
        break;
    default:
        break;
    }
}

static void take_numbers(struct operation *operation, const struct wire_fields *fields) {
    operation->expires_at_ms = operation->kind != OPERATION_LOCK ? fields->expires_at_ms : 0;
    switch (operation->kind) {
    case OPERATION_READ:
        operation->read.is_watch = fields->offset == 1 && (operation->flags & OPERATION_AT_FIRST) != 0;
        operation->read.omits_string = fields->offset == READ_OMITS_STRING;
        break;
    case OPERATION_READ_WHOLE:
        operation->read_whole.bytes_max = fields->offset;
        break;
    case OPERATION_WAIT_FOR_ITEM:
        operation->wait_for_item.timeout_ms = fields->offset;
        operation->wait_for_item.waiter = (int64_t)fields->addend;
        operation->wait_for_item.waited_ms = (uint32_t)fields->expires_at_ms;
        operation->expires_at_ms = 0;
        break;
    case OPERATION_PUT:
    case OPERATION_EXPIRE:
        operation->ttl.duration_ms = fields->addend;
        break;
    case OPERATION_SPLICE:
        operation->splice.offset = fields->offset;
        break;
    case OPERATION_INCREMENT:
        operation->increment.addend = (int64_t)fields->addend;
        break;
    case OPERATION_UPDATE:
    case OPERATION_INSTALL:
        operation->update.backdated_to = take_flag(operation, WIRE_BACKDATED) ? fields->addend : 0;
        operation->update.arrival_ms = operation->update.backdated_to == 0 ? fields->addend : 0;
        break;
    case OPERATION_PROGRAM:
        operation->transaction.is_impatient = fields->offset == 1;
        break;
    case OPERATION_LOCK:
        operation->lock.age = (int64_t)fields->addend;
        operation->lock.lease_ms = (uint32_t)fields->expires_at_ms;
        operation->lock.may_wait = fields->offset != 0;
        break;
    case OPERATION_RESTORE:
        operation->restore.is_checked = take_flag(operation, WIRE_CHECKED);
        operation->restore.is_later_step = operation->restore.is_checked && fields->offset == 1;
        break;
    case OPERATION_MERGE:
        operation->merge.locked_at = fields->addend;
        break;
    default:
        take_keyless_numbers(operation, fields);
        break;
    }
}

bool operation_decode(struct reader *reader, struct operation *ret_operation) {
    struct operation operation = {0};
    struct wire_fields fields = {0};
    uint8_t kind = read_u8(reader);
    operation.client = (kind & HAS_CLIENT) != 0 ? read_varint(reader) : 0;
    kind = operation.client != 0 ? (uint8_t)(kind - HAS_CLIENT) : kind;
    operation.footprint = (kind & HAS_FOOTPRINT) != 0 ? read_u64(reader) : 0;
    kind = operation.footprint != 0 ? (uint8_t)(kind - HAS_FOOTPRINT) : kind;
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
        fields.expires_at_ms = read_varint(reader);
    }
    if ((has & HAS_OFFSET) != 0) {
        fields.offset = read_u32(reader);
    }
    if ((has & HAS_ADDEND) != 0) {
        fields.addend = read_u64(reader);
    }
    if ((has & HAS_EVENT) != 0) {
        operation.event = read_u8(reader);
    }
    fields.flags = (uint32_t)flags;
    operation.kind = take_kind(kind, &fields.flags);
    if (reader->failed || operation.kind == OPERATION_NONE || flags > UINT32_MAX ||
        (operation.kind == OPERATION_REDO && fields.offset > REDO_DROP) || !take_flags(&operation, fields.flags) ||
        ((has & HAS_EVENT) != 0 && operation.event == KEY_EVENT_NONE) || deadline_ms > UINT32_MAX ||
        stamp_ms > UINT32_MAX) {
        return false;
    }
    take_numbers(&operation, &fields);
    operation.awaits_all_regions = (has & HAS_ALL_REGIONS) != 0;
    operation.deadline_ms = (uint32_t)deadline_ms;
    operation.stamp_ms = (uint32_t)stamp_ms;
    *ret_operation = operation;
    return true;
}

/* ---- results ---- */

uint64_t sole_holder_bit(struct node_id node) {
    return UINT64_C(1) << hash64(view_of(node.bytes, sizeof(node.bytes)), 0) % 64;
}

static bool has_log_fields(const struct result *result) {
    return result->is_logged || result->horizon != 0 || result->unconfirmed_term != 0;
}

static void read_log_fields(struct reader *reader, struct result *result) {
    const uint8_t is_logged = read_u8(reader);
    result->is_logged = is_logged == 1;
    result->horizon = read_varint(reader);
    result->unconfirmed_term = read_varint(reader);
    reader_require(reader, is_logged <= 1 && result->horizon < ATTEMPT_NUMBER_MAX && has_log_fields(result));
}

void result_encode(struct buffer *buffer, const struct result *result) {
    const bool has_regions = result->regions != 0 || !key_filter_is_empty(result->no_ops) || result->sole_holders != 0;
    const uint8_t reason = (uint8_t)((uint8_t)result->reason | (result->judged_at_ms != 0 ? HAS_JUDGED_AT : 0) |
                                     (has_log_fields(result) ? HAS_LOG_FIELDS : 0));
    write_u8(buffer,
             (uint8_t)((uint8_t)result->outcome | (has_regions ? HAS_REGIONS : 0) |
                       (result->has_written ? HAS_WRITTEN : 0) | (reason != 0 ? HAS_REASON : 0) |
                       (result->absent_since != 0 ? HAS_ABSENCE : 0) | (result->unchanged_us != 0 ? HAS_AGE : 0)));
    if (has_regions) {
        write_u8(buffer, result->regions);
        key_filter_write(buffer, result->no_ops);
        write_varint(buffer, result->sole_holders);
    }
    if (reason != 0) {
        write_u8(buffer, reason);
    }
    if (result->judged_at_ms != 0) {
        write_u64(buffer, result->judged_at_ms);
    }
    if (has_log_fields(result)) {
        write_u8(buffer, result->is_logged ? 1 : 0);
        write_varint(buffer, result->horizon);
        write_varint(buffer, result->unconfirmed_term);
    }
    if (result->absent_since != 0) {
        write_u64(buffer, result->absent_since);
    }
    if (result->unchanged_us != 0) {
        write_u32(buffer, result->unchanged_us);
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
        result.reason = (enum reason)(reason & ~(HAS_JUDGED_AT | HAS_LOG_FIELDS));
        result.judged_at_ms = (reason & HAS_JUDGED_AT) != 0 ? read_u64(reader) : 0;
        if ((reason & HAS_LOG_FIELDS) != 0) {
            read_log_fields(reader, &result);
        }
        if (reason == 0 || result.reason >= REASON_COUNT || (reason >= HAS_JUDGED_AT && result.judged_at_ms == 0)) {
            return false;
        }
    }
    if ((outcome & HAS_ABSENCE) != 0) {
        outcome -= HAS_ABSENCE;
        result.absent_since = read_u64(reader);
    }
    if ((outcome & HAS_AGE) != 0) {
        outcome -= HAS_AGE;
        result.unchanged_us = read_u32(reader);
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
