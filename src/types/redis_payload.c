#include "types/redis_payload.h"

#include "base/limits.h"
#include "rdb/format.h"
#include "rdb/group.h"
#include "rdb/payload.h"
#include "rdb/value_reader.h"
#include "rdb/writer.h"
#include "types/list_position.h"
#include "types/streams/stream_groups.h"

static const enum value_type value_types[] = {
    [RDB_STRING] = VALUE_STRING,    [RDB_LIST] = VALUE_ITEM,  [RDB_SET] = VALUE_MEMBER,
    [RDB_SORTED_SET] = VALUE_SCORE, [RDB_HASH] = VALUE_FIELD, [RDB_STREAM] = VALUE_ENTRY,
};

static struct stream_id from_rdb_id(struct rdb_id id) {
    return (struct stream_id){id.ms, id.sequence};
}

static struct rdb_id to_rdb_id(struct stream_id id) {
    return (struct rdb_id){id.ms, id.number};
}

/* ---- RESTORE ---- */

/* The payload is parsed in one step, during which the shard serves no other client. */
enum { ELEMENTS_MAX = 512 * 1024 };

struct builder {
    const struct payload_context *context;
    struct rdb_reader reader;
    struct redis_value value;
    size_t bytes_left;
    int64_t next_position;
    struct rdb_id last_entry;
    const char *error; /* why the builder has stopped the reader */
};

static size_t collection_bytes_max(size_t command_bytes) {
    enum { COPIES = 8 };
    size_t bytes = command_bytes / COPIES;
    return bytes < LIMIT_VALUE_BYTES ? LIMIT_VALUE_BYTES : bytes > LIMIT_COMMAND_BYTES ? LIMIT_COMMAND_BYTES : bytes;
}

static struct collection *collection_for(struct builder *builder, enum rdb_kind kind) {
    if (builder->value.collection == NULL) {
        builder->value.collection = collection_new(value_types[kind], builder->context->now, builder->context->arena);
    }
    return builder->value.collection;
}

/* Accounts for one more element of the collection, which must exist. */
static bool reserve(struct builder *builder, size_t bytes) {
    if (bytes + ITEM_BYTES_MORE > builder->bytes_left || builder->value.collection->count >= ELEMENTS_MAX) {
        rdb_fail(&builder->reader, RDB_OVER_BUDGET);
        return false;
    }
    builder->bytes_left -= bytes + ITEM_BYTES_MORE;
    return true;
}

static bool add_item(struct builder *builder, enum rdb_kind kind, struct view name, struct view bytes) {
    struct collection *collection = collection_for(builder, kind);
    return reserve(builder, name.size + bytes.size) &&
           rdb_expect(&builder->reader, collection_set(collection, name, bytes));
}

static_assert(RDB_FIELD_EXPIRY_MS_MAX <= FIELD_EXPIRY_MS_MAX, "every expiry time in a payload can be stored");

static bool add_field(struct builder *builder, struct view name, struct view bytes, struct wall_time expires_at) {
    struct collection *hash = collection_for(builder, RDB_HASH);
    return reserve(builder, name.size + bytes.size) &&
           rdb_expect(&builder->reader, collection_set_expiring(hash, name, bytes, expires_at));
}

static bool add_element(void *self, const struct rdb_element *element) {
    struct builder *builder = self;
    struct arena *arena = builder->context->arena;
    enum rdb_kind kind = element->kind;
    if (kind == RDB_STREAM) {
        struct view name = stream_id_name(from_rdb_id(element->id), arena);
        builder->last_entry = element->id;
        return add_item(builder, kind, name, stream_entry_encode(element->strings, element->count, arena));
    }
    struct view first = arena_copy(arena, element->strings[0]);
    switch (kind) {
    case RDB_LIST:
        return add_item(builder, kind, position_pushed(builder->next_position++, builder->context->rng, arena), first);
    case RDB_SET:
        return add_item(builder, kind, first, (struct view){0});
    case RDB_SORTED_SET:
        return add_item(builder, kind, first, score_bytes(element->score, arena));
    case RDB_HASH:
        return add_field(builder, first, arena_copy(arena, element->strings[1]),
                         (struct wall_time){element->expires_at_ms});
    default:
        builder->value.string = first;
        return true;
    }
}

