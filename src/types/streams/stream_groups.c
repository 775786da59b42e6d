#include "types/streams/stream_groups.h"

#include "types/orset_source.h"

/* The values are stored. */
enum section { SECTION_ACTIVITY = 'a', SECTION_CONSUMERS = 'c', SECTION_INDEX = 'i', SECTION_PENDING = 'p' };

/* ---- names ---- */

static struct view cursor_name(const struct stream_group *group) {
    struct buffer name = stream_record_name(STREAM_RECORD_CURSOR, group->name.size, group->elements->arena);
    write_bytes(&name, group->name);
    return buffer_view(&name);
}

static struct buffer group_prefix(const struct stream_group *group, size_t more_bytes) {
    struct buffer name = stream_record_name(STREAM_RECORD_GROUP, VARINT_BYTES_MOST + group->name.size + more_bytes,
                                            group->elements->arena);
    write_sized(&name, group->name);
    return name;
}

static struct view consumer_name(const struct stream_group *group, enum section section, struct view consumer) {
    struct buffer name = group_prefix(group, 1 + consumer.size);
    write_u8(&name, (uint8_t)section);
    write_bytes(&name, consumer);
    return buffer_view(&name);
}

/* The name of a pending entry, or with a consumer that of its index record. */
static struct view pending_name(const struct stream_group *group, const struct view *consumer, struct stream_id id) {
    struct buffer name =
        group_prefix(group, 1 + (consumer != NULL ? VARINT_BYTES_MOST + consumer->size : 0) + STREAM_ID_BYTES);
    write_u8(&name, consumer != NULL ? SECTION_INDEX : SECTION_PENDING);
    if (consumer != NULL) {
        write_sized(&name, *consumer);
    }
    write_bytes(&name, stream_id_name(id, group->elements->arena));
    return buffer_view(&name);
}

/* Returns a reader at the section of a name. */
static struct reader skip_group_prefix(struct view name) {
    struct reader reader = reader_of(name);
    (void)read_bytes(&reader, STREAM_ID_BYTES + 1);
    (void)read_sized(&reader);
    return reader;
}

static struct view read_rest(struct reader *reader) {
    return read_bytes(reader, reader_left(reader));
}

/* ---- groups ---- */

struct span stream_groups(const struct stream *stream) {
    return stream_records(stream->elements, cursor_name(&(struct stream_group){stream->elements, VIEW("")}));
}

struct stream_group group_at(const struct stream *stream, uint32_t rank) {
    struct reader name = reader_of(collection_at(stream->elements, ORDER_BY_NAME, rank).name);
    (void)read_bytes(&name, STREAM_ID_BYTES + 1);
    return (struct stream_group){stream->elements, read_rest(&name)};
}

bool group_exists(const struct stream_group *group) {
    return collection_contains(group->elements, cursor_name(group));
}

bool stream_may_lack_groups(const struct stream *stream) {
    const struct orset *set = stream->elements->source->set;
    return set != NULL && set->header.state.partial.count > 0;
}

void group_destroy(const struct stream_group *group, const struct stream *stream) {
    const struct buffer prefix = group_prefix(group, 0);
    const struct span records = stream_records(group->elements, buffer_view(&prefix));
    const struct view cursor = cursor_name(group);
    collection_remove_spans(group->elements, &records, 1);
    (void)collection_remove_names(group->elements, &cursor, 1);
    if (group->elements->count == 0) {
        stream_mark_last(group->elements, stream->last);
    }
}

struct stream_cursor group_cursor(const struct stream_group *group) {
    const struct item *record = collection_find(group->elements, cursor_name(group));
    return record != NULL ? stream_cursor_load(group->elements, record) : (struct stream_cursor){0};
}

struct cursor_move group_move_to(const struct stream_group *group, struct stream_id reached, struct wall_time now) {
    struct span pending = group_pending(group, NULL, ALL_STREAM_IDS);
    struct stream_id oldest = span_count(pending) > 0 ? group_pending_at(group, pending.from).id : STREAM_ID_MAX;
    return (struct cursor_move){.reached = reached, .first = STREAM_ID_MAX, .oldest_pending = oldest, .now = now};
}

void group_set_cursor(const struct stream_group *group, const struct stream_cursor *cursor,
                      const struct cursor_move *move) {
    (void)collection_set(group->elements, cursor_name(group), stream_cursor_encode(cursor, group->elements, move));
}

