/* The streams of a table. Only the latest one can be enabled. One that has ended stays readable for a day, because its
 * records stay in the buckets, under the time at which it began. The definition lists those in `ended_streams`:
 *
 *     ended streams = (varint began, varint ended, u8 view, varint buckets)*      the latest first
 *
 * The functions that change a table only edit its definition. The caller must raise the version, and store it. */
#ifndef GRAMME_TABLES_STREAMS_STREAMS_H
#define GRAMME_TABLES_STREAMS_STREAMS_H

#include "tables/table.h"

struct stream_entry {
    uint64_t began_ms;
    uint64_t ended_ms; /* 0: it is enabled, or release 0.6.0 has disabled it */
    enum stream_view view;
    uint32_t bucket_count; /* later buckets have none of its records */
};

struct stream_list {
    struct stream_entry *all;
    size_t count;
};

bool ended_streams_are_valid(struct view ended_streams);
/* The streams that can be read now, the latest first. */
struct stream_list streams_readable(const struct table *table, uint64_t now_ms, struct arena *arena);

/* Does nothing if the latest stream has ended already. */
void stream_end(struct table *table, uint64_t now_ms, struct arena *arena);
/* Ends the latest stream. The new one is named by `began_ms`, or by a later time if the clocks disagree. */
void stream_begin(struct table *table, enum stream_view view, uint64_t began_ms, uint64_t now_ms, struct arena *arena);

#endif
