#include "tables/table.h"

#include "items/text.h"
#include "tables/streams/streams.h"
#include "wire/tagged.h"

/* Format 2 adds keys of several attributes and retired ids. Format 3 is that of a table that grows, and format 4 that
 * of one with history or an origin. Format 5 adds replicas and holds. Format 6 ends the schema with tagged
 * fields, and the definition with more of them.
 *
 * A definition always has the lowest format that can describe it. A change encodes the definition that it has read, and
 * catalogue_swap() compares the result with the stored bytes, so the encoding of a definition must never change. */
enum table_format {
    TABLE_FORMAT = 1,
    TABLE_FORMAT_EXTENDED,
    TABLE_FORMAT_GROWING,
    TABLE_FORMAT_HISTORY,
    TABLE_FORMAT_GLOBAL,
    TABLE_FORMAT_TAGGED
};

void split_write(struct buffer *buffer, struct split split) {
    write_u64(buffer, split.id);
    write_u32(buffer, split.pivot);
}

struct split split_read(struct reader *reader) {
    const uint64_t id = read_u64(reader);
    return (struct split){id, read_u32(reader)};
}

uint32_t index_key_place(const struct table_index *index, struct view name) {
    uint32_t place = 0;
    while (place < index->key_count && !view_equal(index->keys[place].name, name)) {
        place++;
    }
    return place;
}

struct table_index *table_find_index(const struct table *table, struct view name) {
    for (uint32_t i = 1; i < table->index_count; i++) {
        if (view_equal(table->indexes[i].name, name)) {
            return &table->indexes[i];
        }
    }
    return NULL;
}

void table_add_tag(struct table *table, struct view name, struct arena *arena) {
    table->tags = attribute_map_with(table->tags, name, (struct attribute){ATTRIBUTE_STRING, VIEW("yes")}, arena);
}

/* ---- tagged fields ---- */

enum { TAG_DEPARTURES = 1, TAG_ORIGIN_REGION, TAG_ENDING_TTL = 7, TAG_ENDED_STREAMS };

/* A field is written only if it has a value, and in the order of the tags. */
static struct view encode_schema_fields(const struct table *table, struct arena *arena) {
    struct buffer buffer = {0};
    (void)table;
    return arena_adopt(arena, &buffer);
}

static void decode_schema_fields(struct reader *reader, struct table *table) {
    const struct view fields = read_sized(reader);
    (void)fields, (void)table;
}

static struct view encode_other_fields(const struct table *table, struct arena *arena) {
    struct buffer buffer = {0};
    if (table->departures.size > 0) {
        tagged_write(&buffer, TAG_DEPARTURES, table->departures);
    }
    if (table->origin.region.size > 0) {
        tagged_write(&buffer, TAG_ORIGIN_REGION, table->origin.region);
    }
    if (table->ending_ttl.size > 0) {
        tagged_write(&buffer, TAG_ENDING_TTL, table->ending_ttl);
    }
    if (table->ended_streams.size > 0) {
        tagged_write(&buffer, TAG_ENDED_STREAMS, table->ended_streams);
    }
    return arena_adopt(arena, &buffer);
}

static void decode_other_fields(struct reader *reader, struct table *table) {
    const struct view fields = read_sized(reader);
    table->departures = tagged_value(fields, TAG_DEPARTURES);
    reader_require(reader, departures_are_valid(table->departures));
    table->origin.region = tagged_value(fields, TAG_ORIGIN_REGION);
    table->ending_ttl = tagged_value(fields, TAG_ENDING_TTL);
    table->ended_streams = tagged_value(fields, TAG_ENDED_STREAMS);
    reader_require(reader, ended_streams_are_valid(table->ended_streams));
}

/* ---- encoding ---- */