/* Two restored cursors have the same identity only if they start at the same id. */
void group_restore(const struct stream_group *group, struct stream_id last_delivered, int64_t entries_read) {
    const struct stream_cursor cursor = {
        .identity = hash64(stream_id_name(last_delivered, group->elements->arena), 0),
        .start = last_delivered,
        .entries_read = entries_read < 0 ? ENTRIES_READ_UNKNOWN : entries_read,
    };
    group_set_cursor(group, &cursor, &(struct cursor_move){.oldest_pending = STREAM_ID_MAX});
}

/* ---- entries-read and lag ---- */

/* Clients expect the figures of Redis 7.4, which are unknown while XDEL has left a hole ahead of the group. */
struct counting {
    const struct stream *stream;
    uint64_t added;
    uint32_t length;
    struct stream_id first;
    struct stream_id max_deleted; /* or 0-0 */
};

static struct counting counting_of(const struct stream *stream) {
    const struct stream_statistics statistics = stream_statistics_of(stream->elements);
    const uint32_t length = span_count(stream->entries);
    return (struct counting){stream, statistics.removed + length, length, stream_first_id(stream),
                             statistics.max_deleted};
}

static bool has_holes(const struct counting *counting) {
    return counting->length > 0 && stream_id_compare(counting->max_deleted, counting->first) >= 0;
}

/* A running count holds only if no entry from the group's position on has been trimmed or deleted. */
static bool is_count_exact(const struct counting *counting, int64_t entries_read, struct stream_id position) {
    return entries_read != ENTRIES_READ_UNKNOWN && counting->length > 0 &&
           stream_id_compare(position, counting->first) >= 0 && stream_id_compare(position, counting->max_deleted) > 0;
}

static int64_t count_up_to(const struct counting *counting, struct stream_id id) {
    struct span after = {stream_rank(counting->stream, id, true), counting->stream->entries.to};
    return (int64_t)(counting->added - span_count(after));
}

/* Redis can work out how many entries were ever added up to an id only at the two ends of a stream. */
static int64_t count_at_ends(const struct counting *counting, struct stream_id id) {
    const bool is_at_start = !has_holes(counting) && stream_id_compare(id, counting->first) <= 0;
    const bool is_known = counting->length == 0 || is_at_start || stream_id_compare(id, counting->stream->last) == 0;
    return is_known ? count_up_to(counting, id) : ENTRIES_READ_UNKNOWN;
}

/* A running count is wrong after a merge, so it is taken from the ranks again. */
int64_t group_count_delivery(const struct stream_cursor *cursor, const struct stream *stream,
                             const struct undelivered *delivered) {
    const struct counting counting = counting_of(stream);
    int64_t count = cursor->entries_read;
    if (count != ENTRIES_READ_UNKNOWN && (cursor->is_outdated || delivered->has_late)) {
        return count_up_to(&counting, delivered->reached);
    }
    struct stream_id position = stream_cursor_top(cursor);
    for (uint32_t i = 0; i < delivered->count; i++) {
        const bool is_exact = is_count_exact(&counting, count, position);
        position = stream_id_of_name(delivered->entries[i].name);
        count = is_exact ? (int64_t)((uint64_t)count + 1) : count_at_ends(&counting, position);
    }
    return count;
}

struct group_progress group_progress(const struct stream_group *group, const struct stream *stream) {
    const struct counting counting = counting_of(stream);
    const struct stream_cursor cursor = group_cursor(group);
    const struct stream_id position = stream_cursor_position(&cursor, stream);
    const struct undelivered none = {.reached = position,
                                     .has_late = stream_id_compare(position, stream_cursor_top(&cursor)) < 0};
    const int64_t count = group_count_delivery(&cursor, stream, &none);
    const int64_t passed = is_count_exact(&counting, count, position) ? count : count_at_ends(&counting, position);
    return (struct group_progress){position, count, (int64_t)(counting.added - (uint64_t)passed),
                                   passed != ENTRIES_READ_UNKNOWN};
}

/* ---- consumers ---- */

struct span group_consumers(const struct stream_group *group) {
    return stream_records(group->elements, consumer_name(group, SECTION_CONSUMERS, VIEW("")));
}

