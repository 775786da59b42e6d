/* When the first replica of a partition has to scan each segment of it: to purge tombstones, expired values and version
 * entries (repair/reaper.h), or to count the keys that have expired. A write brings its segment's times forward, and a
 * scan, or *pass*, replaces them with what it finds. The times survive restarts (shared/summary.h).
 *
 * An expired key is purged only minutes later. So that DBSIZE need not wait for that, a partition counts the stored
 * keys whose expiry time is at most `counted_ms`. A pass raises that time, and reads the segments with an expiry in
 * between.
 */
#ifndef GRAMME_CORE_REPLICA_DUE_H
#define GRAMME_CORE_REPLICA_DUE_H

#include "base/figure.h"
#include "shared/hash_tree.h"
#include "version/fold.h"

struct shard;

enum {
    DUE_TOMBSTONES_MS = 5000,  /* from a deletion to the pass that purges it */
    DUE_EXPIRED_MS = 60000,    /* the least time between two purges of a segment's expired values */
    DUE_MARGIN_MS = 2 * 60000, /* from an expiry to its purge: twice the clock error that a coordinator may have */
    /* A write makes its segment due if the key has this many version entries to prune. Fewer are left to the scrub, or
     * every overwrite after a restart would cost a purge. */
    DUE_PRUNABLE_ENTRIES = 4,
};

/* The scan that builds or scrubs a Merkle tree is a pass too. */
enum due_reader { DUE_REAPER, DUE_TREES, DUE_READERS };

/* Of one segment, or the earliest of a whole partition. 0 means none. */
struct due_time {
    uint64_t at_ms;     /* monotonic: when there may be something to purge */
    uint64_t oldest_ms; /* wall clock: the oldest known tombstone */
    uint64_t expiry_ms; /* wall clock: the first expiry that has not been counted */
    uint32_t purging;   /* of a segment: expired keys that a pass found ready for a purge, and that are still stored */
    bool prunes;        /* it is due for more than expiries, so its pass prunes every version entry that it can */
};

struct due_partition {
    bool is_first;             /* this shard is the first replica; otherwise nothing else here is maintained */
    struct due_time earliest;  /* of all its segments */
    struct due_time *segments; /* NULL until this shard has been the first replica */
    struct key_count *expired; /* by database; allocated with `segments` */
    uint64_t counted_ms;       /* wall clock */
    uint64_t next_count_ms;    /* monotonic: no pass raises `counted_ms` sooner */
    uint64_t retry_ms;         /* monotonic: segments that are still `purging` then become due again; 0: none is */
};

/* The current pass, or the last one. */
struct due_pass {
    struct partition partition;
    struct due_time found[HASH_TREE_SEGMENTS]; /* in the segments that it has read, and in writes since it began */
    bool skips[HASH_TREE_SEGMENTS];
    bool purges;
    uint64_t counting_ms; /* the new `counted_ms`, valid below `cursor` and in skipped segments; 0: it does not count */
    uint64_t cursor;
    uint64_t bytes; /* that it has read */
};

struct due {
    struct due_partition *partitions;
    struct due_pass passes[DUE_READERS];
    uint64_t *runs;          /* a bit for the tag of each member's current incarnation */
    uint64_t expired;        /* INFO's expired_keys */
    uint64_t counted_ms_max; /* of all partitions */
    uint64_t retry_ms;       /* the soonest of all partitions */
};

void due_init(struct shard *shard);
/* Makes segments due whose purge has failed. Makes everything due when the wall clock has been set far back. */
void due_tick(struct shard *shard);
/* The ring has changed, or a member has restarted. */
void due_runs_changed(struct shard *shard);
/* The partition's data is not what was written, or a pass has failed, so all of it must be read again. */
void due_look_again(struct shard *shard, struct partition partition);

/* ---- writes ---- */

void due_stored(struct shard *shard, struct partition partition, uint64_t place, struct view key,
                const struct object *object);
/* Maintains the count of expired keys. Every change of a record must be reported. */
void due_changed(struct shard *shard, struct partition partition, uint64_t place, struct view key,
                 const struct tree_change *change);
/* Counts an expired key for INFO when it is purged or overwritten. Only the key's coordinator counts it, so that the
 * counts of all nodes add up. */
void due_replaced(struct shard *shard, struct partition partition, struct key_life was, struct key_life is);

/* ---- passes ---- */

/* While nothing may be purged, a partition is due only if it has unread segments or uncounted expiries. */
bool due_is_due(const struct shard *shard, struct partition partition, bool may_purge);
void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition);
/* Limits the reaper's pass to the segments that are due, or soon will be. It still reads up to `gap_max` others between
 * two of those, where that is cheaper than another scan. */
void due_narrow_pass(struct shard *shard, bool may_purge, uint32_t gap_max);
/* The next range of key hashes that the reaper's pass must read, from that segment on. False if there is none. */
bool due_next_range(const struct shard *shard, uint32_t segment, uint64_t *ret_first, uint64_t *ret_last);
/* A pass reports every object that it reads, in the order of their places. */
void due_found(struct shard *shard, enum due_reader reader, uint64_t place, struct view key,
               const struct object *object);
/* The object's collection part may have something to forget; only the reaper finds out whether it has. */
bool due_part_may_forget(const struct object *object);
/* The reaper has found something to forget in the part, so the segment stays due until that is done. */
void due_found_part(struct shard *shard, uint64_t place, const struct object *object);
/* The reaper's pass has read `bytes` more, and will read nothing else below this place. */
void due_advance_pass(struct shard *shard, uint64_t place, size_t bytes);
void due_end_pass(struct shard *shard, enum due_reader reader);
/* Whether the reaper's pass should prune the object at that place. */
bool due_should_prune(const struct shard *shard, uint64_t place, const struct object *object);
/* An expired key has been purged. Its segment needs no further scan once all of them have been. */
void due_expired_key_purged(struct shard *shard, struct partition partition, uint64_t place);

/* ---- objects ---- */

/* Everything in the object is deleted, or has expired on every member's clock. */
bool due_is_reapable(const struct shard *shard, const struct object *object);
/* Moves the hybrid clock past an object whose purge would otherwise wait for the timestamp of a clock that was far
 * ahead and has been corrected. */
void due_pass_timestamp(struct shard *shard, const struct object *object);
/* For an object that can be purged: when the last of it expired, or 0 if it was deleted. */
struct wall_time due_last_expiry(const struct object *object);
/* The object is a collection that still stores elements which its TTL has hidden. */
bool due_part_has_expired(const struct object *object);
/* The object is a hash that lives on, and some of its fields have expired on every member's clock. */
bool due_has_fields_to_reclaim(const struct shard *shard, const struct object *object);
/* The counters that the reaper should fold; `latest` is NULL if there are none. */
struct fold due_fold(const struct shard *shard, const struct object *object);
/* The index of the next version entry to prune, starting at `from`, or the number of entries if there is none. */
uint32_t due_next_prunable(const struct shard *shard, const struct object *object, uint32_t from);
/* Whether the object has a format of release 0.2.0 that needs upgrade/conversion.h. */
bool due_needs_conversion(const struct object *object);

/* ---- metrics ---- */

/* The stored keys that are known to have expired. Only the first replica knows of any. */
struct key_count due_expired_keys(const struct shard *shard, struct partition partition, uint8_t database);
/* The partitions that have something to purge, now or after an expiry, and the age of their oldest tombstone. */
uint32_t due_partitions(const struct shard *shard);
uint64_t due_oldest_ms(const struct shard *shard);
void due_figures(const struct shard *shard, const struct figure_list *list);

#endif
