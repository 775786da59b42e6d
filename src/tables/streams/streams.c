#include "tables/streams/streams.h"

#include "base/numbers.h"
#include "tables/growth/directory.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/records.h"

static void write_entry(struct buffer *buffer, const struct stream_entry *entry) {
    write_varint(buffer, entry->began_ms);
    write_varint(buffer, entry->ended_ms);
    write_u8(buffer, (uint8_t)entry->view);
    write_varint(buffer, entry->bucket_count);
}

/* Returns false at the end. */
static bool read_entry(struct reader *reader, struct stream_entry *ret_entry) {
    if (reader_left(reader) == 0) {
        return false;
    }
    const uint64_t began_ms = read_varint(reader);
    const uint64_t ended_ms = read_varint(reader);
    const uint8_t view = read_u8(reader);
    const uint64_t bucket_count = read_varint(reader);
    reader_require(reader, view <= STREAM_OLD_IMAGE && bucket_count <= BUCKETS_MAX);
    if (!reader->failed) {
        *ret_entry = (struct stream_entry){began_ms, ended_ms, (enum stream_view)view, (uint32_t)bucket_count};
    }
    return !reader->failed;
}

bool ended_streams_are_valid(struct view ended_streams) {
    struct reader reader = reader_of(ended_streams);
    struct stream_entry entry;
    while (read_entry(&reader, &entry)) {
    }
    return reader_finished(&reader);
}

static bool latest_lacks_entry(const struct table *table) {
    struct reader reader = reader_of(table->ended_streams);
    struct stream_entry first;
    return table->stream.began_ms != 0 && (!read_entry(&reader, &first) || first.began_ms != table->stream.began_ms);
}

static void add_stream(struct stream_list *list, struct stream_entry entry, struct arena *arena) {
    list->all = arena_grow(arena, list->all, list->count, sizeof(*list->all));
    list->all[list->count++] = entry;
}

/* After a loss, the directory may lack some splits. */
struct stream_list streams_readable(const struct table *table, uint64_t now_ms, struct arena *arena) {
    struct stream_list list = {0};
    struct stream_entry entry = {.began_ms = table->stream.began_ms,
                                 .view = table->stream.view,
                                 .bucket_count = table_follows_loss(table) ? BUCKETS_MAX : table_buckets(table)};
    if (latest_lacks_entry(table)) {
        add_stream(&list, entry, arena);
    }
    for (struct reader reader = reader_of(table->ended_streams); read_entry(&reader, &entry);) {
        if (now_ms < entry.ended_ms + STREAM_KEEPS_MS) {
            add_stream(&list, entry, arena);
        }
    }
    return list;
}

/* It also drops the entries that are a day old. */
void stream_end(struct table *table, uint64_t now_ms, struct arena *arena) {
    if (!latest_lacks_entry(table)) {
        return;
    }
    const struct stream_list list = streams_readable(table, now_ms, arena);
    struct buffer entries = {0};
    list.all[0].ended_ms = max_u64(now_ms, table->stream.began_ms);
    for (size_t i = 0; i < list.count; i++) {
        write_entry(&entries, &list.all[i]);
    }
    table->ended_streams = arena_adopt(arena, &entries);
    table->stream.is_enabled = false;
}

/* GetRecords takes a stream that is older than the table for that of a deleted table. */
void stream_begin(struct table *table, enum stream_view view, uint64_t began_ms, uint64_t now_ms, struct arena *arena) {
    stream_end(table, now_ms, arena);
    began_ms = max_u64(began_ms, max_u64(table->created_ms, table->stream.began_ms + 1));
    table->stream = (struct table_stream){began_ms, view, true};
}