static uint64_t time_in(const struct item *record) {
    struct reader bytes = reader_of(record->bytes);
    return read_varint(&bytes);
}

static struct group_consumer read_consumer(const struct stream_group *group, const struct item *record) {
    struct reader reader = skip_group_prefix(record->name);
    (void)read_u8(&reader);
    const struct view name = read_rest(&reader);
    const uint64_t seen_ms = time_in(record);
    const struct item *activity = collection_find(group->elements, consumer_name(group, SECTION_ACTIVITY, name));
    return (struct group_consumer){name, seen_ms, activity != NULL ? time_in(activity) : seen_ms};
}

struct group_consumer group_consumer_at(const struct stream_group *group, uint32_t rank) {
    const struct item record = collection_at(group->elements, ORDER_BY_NAME, rank);
    return read_consumer(group, &record);
}

bool group_has_consumer(const struct stream_group *group, struct view name) {
    return collection_contains(group->elements, consumer_name(group, SECTION_CONSUMERS, name));
}

static void set_time(const struct stream_group *group, struct view name, uint64_t ms) {
    uint8_t *bytes = arena_take(group->elements->arena, VARINT_BYTES_MOST);
    (void)collection_set(group->elements, name, view_of(bytes, (size_t)(varint_store(bytes, ms) - bytes)));
}

void group_set_consumer(const struct stream_group *group, struct group_consumer consumer) {
    const struct view activity = consumer_name(group, SECTION_ACTIVITY, consumer.name);
    if (consumer.active_ms == consumer.seen_ms) {
        (void)collection_remove_names(group->elements, &activity, 1);
    } else {
        set_time(group, activity, consumer.active_ms);
    }
    set_time(group, consumer_name(group, SECTION_CONSUMERS, consumer.name), consumer.seen_ms);
}

bool group_see_consumer(const struct stream_group *group, struct view name, struct wall_time now, bool is_active) {
    enum { SEEN_INTERVAL_MS = 1000 };
    const struct item *record = collection_find(group->elements, consumer_name(group, SECTION_CONSUMERS, name));
    if (is_active || record == NULL) {
        group_set_consumer(group, (struct group_consumer){name, now.ms, is_active ? now.ms : 0});
    } else if (idle_since(time_in(record), now) >= SEEN_INTERVAL_MS) {
        group_set_consumer(group, (struct group_consumer){name, now.ms, read_consumer(group, record).active_ms});
    }
    return record == NULL;
}

uint32_t group_remove_consumer(const struct stream_group *group, struct view name) {
    const struct span index = group_pending(group, &name, ALL_STREAM_IDS);
    const struct view own_records[] = {consumer_name(group, SECTION_ACTIVITY, name),
                                       consumer_name(group, SECTION_CONSUMERS, name)};
    struct collection_cursor walk = collection_cursor(group->elements, ORDER_BY_NAME, index, FORWARDS);
    struct pending_entry entry;
    uint32_t removed = 0;
    collection_remove_spans(group->elements, &index, 1);
    for (const struct item *record; (record = collection_next(&walk)) != NULL;) {
        removed += group_read_pending(group, record, &entry) && group_remove_pending(group, entry.id) ? 1 : 0;
    }
    (void)collection_remove_names(group->elements, own_records, 2);
    return removed;
}

/* ---- pending entries ---- */

struct span group_pending(const struct stream_group *group, const struct view *consumer, struct stream_range range) {
    struct element_bound from = {.side = BOUND_BEFORE_NAME, .name = pending_name(group, consumer, range.first)};
    struct element_bound to = {.side = BOUND_AFTER_NAME, .name = pending_name(group, consumer, range.last)};
    return (struct span){collection_rank(group->elements, ORDER_BY_NAME, from),
                         collection_rank(group->elements, ORDER_BY_NAME, to)};
}

static struct pending_entry decode_pending(struct stream_id id, struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct pending_entry entry = {.id = id, .delivered_ms = read_varint(&reader)};
    entry.deliveries = read_varint(&reader);
    entry.added.actor = read_u64(&reader);
    entry.added.n = read_varint(&reader);
    entry.consumer = read_rest(&reader);
    return entry;
}

bool group_find_pending(const struct stream_group *group, struct stream_id id, struct pending_entry *ret_entry) {
    const struct item *record = collection_find(group->elements, pending_name(group, NULL, id));
    if (record != NULL) {
        *ret_entry = decode_pending(id, record->bytes);
    }
    return record != NULL;
}