static enum table_format format_of_schema(const struct table *table, struct view fields) {
    if (fields.size > 0) {
        return TABLE_FORMAT_TAGGED;
    }
    if (table_is_global(table)) {
        return TABLE_FORMAT_GLOBAL;
    }
    if (table->history_epoch != 0 || table->origin.source.size > 0) {
        return TABLE_FORMAT_HISTORY;
    }
    if (table->grows) {
        return TABLE_FORMAT_GROWING;
    }
    for (uint32_t i = 1; i < table->index_count; i++) {
        if (index_has_multi_attribute_key(&table->indexes[i])) {
            return TABLE_FORMAT_EXTENDED;
        }
    }
    return TABLE_FORMAT;
}

static void write_index(struct buffer *buffer, const struct table_index *index, enum table_format format) {
    write_u8(buffer, (uint8_t)index->kind);
    write_sized(buffer, index->name);
    write_u64(buffer, index->id);
    if (format >= TABLE_FORMAT_EXTENDED && index->kind == INDEX_GLOBAL) {
        write_u8(buffer, (uint8_t)index->partition_key_count);
    }
    write_u8(buffer, (uint8_t)index->key_count);
    for (uint32_t i = 0; i < index->key_count; i++) {
        write_sized(buffer, index->keys[i].name);
        write_u8(buffer, (uint8_t)index->keys[i].type);
    }
    write_u8(buffer, (uint8_t)index->projection);
    attribute_write(buffer, index->included);
    write_varint(buffer, index->added_in);
    write_varint(buffer, index->deleted_in);
}

static void write_schema(struct buffer *buffer, const struct table *table, struct view fields,
                         enum table_format format) {
    write_u8(buffer, (uint8_t)format);
    if (format >= TABLE_FORMAT_HISTORY) {
        write_u8(buffer, table->grows ? 1 : 0);
        write_varint(buffer, table->recovery_days);
        write_varint(buffer, table->snapshot_count);
        write_varint(buffer, table->history_epoch);
    }
    if (format >= TABLE_FORMAT_GLOBAL) {
        replica_set_write(buffer, &table->replicas);
    }
    write_sized(buffer, table->name);
    write_varint(buffer, table->bucket_count);
    write_varint(buffer, table->version);
    write_varint(buffer, table->rebuilt_in);
    write_varint(buffer, table->stream.began_ms);
    write_u8(buffer, (uint8_t)table->stream.view);
    write_u8(buffer, table->stream.is_enabled ? 1 : 0);
    write_sized(buffer, table->ttl_attribute);
    write_u8(buffer, (uint8_t)table->index_count);
    for (uint32_t i = 0; i < table->index_count; i++) {
        write_index(buffer, &table->indexes[i], format);
    }
    if (format == TABLE_FORMAT_TAGGED) {
        write_sized(buffer, fields);
    }
}

static void write_origin(struct buffer *buffer, const struct table *table) {
    write_u8(buffer, (uint8_t)table->origin.stage);
    write_sized(buffer, table->origin.source);
    write_sized(buffer, table->origin.table_name);
    write_varint(buffer, table->origin.time_us);
    write_varint(buffer, table->origin.source_id);
    write_sized(buffer, table->backup.name);
    write_sized(buffer, table->backup.definition);
    write_varint(buffer, table->backup.expires_ms);
    write_varint(buffer, table->backup.bytes);
}

struct view table_encode_schema(const struct table *table, struct arena *arena) {
    struct buffer buffer = {0};
    const struct view fields = encode_schema_fields(table, arena);
    write_schema(&buffer, table, fields, format_of_schema(table, fields));
    return arena_adopt(arena, &buffer);
}