static bool reserve_records(struct builder *builder, size_t count, struct view group, struct view consumer) {
    enum { RECORD_BYTES = 64 };
    if (group.size > GROUP_NAME_BYTES_MAX || consumer.size > GROUP_NAME_BYTES_MAX) {
        builder->error = "ERR the name of a consumer group or a consumer is longer than 512 bytes";
    }
    return builder->error == NULL && reserve(builder, count * (RECORD_BYTES + group.size + consumer.size));
}

static bool add_group(struct builder *builder, const struct rdb_group *from) {
    const struct stream_group group = {builder->value.collection, from->name};
    if (!reserve_records(builder, 1, group.name, VIEW("")) || !rdb_expect(&builder->reader, !group_exists(&group))) {
        return false;
    }
    group_restore(&group, from_rdb_id(from->last_delivered), from->entries_read);
    for (size_t i = 0; i < from->consumer_count; i++) {
        if (!reserve_records(builder, 1, group.name, from->consumers[i].name)) {
            return false;
        }
        group_set_consumer(&group, (struct group_consumer){from->consumers[i].name, from->consumers[i].seen_at_ms,
                                                           from->consumers[i].active_at_ms});
    }
    for (size_t i = 0; i < from->pending_count; i++) {
        const struct rdb_pending *pending = &from->pending[i];
        const struct pending_entry entry = {
            .id = from_rdb_id(pending->id),
            .consumer = from->consumers[pending->consumer].name,
            .delivered_ms = pending->delivered_at_ms,
            .deliveries = pending->deliveries,
        };
        if (!reserve_records(builder, 2, group.name, entry.consumer)) {
            return false;
        }
        group_set_pending(&group, &entry);
    }
    return true;
}

static bool add_stream(void *self, const struct rdb_stream *stream) {
    struct builder *builder = self;
    struct collection *elements = collection_for(builder, RDB_STREAM);
    const struct stream_statistics statistics = {
        .removed = stream->entries_added > elements->count ? stream->entries_added - elements->count : 0,
        .max_deleted = from_rdb_id(stream->max_deleted_id),
    };
    if (elements->count == 0 || rdb_id_compare(&builder->last_entry, &stream->last_id) < 0) {
        stream_mark_last(elements, from_rdb_id(stream->last_id));
    }
    bool has_statistics = statistics.removed > 0 || stream_id_compare(statistics.max_deleted, STREAM_ID_MIN) > 0;
    if (has_statistics) {
        stream_set_statistics(elements, statistics);
    }
    builder->value.has_groups = stream->group_count > 0;
    for (size_t i = 0; i < stream->group_count; i++) {
        if (!add_group(builder, &stream->groups[i])) {
            return false;
        }
    }
    return true;
}

static const char *error_of(const struct rdb_reader *reader) {
    if (reader->status == RDB_OVER_BUDGET) {
        return "ERR the collection is too large for RESTORE, which takes 524288 elements and 16 to 64 MiB, depending "
               "on memory-limit; copy it with 'gramme import'";
    }
    if (reader->status == RDB_TOO_NEW) {
        return "ERR cannot restore the payload: its encoding is newer than Redis 8.8 and Valkey 9.1";
    }
    if (!rdb_ok(reader)) {
        return "ERR Bad data format";
    }
    switch (reader->unsupported) {
    case RDB_LONG_STRING:
        return "ERR the value is longer than 16777216 bytes";
    case RDB_MODULE_TYPE:
        return "ERR cannot restore the payload: it holds a module type";
    case RDB_ARRAY_TYPE:
        return "ERR cannot restore the payload: arrays are not supported";
    case RDB_SUPPORTED:
        break;
    }
    return NULL;
}

const char *redis_payload_read(struct view payload, const struct payload_context *context,
                               struct redis_value *ret_value) {
    struct rdb_input input;
    struct arena scratch = {0};
    if (!rdb_payload_open(payload, &input)) {
        return "ERR DUMP payload version or checksum are wrong";
    }
    struct builder builder = {
        .context = context,
        .reader = rdb_reader_of(input, &scratch),
        .bytes_left = collection_bytes_max(context->command_bytes),
        .next_position = position_number_at(context->now),
    };
    struct rdb_reader *reader = &builder.reader;
    /* Packed nodes also hold deleted entries and framing, which `bytes_left` does not count. */
    reader->budget_bytes = builder.bytes_left + 2 * (size_t)LIMIT_VALUE_BYTES;
    uint8_t type = (uint8_t)rdb_read_fixed(reader, 1);
    rdb_read_value(reader, type, (struct rdb_visitor){&builder, add_element, add_stream});
    bool is_empty = type != RDB_TYPE_STRING && builder.value.collection == NULL;
    rdb_expect(reader, !is_empty || reader->unsupported != RDB_SUPPORTED);
    arena_release(&scratch);
    *ret_value = builder.value;
    ret_value->exceeds_limit = builder.error == NULL && rdb_ok(reader) && reader->unsupported == RDB_LONG_STRING;
    return builder.error != NULL ? builder.error : error_of(reader);
}