bool group_read_pending(const struct stream_group *group, const struct item *record, struct pending_entry *ret_entry) {
    struct reader name = skip_group_prefix(record->name);
    if (read_u8(&name) != SECTION_INDEX) {
        *ret_entry = decode_pending(stream_id_of_name(read_rest(&name)), record->bytes);
        return true;
    }
    struct view consumer = read_sized(&name);
    return group_find_pending(group, stream_id_of_name(read_rest(&name)), ret_entry) &&
           view_equal(ret_entry->consumer, consumer);
}

struct pending_entry group_pending_at(const struct stream_group *group, uint32_t rank) {
    const struct item record = collection_at(group->elements, ORDER_BY_NAME, rank);
    struct pending_entry entry = {0};
    (void)group_read_pending(group, &record, &entry);
    return entry;
}

bool group_remove_pending(const struct stream_group *group, struct stream_id id) {
    const struct item *record = collection_find(group->elements, pending_name(group, NULL, id));
    if (record == NULL) {
        return false;
    }
    uint32_t count;
    const struct item *versions = collection_siblings(group->elements, record, &count);
    for (uint32_t i = 0; i < count; i++) {
        const struct view consumer = decode_pending(id, versions[i].bytes).consumer;
        const struct view indexed = pending_name(group, &consumer, id);
        (void)collection_remove_names(group->elements, &indexed, 1);
    }
    collection_remove(group->elements, record);
    return true;
}

void group_set_pending(const struct stream_group *group, const struct pending_entry *entry) {
    size_t capacity = 4 * (size_t)VARINT_BYTES_MOST + entry->consumer.size;
    struct buffer bytes = {.data = arena_take(group->elements->arena, capacity), .capacity = capacity};
    write_varint(&bytes, entry->delivered_ms);
    write_varint(&bytes, entry->deliveries);
    write_u64(&bytes, entry->added.actor);
    write_varint(&bytes, entry->added.n);
    write_bytes(&bytes, entry->consumer);
    (void)group_remove_pending(group, entry->id);
    (void)collection_set(group->elements, pending_name(group, NULL, entry->id), buffer_view(&bytes));
    (void)collection_set(group->elements, pending_name(group, &entry->consumer, entry->id), VIEW(""));
}

/* ---- whole collections ---- */

/* A replica that shows another type counts as an empty stream. */
static struct stream stream_of_set(struct orset *set) {
    struct element_source *source = orset_source_of(set);
    source->count = source->kind == VALUE_ENTRY ? source->count : 0;
    source->kind = VALUE_ENTRY;
    return stream_of(collection_open(source, (struct wall_time){0}, set->arena));
}

struct view stream_cursor_bytes_for_copy(struct orset *merged, struct view name, struct orset *const *replicas,
                                         uint32_t count) {
    const struct collection *elements = stream_of_set(merged).elements;
    const struct item *record = collection_find(elements, name);
    const struct stream_cursor cursor =
        record != NULL ? stream_cursor_load(elements, record) : (struct stream_cursor){0};
    struct stream_id position = stream_cursor_top(&cursor);
    for (uint32_t i = 0; i < count; i++) {
        const struct stream stream = stream_of_set(replicas[i]);
        position = stream_id_min(position, stream_cursor_position(&cursor, &stream));
    }
    return stream_cursor_encode_copy(&cursor, position, merged->arena);
}

struct view element_bytes_for_copy(const struct element_source *source, const struct item *item) {
    if (source->kind != VALUE_ENTRY || source->set == NULL || !stream_name_has_tag(item->name, STREAM_RECORD_CURSOR)) {
        return item->bytes;
    }
    return stream_cursor_bytes_for_copy(source->set, item->name, &source->set, 1);
}

bool stream_groups_lack_writes(struct orset *set) {
    if (set->header.state.partial.count == 0) {
        return false;
    }
    const struct stream stream = stream_of_set(set);
    const struct span groups = stream_groups(&stream);
    for (uint32_t rank = groups.from; rank < groups.to; rank++) {
        const struct stream_group group = group_at(&stream, rank);
        if (group_cursor(&group).lacks_writes) {
            return true;
        }
    }
    return false;
}
