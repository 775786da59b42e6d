/* Consumer groups, as records of their stream (stream_layout.h). After the record's tag:
 *
 *      name                                        bytes
 *      'c', group                                  the cursor (stream_cursor.h)
 *      'g', sized group, 'a', consumer             varint ms when the consumer last got a pending entry, or 0
 *      'g', sized group, 'c', consumer             varint ms when the consumer was last seen
 *      'g', sized group, 'i', sized consumer, id   nothing; an index of the consumer's pending entries
 *      'g', sized group, 'p', id                   a pending entry: varint delivered ms, varint deliveries,
 *                                                  u64 actor and varint n of the entry's dot, consumer
 *
 * A consumer without an 'a' record got a pending entry when it was last seen.
 *
 * A write of a pending entry always writes its index record too, so both win against the same concurrent removals.
 *
 * Spans and everything that reads by rank must come before the command's first change (collection.h).
 *
 * RESTORE builds a group in a new collection with group_restore(), group_set_consumer() and group_set_pending(). DUMP
 * reads one with stream_of(), group_at(), group_progress(), group_consumer_at() and group_pending_at(). */
#ifndef GRAMME_TYPES_STREAMS_STREAM_GROUPS_H
#define GRAMME_TYPES_STREAMS_STREAM_GROUPS_H

#include "types/streams/stream_cursor.h"

/* For groups and consumers. Every pending entry repeats both names. */
enum { GROUP_NAME_BYTES_MAX = 512 };

struct stream_group {
    struct collection *elements;
    struct view name;
};

/* The ranks of the stream's groups, in order of name. */
struct span stream_groups(const struct stream *stream);
struct stream_group group_at(const struct stream *stream, uint32_t rank);
bool group_exists(const struct stream_group *group);
/* Whether the replica knows that it has missed writes. Any of them may have created a group. */
bool stream_may_lack_groups(const struct stream *stream);
/* This must be the command's first change. */
void group_destroy(const struct stream_group *group, const struct stream *stream);

/* ---- the cursor ---- */

struct stream_cursor group_cursor(const struct stream_group *group);
/* A move that delivers nothing. */
struct cursor_move group_move_to(const struct stream_group *group, struct stream_id reached, struct wall_time now);
void group_set_cursor(const struct stream_group *group, const struct stream_cursor *cursor,
                      const struct cursor_move *move);
/* Creates the group. `entries_read` may be ENTRIES_READ_UNKNOWN. */
void group_restore(const struct stream_group *group, struct stream_id last_delivered, int64_t entries_read);

struct group_progress {
    struct stream_id last_delivered; /* the group has delivered every entry up to here */
    int64_t entries_read;            /* or ENTRIES_READ_UNKNOWN */
    int64_t lag;
    bool has_lag;
};

struct group_progress group_progress(const struct stream_group *group, const struct stream *stream);
/* The cursor's `entries_read` after it has delivered these entries. */
int64_t group_count_delivery(const struct stream_cursor *cursor, const struct stream *stream,
                             const struct undelivered *delivered);

/* ---- consumers ---- */

struct group_consumer {
    struct view name;
    uint64_t seen_ms;   /* when it last tried to read or claim */
    uint64_t active_ms; /* when it last got a pending entry; 0: never */
};

struct span group_consumers(const struct stream_group *group);
struct group_consumer group_consumer_at(const struct stream_group *group, uint32_t rank);
bool group_has_consumer(const struct stream_group *group, struct view name);
void group_set_consumer(const struct stream_group *group, struct group_consumer consumer);
/* Records a read or a claim, and returns true if the consumer is new. Unless the consumer got a pending entry, its time
 * is stored at most once a second, so that polling a quiet stream seldom costs a write. */
bool group_see_consumer(const struct stream_group *group, struct view name, struct wall_time now, bool is_active);
/* Also removes the consumer's pending entries, and returns how many. This must be the command's first change. */
uint32_t group_remove_consumer(const struct stream_group *group, struct view name);

/* ---- pending entries ---- */

struct pending_entry {
    struct stream_id id;
    struct view consumer;
    uint64_t delivered_ms;
    uint64_t deliveries;
    struct dot added; /* of the stream's entry; optional */
};

/* The ranks of the pending entries in the range: those of one consumer, or all if `consumer` is NULL. */
struct span group_pending(const struct stream_group *group, const struct view *consumer, struct stream_range range);
/* Reads a record from either kind of span. Returns false for an index record that is out of date, as after two
 * concurrent claims. */
bool group_read_pending(const struct stream_group *group, const struct item *record, struct pending_entry *ret_entry);
/* `rank` is among the pending entries of all consumers. */
struct pending_entry group_pending_at(const struct stream_group *group, uint32_t rank);
bool group_find_pending(const struct stream_group *group, struct stream_id id, struct pending_entry *ret_entry);
void group_set_pending(const struct stream_group *group, const struct pending_entry *entry);
/* Returns false if the entry was not pending. */
bool group_remove_pending(const struct stream_group *group, struct stream_id id);

static inline int64_t idle_since(uint64_t ms, struct wall_time now) {
    return now.ms > ms ? (int64_t)(now.ms - ms) : 0;
}

/* ---- for code that handles whole collections of any kind ---- */

/* The bytes that the element must have in a copy of its collection. Only a group's cursor differs from the original. */
struct view element_bytes_for_copy(const struct element_source *source, const struct item *item);
/* Likewise for a copy that is made from several replicas. `merged` has their cursors of that name, and their context.
 */
struct view stream_cursor_bytes_for_copy(struct orset *merged, struct view name, struct orset *const *replicas,
                                         uint32_t count);
/* Whether a group is rewound because the replica lacks writes. The replica must then go on remembering that gap. */
bool stream_groups_lack_writes(struct orset *set);

#endif