struct view table_encode(const struct table *table, struct arena *arena) {
    struct buffer buffer = {0};
    const struct view schema_fields = encode_schema_fields(table, arena);
    const struct view other_fields = encode_other_fields(table, arena);
    enum table_format format = format_of_schema(table, schema_fields);
    format = format == TABLE_FORMAT && table->retired_ids.size > 0 ? TABLE_FORMAT_EXTENDED : format;
    format = format < TABLE_FORMAT_GLOBAL && table->holds.size > 0 ? TABLE_FORMAT_GLOBAL : format;
    format = other_fields.size > 0 ? TABLE_FORMAT_TAGGED : format;
    write_schema(&buffer, table, schema_fields, format);
    write_varint(&buffer, table->finished_version);
    write_u8(&buffer, table->is_deleting ? 1 : 0);
    write_u8(&buffer, table->is_protected ? 1 : 0);
    write_varint(&buffer, table->created_ms);
    attribute_write(&buffer, table->tags);
    attribute_write(&buffer, table->echoed);
    for (uint32_t i = 0; i < table->index_count; i++) {
        write_varint(&buffer, table->indexes[i].throughput.reads);
        write_varint(&buffer, table->indexes[i].throughput.writes);
    }
    if (format >= TABLE_FORMAT_EXTENDED) {
        write_sized(&buffer, table->retired_ids);
        for (uint32_t i = 0; i < table->index_count; i++) {
            write_u64(&buffer, table->indexes[i].previous_id);
        }
    }
    if (format >= TABLE_FORMAT_HISTORY) {
        write_origin(&buffer, table);
    }
    if (format >= TABLE_FORMAT_GLOBAL) {
        write_sized(&buffer, table->holds);
        write_varint(&buffer, table->published_revision);
    }
    if (table->grows) {
        write_sized(&buffer, table->retired_splits);
        split_write(&buffer, table->plan);
        write_varint(&buffer, table->plan_index);
        for (uint32_t i = 0; i < table->index_count; i++) {
            write_sized(&buffer, table->indexes[i].splits);
        }
    }
    if (format == TABLE_FORMAT_TAGGED) {
        write_sized(&buffer, other_fields);
    }
    return arena_adopt(arena, &buffer);
}

/* ---- decoding ---- */

static uint32_t read_between(struct reader *reader, uint32_t min, uint32_t max) {
    const uint64_t number = read_varint(reader);
    reader->failed = reader->failed || number < min || number > max;
    return reader->failed ? min : (uint32_t)number;
}

static struct table_index read_index(struct reader *reader, bool is_first, enum table_format format) {
    struct table_index index = {0};
    index.kind = (enum index_kind)(is_first ? read_between(reader, INDEX_PRIMARY, INDEX_PRIMARY)
                                            : read_between(reader, INDEX_LOCAL, INDEX_GLOBAL));
    index.name = read_sized(reader);
    index.id = read_u64(reader);
    const uint32_t parts_max = format >= TABLE_FORMAT_EXTENDED && index.kind == INDEX_GLOBAL ? KEY_PARTS_MAX : 1;
    index.partition_key_count = parts_max > 1 ? read_between(reader, 1, parts_max) : 1;
    index.key_count = read_between(reader, index.partition_key_count, index.partition_key_count + parts_max);
    for (uint32_t i = 0; i < index.key_count; i++) {
        index.keys[i].name = read_sized(reader);
        index.keys[i].type = (enum attribute_type)read_between(reader, ATTRIBUTE_STRING, ATTRIBUTE_BINARY);
    }
    index.projection = (enum projection_type)read_between(reader, PROJECTS_ALL, PROJECTS_KEYS);
    index.included = attribute_read(reader);
    index.added_in = read_varint(reader);
    index.deleted_in = read_varint(reader);
    return index;
}

static void read_rest(struct reader *reader, struct table *table) {
    table->finished_version = read_varint(reader);
    table->is_deleting = read_between(reader, 0, 1) != 0;
    table->is_protected = read_between(reader, 0, 1) != 0;
    table->created_ms = read_varint(reader);
    table->tags = attribute_read(reader);
    table->echoed = attribute_read(reader);
    for (uint32_t i = 0; i < table->index_count; i++) {
        table->indexes[i].throughput.reads = read_varint(reader);
        table->indexes[i].throughput.writes = read_varint(reader);
    }
}

