#include "rdb/stream_reader.h"

#include "base/limits.h"
#include "base/sort.h"
#include "rdb/format.h"
#include "rdb/group.h"
#include "rdb/packed.h"

#define NO_CONSUMER SIZE_MAX

/* What a decoded string, and a group, consumer or pending entry, count against the budget. */
enum { STRING_COST_BYTES = 4, RECORD_COST_BYTES = 64 };

struct node {
    struct packed packed;
    struct rdb_id base;
    struct view *shared; /* the shared names at the even indexes, with room for an entry's values between them */
    size_t shared_count; /* of the names */
};

struct entries {
    uint64_t count;
    struct rdb_id first;
    struct rdb_id last;
    struct arena strings; /* of the current entry; those of a whole node can take 16 times its size */
};

static struct rdb_id decode_id(struct rdb_reader *reader, struct view bytes) {
    struct reader words = reader_of(bytes);
    uint64_t ms = __builtin_bswap64(read_u64(&words));
    rdb_expect(reader, bytes.size == RDB_ID_BYTES);
    return (struct rdb_id){ms, __builtin_bswap64(read_u64(&words))};
}

static struct rdb_id read_raw_id(struct rdb_reader *reader) {
    return decode_id(reader, rdb_read_bytes(reader, RDB_ID_BYTES));
}

static struct rdb_id read_id(struct rdb_reader *reader) {
    uint64_t ms = rdb_read_length(reader);
    return (struct rdb_id){ms, rdb_read_length(reader)};
}

static size_t read_field_count(struct rdb_reader *reader, struct packed *packed) {
    uint64_t count = (uint64_t)packed_integer(packed);
    return rdb_expect(reader, count <= reader_left(&packed->reader) / 2 && count <= LIMIT_ARGUMENTS) ? count : 0;
}

static void read_entry(struct rdb_reader *reader, struct node *node, struct entries *entries) {
    struct packed *packed = &node->packed;
    int64_t flags = packed_integer(packed);
    struct rdb_element entry = {.kind = RDB_STREAM, .id = node->base};
    entry.id.ms += (uint64_t)packed_integer(packed);
    entry.id.sequence += (uint64_t)packed_integer(packed);
    bool is_shared = (flags & RDB_ENTRY_SAME_FIELDS) != 0;
    size_t step = is_shared ? 2 : 1;
    entry.count = 2 * (is_shared ? node->shared_count : read_field_count(reader, packed));
    if (!rdb_expect(reader, entry.count > 0) || !rdb_spend(reader, entry.count * STRING_COST_BYTES)) {
        return;
    }
    if ((flags & RDB_ENTRY_DELETED) != 0) {
        for (size_t i = 0; i <= entry.count / step; i++) {
            packed_skip(packed);
        }
        return;
    }
    arena_reset(&entries->strings);
    struct view *strings = is_shared ? node->shared : ARENA_ARRAY(&entries->strings, struct view, entry.count);
    for (size_t i = step - 1; i < entry.count; i += step) {
        strings[i] = packed_text(packed, &entries->strings);
    }
    packed_skip(packed);
    entry.strings = strings;
    rdb_expect(reader,
               !packed->reader.failed && (entries->count == 0 || rdb_id_compare(&entries->last, &entry.id) < 0));
    entries->first = entries->count++ == 0 ? entry.id : entries->first;
    entries->last = entry.id;
    rdb_emit(reader, &entry);
}

static void read_node(struct rdb_reader *reader, struct entries *entries) {
    struct node node = {.base = decode_id(reader, rdb_read_string(reader))};
    node.packed = packed_open(PACKED_LISTPACK, rdb_read_string(reader));
    if (reader->unsupported != RDB_SUPPORTED) {
        return;
    }
    packed_skip(&node.packed);
    packed_skip(&node.packed);
    node.shared_count = read_field_count(reader, &node.packed);
    if (!rdb_spend(reader, 2 * node.shared_count * STRING_COST_BYTES)) {
        return;
    }
    node.shared = ARENA_ARRAY(reader->scratch, struct view, 2 * node.shared_count);
    for (size_t i = 0; i < node.shared_count; i++) {
        node.shared[2 * i] = packed_text(&node.packed, reader->scratch);
    }
    rdb_expect(reader, packed_integer(&node.packed) == 0);
    while (rdb_ok(reader) && packed_has_more(&node.packed)) {
        read_entry(reader, &node, entries);
    }
    rdb_expect(reader, !node.packed.reader.failed);
}

static void read_pending(struct rdb_reader *reader, struct rdb_group *group) {
    for (uint64_t left = rdb_read_length(reader); left > 0 && rdb_spend(reader, RECORD_COST_BYTES); left--) {
        struct rdb_pending pending = {.id = read_raw_id(reader), .consumer = NO_CONSUMER};
        pending.delivered_at_ms = rdb_read_fixed(reader, 8);
        pending.deliveries = rdb_read_length(reader);
        size_t count = group->pending_count;
        rdb_expect(reader, count == 0 || rdb_id_compare(&group->pending[count - 1], &pending) < 0);
        rdb_group_add_pending(group, pending, reader->scratch);
    }
}

static struct rdb_pending *find_pending(const struct rdb_group *group, struct rdb_id id) {
    return sorted_find(&id, group->pending, group->pending_count, sizeof(*group->pending), rdb_id_compare);
}