/* ---- DUMP ---- */

static bool visit_entry(struct rdb_visitor visitor, const struct item *item, struct buffer *views) {
    struct rdb_element entry = {.kind = RDB_STREAM, .id = to_rdb_id(stream_id_of_name(item->name))};
    buffer_clear(views);
    for (struct reader reader = reader_of(item->bytes); reader_left(&reader) > 0; entry.count++) {
        struct view string = read_sized(&reader);
        buffer_append(views, &string, sizeof(string));
    }
    entry.strings = (const void *)views->data;
    return visitor.element(visitor.self, &entry);
}

static struct rdb_group describe_group(const struct stream *stream, const struct stream_group *group, uint64_t seed) {
    struct arena *arena = stream->elements->arena;
    const struct group_progress progress = group_progress(group, stream);
    const struct span consumers = group_consumers(group);
    struct name_index names = name_index_new(0, seed, arena);
    struct rdb_group result = {.name = group->name,
                               .last_delivered = to_rdb_id(progress.last_delivered),
                               .entries_read = progress.entries_read};
    for (uint32_t rank = consumers.from; rank < consumers.to; rank++) {
        const struct group_consumer consumer = group_consumer_at(group, rank);
        size_t index = rdb_group_consumer(&result, &names, consumer.name);
        result.consumers[index].seen_at_ms = consumer.seen_ms;
    }
    struct collection_cursor records =
        collection_cursor(stream->elements, ORDER_BY_NAME, group_pending(group, NULL, ALL_STREAM_IDS), FORWARDS);
    struct pending_entry entry;
    for (const struct item *record; (record = collection_next(&records)) != NULL;) {
        if (group_read_pending(group, record, &entry)) {
            size_t consumer = rdb_group_consumer(&result, &names, entry.consumer);
            rdb_group_add_pending(
                &result, (struct rdb_pending){to_rdb_id(entry.id), entry.delivered_ms, entry.deliveries, consumer},
                arena);
        }
    }
    return result;
}

static void describe_groups(struct collection *elements, struct rdb_stream *result) {
    const struct stream stream = stream_of(elements);
    const struct stream_statistics statistics = stream_statistics_of(elements);
    const struct span groups = stream_groups(&stream);
    result->max_deleted_id = to_rdb_id(statistics.max_deleted);
    result->entries_added = statistics.removed + span_count(stream.entries);
    result->groups = ARENA_ARRAY(elements->arena, struct rdb_group, span_count(groups));
    for (uint32_t rank = groups.from; rank < groups.to; rank++) {
        const struct stream_group group = group_at(&stream, rank);
        result->groups[result->group_count++] = describe_group(&stream, &group, elements->index.seed);
    }
}

/* Raises `version` before the last call of the visitor, if the stream has counters. */
static bool visit_stream(struct collection *elements, bool keeps_statistics, struct rdb_visitor visitor,
                         uint32_t *version) {
    struct item_list list = collection_list(elements);
    struct stream_id last = STREAM_ID_MIN;
    struct buffer views = {0};
    bool has_groups = false;
    bool goes_on = true;
    for (uint32_t i = 0; i < list.count && goes_on; i++) {
        const struct item *item = item_list_at(list, i, elements->arena);
        if (stream_name_is_entry(item->name)) {
            goes_on = visit_entry(visitor, item, &views);
        }
        if (!stream_name_is_record(item->name)) {
            last = stream_id_max(last, stream_id_of_name(item->name.size == 0 ? item->bytes : item->name));
        }
        has_groups |= stream_name_has_tag(item->name, STREAM_RECORD_CURSOR);
    }
    struct rdb_stream stream = {.last_id = to_rdb_id(last)};
    /* After a source has missed data, the result is discarded anyway. */
    if ((has_groups || keeps_statistics) && list.count == elements->count) {
        *version = RDB_VERSION_REDIS_7; /* a group's lag needs the counters */
        describe_groups(elements, &stream);
    }
    buffer_release(&views);
    return goes_on && visitor.stream(visitor.self, &stream);
}