static void read_extension(struct reader *reader, struct table *table) {
    table->retired_ids = read_sized(reader);
    reader->failed |= table->retired_ids.size % sizeof(uint64_t) != 0;
    for (uint32_t i = 0; i < table->index_count; i++) {
        table->indexes[i].previous_id = read_u64(reader);
    }
}

static void read_splits(struct reader *reader, struct table *table) {
    table->retired_splits = read_sized(reader);
    table->plan = split_read(reader);
    table->plan_index = read_between(reader, 0, table->index_count - 1);
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct view splits = table->indexes[i].splits = read_sized(reader);
        reader->failed |=
            splits.size % SPLIT_BYTES != 0 || splits.size / SPLIT_BYTES + table->bucket_count > BUCKETS_MAX;
    }
}

static void read_origin(struct reader *reader, struct table *table) {
    table->origin.stage = (enum snapshot_stage)read_between(reader, SNAPSHOT_COMPLETE, SNAPSHOT_INDEXING);
    table->origin.source = read_sized(reader);
    table->origin.table_name = read_sized(reader);
    table->origin.time_us = read_varint(reader);
    table->origin.source_id = read_varint(reader);
    table->backup.name = read_sized(reader);
    table->backup.definition = read_sized(reader);
    table->backup.expires_ms = read_varint(reader);
    table->backup.bytes = read_varint(reader);
}

struct table *table_decode(struct view bytes, struct arena *arena) {
    struct reader reader = reader_of(bytes);
    struct table *table = ARENA_ARRAY(arena, struct table, 1);
    *table = (struct table){0};
    const enum table_format format = (enum table_format)read_between(&reader, TABLE_FORMAT, TABLE_FORMAT_TAGGED);
    table->grows = format == TABLE_FORMAT_GROWING;
    if (format >= TABLE_FORMAT_HISTORY) {
        table->grows = read_between(&reader, 0, 1) != 0;
        table->recovery_days = read_between(&reader, 0, UINT8_MAX);
        table->snapshot_count = read_between(&reader, 0, UINT32_MAX);
        table->history_epoch = read_varint(&reader);
    }
    if (format >= TABLE_FORMAT_GLOBAL) {
        table->replicas = replica_set_read(&reader, arena);
    }
    table->name = read_sized(&reader);
    reader_require(&reader, !table_is_global(table) || table_own_replica(table) != NULL);
    table->bucket_count = read_between(&reader, 1, BUCKETS_MAX);
    table->version = read_varint(&reader);
    table->rebuilt_in = read_varint(&reader);
    table->stream.began_ms = read_varint(&reader);
    table->stream.view = (enum stream_view)read_between(&reader, STREAM_BOTH_IMAGES, STREAM_OLD_IMAGE);
    table->stream.is_enabled = read_between(&reader, 0, 1) != 0;
    table->ttl_attribute = read_sized(&reader);
    table->index_count = read_between(&reader, 1, INDEXES_MAX);
    table->indexes = ARENA_ARRAY(arena, struct table_index, table->index_count + 1);
    for (uint32_t i = 0; i < table->index_count; i++) {
        table->indexes[i] = read_index(&reader, i == 0, format);
    }
    if (format == TABLE_FORMAT_TAGGED) {
        decode_schema_fields(&reader, table);
    }
    if (reader_left(&reader) > 0) {
        read_rest(&reader, table);
        if (format >= TABLE_FORMAT_EXTENDED) {
            read_extension(&reader, table);
        }
        if (format >= TABLE_FORMAT_HISTORY) {
            read_origin(&reader, table);
        }
        if (format >= TABLE_FORMAT_GLOBAL) {
            table->holds = read_sized(&reader);
            table->published_revision = read_varint(&reader);
        }
        if (table->grows) {
            read_splits(&reader, table);
        }
        if (format == TABLE_FORMAT_TAGGED) {
            decode_other_fields(&reader, table);
        }
    }
    return reader_finished(&reader) ? table : NULL;
}
