/* How a stream is laid out as the elements of one collection, in the order of their names:
 *
 *      name                        bytes
 *      (empty)                     the marker: the last id, once no entry has it
 *      id                          an entry: its fields and values, each with its size
 *      greatest id, tag, ...       a record: the stream's statistics, or part of a consumer group (stream_groups.h)
 *
 * Ids must never go back, so the last id has to outlive its entry. The marker also keeps an empty stream in existence.
 * Records are elements like any other, so they share the stream's lock, TTL, repair and backups. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_LAYOUT_H
#define GRAMME_TYPES_STREAMS_STREAM_LAYOUT_H

#include "types/collection.h"
#include "types/streams/stream_id.h"

/* A stream as it was stored when the command began. */
struct stream {
    struct collection *elements;
    struct span entries;     /* their ranks */
    struct stream_id newest; /* of the entries, or 0-0 */
    struct stream_id marked; /* in the marker, or 0-0 */
    struct stream_id last;   /* the greatest id that the stream is known to have had */
};

struct stream stream_of(struct collection *elements);
/* The rank of the first entry whose id is at least `id`, or with `is_after` greater than `id`. */
uint32_t stream_rank(const struct stream *stream, struct stream_id id, bool is_after);
/* The id of the oldest entry, or 0-0. */
struct stream_id stream_first_id(const struct stream *stream);
const struct item *stream_find(const struct stream *stream, struct stream_id id);
void stream_mark_last(struct collection *elements, struct stream_id last);
/* The bytes of an entry. Fields and values alternate in `strings`. */
struct view stream_entry_encode(const struct view *strings, size_t count, struct arena *arena);

/* ---- records ---- */

/* The values are stored. */
enum stream_record_tag { STREAM_RECORD_CURSOR = 'c', STREAM_RECORD_GROUP = 'g', STREAM_RECORD_STATISTICS = 's' };

static inline bool stream_name_is_entry(struct view name) {
    return name.size == STREAM_ID_BYTES;
}

static inline bool stream_name_is_record(struct view name) {
    return name.size > STREAM_ID_BYTES;
}

static inline bool stream_name_has_tag(struct view name, enum stream_record_tag tag) {
    return stream_name_is_record(name) && name.data[STREAM_ID_BYTES] == tag;
}

/* Starts a record's name, in a buffer that has room for `more_bytes` after the tag. */
struct buffer stream_record_name(enum stream_record_tag tag, size_t more_bytes, struct arena *arena);
/* The ranks of the records whose names start with the prefix. */
struct span stream_records(const struct collection *elements, struct view prefix);

/* Concurrent updates do not add up: the latest wins. Delivery does not depend on them. */
struct stream_statistics {
    uint64_t removed; /* entries; with the stream's length that makes XINFO's entries-added */
    struct stream_id max_deleted;
};

struct stream_statistics stream_statistics_of(const struct collection *elements);
void stream_set_statistics(struct collection *elements, struct stream_statistics statistics);

#endif