static enum rdb_kind rdb_kind_of(enum value_type type) {
    enum rdb_kind kind = RDB_LIST;
    while (kind < RDB_STREAM && value_types[kind] != type) {
        kind++;
    }
    return kind;
}

bool redis_item_visit(enum value_type kind, const struct item *item, struct rdb_visitor visitor) {
    if (kind == VALUE_ENTRY) {
        struct buffer views = {0};
        const bool goes_on = !stream_name_is_entry(item->name) || visit_entry(visitor, item, &views);
        buffer_release(&views);
        return goes_on;
    }
    const struct view strings[] = {kind == VALUE_ITEM ? item->bytes : item->name, item->bytes};
    return visitor.element(visitor.self,
                           &(struct rdb_element){.kind = rdb_kind_of(kind),
                                                 .strings = strings,
                                                 .count = kind == VALUE_FIELD ? 2 : 1,
                                                 .expires_at_ms = item->expires_at.ms,
                                                 .score = kind == VALUE_SCORE ? score_read(item->bytes) : 0});
}

static bool visit_items(const struct collection *collection, struct item_list list, struct rdb_visitor visitor) {
    bool goes_on = true;
    for (uint32_t i = 0; i < list.count && goes_on; i++) {
        goes_on = redis_item_visit(collection->kind, item_list_at(list, i, collection->arena), visitor);
    }
    return goes_on;
}

bool redis_value_visit(struct collection *collection, struct rdb_visitor visitor) {
    return collection->kind == VALUE_ENTRY ? visit_stream(collection, true, visitor, &(uint32_t){0})
                                           : visit_items(collection, collection_list(collection), visitor);
}

static bool write_element(void *writer, const struct rdb_element *element) {
    rdb_write_element(writer, element);
    return true;
}

static bool write_stream(void *writer, const struct rdb_stream *stream) {
    rdb_write_stream(writer, stream);
    return true;
}

static void write_collection(struct rdb_writer *writer, struct collection *collection, bool keeps_statistics) {
    const struct rdb_visitor visitor = {writer, write_element, write_stream};
    if (collection->kind == VALUE_ENTRY) {
        (void)visit_stream(collection, keeps_statistics, visitor, &writer->version);
        return;
    }
    struct item_list list = collection_list(collection);
    for (uint32_t i = 0; i < list.count && collection->kind == VALUE_FIELD && !writer->has_field_ttls; i++) {
        writer->has_field_ttls = item_list_at(list, i, collection->arena)->expires_at.ms != 0;
    }
    writer->version = writer->has_field_ttls ? RDB_VERSION_REDIS_7_4 : writer->version;
    (void)visit_items(collection, list, visitor);
}

/* Inserts the type and the count in place, because a second buffer would double the memory for a large payload. */
static void prepend_head(struct rdb_writer *writer, enum rdb_kind kind) {
    uint8_t bytes[24];
    struct buffer head = {.data = bytes, .capacity = sizeof(bytes)};
    size_t body_bytes = buffer_size(writer->output);
    write_u8(&head, rdb_written_type(writer, kind));
    rdb_write_preamble(&head, rdb_written_type(writer, kind));
    rdb_write_length(&head, writer->count);
    uint8_t *start = buffer_reserve(writer->output, head.end) - body_bytes;
    memmove(start + head.end, start, body_bytes);
    memcpy(start, bytes, head.end);
    buffer_commit(writer->output, head.end);
}

void redis_payload_write(struct buffer *payload, const struct redis_value *value) {
    /* Redis refuses a payload of a later version than its own. */
    struct rdb_writer writer = {.output = payload, .version = RDB_VERSION_REDIS_5};
    if (value->collection == NULL) {
        write_u8(payload, RDB_TYPE_STRING);
        rdb_write_string(payload, value->string);
    } else {
        write_collection(&writer, value->collection, value->keeps_statistics);
        prepend_head(&writer, rdb_kind_of(value->collection->kind));
    }
    rdb_payload_finish_paced(payload, writer.version,
                             value->collection != NULL ? value->collection->arena : &(struct arena){0});
    rdb_writer_release(&writer);
}
