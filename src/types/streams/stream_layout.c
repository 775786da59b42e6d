#include "types/streams/stream_layout.h"

static uint32_t rank_of_name(const struct collection *elements, struct view name, bool is_after) {
    struct element_bound bound = {.side = is_after ? BOUND_AFTER_NAME : BOUND_BEFORE_NAME, .name = name};
    return collection_rank(elements, ORDER_BY_NAME, bound);
}

static struct view name_of_last(const struct stream *stream) {
    return span_count(stream->entries) > 0 ? collection_at(stream->elements, ORDER_BY_NAME, stream->entries.to - 1).name
                                           : VIEW("");
}

struct stream stream_of(struct collection *elements) {
    struct stream stream = {.elements = elements, .entries = {0, elements->count}};
    const struct item *marker = elements->count > 0 ? collection_find(elements, VIEW("")) : NULL;
    if (marker != NULL) {
        stream.marked = stream_id_of_name(marker->bytes);
        stream.entries.from = 1;
    }
    struct view last = name_of_last(&stream);
    if (stream_name_is_record(last)) {
        stream.entries.to = stream_rank(&stream, STREAM_ID_MAX, true);
        last = name_of_last(&stream);
    }
    stream.newest = stream_id_of_name(last);
    stream.last = stream_id_max(stream.marked, stream.newest);
    return stream;
}

uint32_t stream_rank(const struct stream *stream, struct stream_id id, bool is_after) {
    uint32_t rank = rank_of_name(stream->elements, stream_id_name(id, stream->elements->arena), is_after);
    return rank > stream->entries.from ? rank : stream->entries.from;
}

struct stream_id stream_first_id(const struct stream *stream) {
    if (span_count(stream->entries) == 0) {
        return STREAM_ID_MIN;
    }
    return stream_id_of_name(collection_at(stream->elements, ORDER_BY_NAME, stream->entries.from).name);
}

const struct item *stream_find(const struct stream *stream, struct stream_id id) {
    return collection_find(stream->elements, stream_id_name(id, stream->elements->arena));
}

void stream_mark_last(struct collection *elements, struct stream_id last) {
    (void)collection_set(elements, VIEW(""), stream_id_name(last, elements->arena));
}

struct view stream_entry_encode(const struct view *strings, size_t count, struct arena *arena) {
    size_t capacity = 0;
    for (size_t i = 0; i < count; i++) {
        capacity += strings[i].size + VARINT_BYTES_MOST;
    }
    struct buffer bytes = {.data = arena_take(arena, capacity), .capacity = capacity};
    for (size_t i = 0; i < count; i++) {
        write_sized(&bytes, strings[i]);
    }
    arena_shrink_last(arena, capacity, buffer_size(&bytes));
    return buffer_view(&bytes);
}

/* ---- records ---- */

struct buffer stream_record_name(enum stream_record_tag tag, size_t more_bytes, struct arena *arena) {
    size_t capacity = STREAM_ID_BYTES + 1 + more_bytes;
    struct buffer name = {.data = arena_take(arena, capacity), .capacity = capacity};
    write_u64(&name, UINT64_MAX);
    write_u64(&name, UINT64_MAX);
    write_u8(&name, (uint8_t)tag);
    return name;
}

struct span stream_records(const struct collection *elements, struct view prefix) {
    ENSURE(stream_name_is_record(prefix));
    uint8_t *end = arena_take(elements->arena, prefix.size);
    size_t size = prefix.size;
    memcpy(end, prefix.data, size);
    while (end[size - 1] == UINT8_MAX) { /* stops at the tag */
        size--;
    }
    end[size - 1]++;
    return (struct span){rank_of_name(elements, prefix, false), rank_of_name(elements, view_of(end, size), false)};
}

static struct view statistics_name(struct arena *arena) {
    struct buffer name = stream_record_name(STREAM_RECORD_STATISTICS, 0, arena);
    return buffer_view(&name);
}

struct stream_statistics stream_statistics_of(const struct collection *elements) {
    const struct item *record = collection_find(elements, statistics_name(elements->arena));
    struct stream_statistics statistics = {0};
    if (record != NULL) {
        struct reader reader = reader_of(record->bytes);
        statistics.removed = read_varint(&reader);
        statistics.max_deleted = stream_id_read(&reader);
    }
    return statistics;
}

void stream_set_statistics(struct collection *elements, struct stream_statistics statistics) {
    enum { BYTES_MAX = 3 * VARINT_BYTES_MOST };
    struct buffer bytes = {.data = arena_take(elements->arena, BYTES_MAX), .capacity = BYTES_MAX};
    write_varint(&bytes, statistics.removed);
    stream_id_write(&bytes, statistics.max_deleted);
    (void)collection_set(elements, statistics_name(elements->arena), buffer_view(&bytes));
}