static void read_owned_ids(struct rdb_reader *reader, const struct rdb_group *group, size_t consumer, uint64_t count) {
    for (; count > 0 && rdb_ok(reader); count--) {
        struct rdb_pending *pending = find_pending(group, read_raw_id(reader));
        if (rdb_expect(reader, pending != NULL && pending->consumer == NO_CONSUMER)) {
            pending->consumer = consumer;
        }
    }
}

/* XNACK leaves pending entries without a consumer, which neither Gramme nor Redis 7 can represent. */
static size_t consumer_for_released(struct rdb_group *group, struct arena *arena) {
    const struct view name = VIEW("gramme-unclaimed");
    for (size_t i = 0; i < group->consumer_count; i++) {
        if (view_equal(group->consumers[i].name, name)) {
            return i;
        }
    }
    return rdb_group_add_consumer(group, name, arena);
}

static struct rdb_group read_group(struct rdb_reader *reader, uint8_t type) {
    struct rdb_group group = {.name = rdb_read_string(reader)};
    group.last_delivered = read_id(reader);
    group.entries_read = type >= RDB_TYPE_STREAM_COUNTERS ? (int64_t)rdb_read_length(reader) : -1;
    read_pending(reader, &group);
    for (uint64_t left = rdb_read_length(reader); left > 0 && rdb_spend(reader, RECORD_COST_BYTES); left--) {
        size_t consumer = rdb_group_add_consumer(&group, rdb_read_string(reader), reader->scratch);
        const uint64_t seen_ms = rdb_read_fixed(reader, 8);
        const uint64_t active_ms = type >= RDB_TYPE_STREAM_ACTIVE_TIMES ? rdb_read_fixed(reader, 8) : seen_ms;
        group.consumers[consumer].seen_at_ms = seen_ms;
        group.consumers[consumer].active_at_ms = active_ms == UINT64_MAX ? 0 : active_ms;
        read_owned_ids(reader, &group, consumer, rdb_read_length(reader));
    }
    uint64_t released = type >= RDB_TYPE_STREAM_RELEASED ? rdb_read_length(reader) : 0;
    if (released > 0) {
        read_owned_ids(reader, &group, consumer_for_released(&group, reader->scratch), released);
    }
    for (size_t i = 0; i < group.pending_count; i++) {
        rdb_expect(reader, group.pending[i].consumer != NO_CONSUMER);
    }
    return group;
}

/* XADD IDMP remembers recent requests for a short time. Gramme does not have that option. */
static void skip_producers(struct rdb_reader *reader) {
    rdb_skip_lengths(reader, 2); /* its settings */
    for (uint64_t producers = rdb_read_length(reader); producers > 0 && rdb_ok(reader); producers--) {
        arena_reset(reader->scratch);
        (void)rdb_read_string(reader);
        for (uint64_t requests = rdb_read_length(reader); requests > 0 && rdb_ok(reader); requests--) {
            arena_reset(reader->scratch);
            (void)rdb_read_string(reader);
            (void)read_id(reader);
        }
    }
    rdb_skip_lengths(reader, 2); /* its statistics */
}

/* Before Redis 7, a group did not count what it had read. The count is known if the group is at an end of the stream.
 */
static int64_t count_up_to(const struct entries *entries, const struct rdb_id *last_id, const struct rdb_id *id) {
    if (entries->count == 0 || rdb_id_compare(id, last_id) == 0) {
        return (int64_t)entries->count;
    }
    int against_first = rdb_id_compare(id, &entries->first);
    return against_first < 0 ? 0 : against_first == 0 ? 1 : -1;
}

void rdb_read_stream(struct rdb_reader *reader, uint8_t type) {
    struct entries entries = {0};
    for (uint64_t left = rdb_read_length(reader); left > 0 && rdb_ok(reader); left--) {
        arena_reset(reader->scratch);
        read_node(reader, &entries);
    }
    arena_release(&entries.strings);
    (void)rdb_read_length(reader); /* the number of entries */
    struct rdb_stream stream = {.last_id = read_id(reader), .entries_added = entries.count};
    if (rdb_id_compare(&stream.last_id, &entries.last) < 0) {
        stream.last_id = entries.last;
    }
    if (type >= RDB_TYPE_STREAM_COUNTERS) {
        (void)read_id(reader); /* of the first entry */
        stream.max_deleted_id = read_id(reader);
        stream.entries_added = rdb_read_length(reader);
    }
    for (uint64_t left = rdb_read_length(reader); left > 0 && rdb_spend(reader, RECORD_COST_BYTES); left--) {
        stream.groups = arena_grow(reader->scratch, stream.groups, stream.group_count, sizeof(*stream.groups));
        struct rdb_group *group = &stream.groups[stream.group_count++];
        *group = read_group(reader, type);
        if (type < RDB_TYPE_STREAM_COUNTERS) {
            group->entries_read = count_up_to(&entries, &stream.last_id, &group->last_delivered);
        }
    }
    const struct rdb_visitor *visitor = &reader->visitor;
    if (rdb_ok(reader) && reader->unsupported == RDB_SUPPORTED && visitor->stream != NULL &&
        !visitor->stream(visitor->self, &stream)) {
        rdb_fail(reader, RDB_STOPPED);
    }
    if (type >= RDB_TYPE_STREAM_PRODUCERS) {
        skip_producers(reader);
    }
}
