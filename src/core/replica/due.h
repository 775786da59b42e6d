/* When the first replica of a partition has to read its keys again: to purge tombstones, expired values and version
 * entries (repair/purge/reaper.h), to free expired values (repair/purge/expired_values.h), or to count the keys that
 * have expired.
 *
 * A key that will be due is *listed* in memory (replica/due_keys.h), and a *pass* reads just that key. If there is no
 * room, the key brings the times of its Merkle segment forward instead. A pass then scans the segment, lists what it
 * can, and sets the segment's times from the rest. Only the earliest time of each segment and its list survives a
 * restart (shared/summary.h).
 *
 * An expired key is purged only minutes later. So that DBSIZE need not wait for that, a partition counts the stored
 * keys whose expiry time is at most `counted_ms`. A pass raises that time, and scans the segments with an
 * unlisted expiry in between.
 *
 * Invariant: a stored key is due no sooner than its list entry or its segment. The `expiry_ms` of a listed key is exact
 * or 0, so the key can be counted without a read. */
#ifndef GRAMME_CORE_REPLICA_DUE_H
#define GRAMME_CORE_REPLICA_DUE_H

#include "base/figure.h"
#include "replica/due_keys.h"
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

struct due_partition {
    bool is_first;             /* this shard is the first replica or stands in; otherwise nothing here is maintained */
    bool stands_in;            /* for earlier replicas, which are unreachable */
    struct due_time earliest;  /* of all its segments and lists */
    struct due_time *segments; /* of the keys that are not listed; NULL until this shard has been the first replica */
    struct due_keys **lists;   /* by segment; allocated with `segments` */
    struct key_count *expired; /* by database; allocated with `segments` */
    uint64_t counted_ms;       /* wall clock */
    uint64_t next_count_ms;    /* monotonic: no pass raises `counted_ms` sooner */
    uint64_t next_free_ms;     /* monotonic: no pass begins sooner only to free values */
    uint64_t next_purge_ms;    /* monotonic: no pass purges sooner */
    uint32_t failed_purges;    /* passes that have found something to purge since a key was last purged */
    uint64_t retry_ms;         /* monotonic: segments that are still `purging` then become due again; 0: none is */
};

/* The current pass, or the last one. */
struct due_pass {
    struct partition partition;
    struct due_time found[HASH_TREE_SEGMENTS]; /* in the segments that it has read, and in writes since it began */
    bool skips[HASH_TREE_SEGMENTS];
    bool purges;
    bool frees;
    bool has_found_reapable;
    struct segment_set selected; /* the lists with keys that it counts or reads */
    uint32_t next_list;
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
    uint64_t free_retry_ms;  /* between two attempts to free a value; 0: purging works, so passes free nothing */
    size_t listed_bytes;
    uint64_t read_keys; /* by the reaper's passes */
};

void due_init(struct shard *shard);
void due_release(struct shard *shard);
/* Whether this replica does the first replica's counting and freeing. */
void due_stand_in(struct shard *shard, struct partition partition, bool stands_in);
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
/* How long a purge of the partition has been due; 0 if that is unknown. */
uint64_t due_overdue_ms(const struct shard *shard, struct partition partition);
void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition);
/* Limits the reaper's pass to the segments that are due, or soon will be. It still reads up to `gap_max` others between
 * two of those, where that is cheaper than another scan. */
void due_narrow_pass(struct shard *shard, bool may_purge, uint32_t gap_max);
/* The next range of key hashes that the reaper's pass must read, from that segment on. False if there is none. */
bool due_next_range(const struct shard *shard, uint32_t segment, uint64_t *ret_first, uint64_t *ret_last);
/* The next listed key that the reaper's pass must read, or NULL. The pass reads these after its ranges. */
const struct due_key *due_next_key(struct shard *shard);
/* The reaper's pass has read such a key. The object may be absent. */
void due_found_key(struct shard *shard, uint64_t place, struct view key, const struct object *object);
/* A pass reports every object that it scans, in the order of their places. */
void due_found(struct shard *shard, enum due_reader reader, uint64_t place, struct view key,
               const struct object *object);
/* The object's collection part may have something to forget; only the reaper finds out whether it has. */
bool due_part_may_forget(const struct object *object);
/* The reaper has found something to forget in the part, so the key stays due until that is done. */
void due_found_part(struct shard *shard, uint64_t place, struct view key, const struct object *object);
/* The reaper's pass has read `bytes` more, and will read nothing else below this place. */
void due_advance_pass(struct shard *shard, uint64_t place, size_t bytes);
void due_end_pass(struct shard *shard, enum due_reader reader);
/* Whether the reaper's pass should prune the object at that place. */
bool due_should_prune(const struct shard *shard, uint64_t place, struct view key, const struct object *object);
/* The key has been purged, and need not be read again. */
void due_purged(struct shard *shard, struct partition partition, uint64_t place, struct view key, bool had_expired);

/* ---- objects ---- */

/* Everything in the object is deleted, or has expired on every member's clock. */
bool due_is_reapable(const struct shard *shard, const struct object *object);
/* Whether the object has strings or elements that expire. A counter is hardly larger than a tombstone. */
bool due_may_free(const struct object *object);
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

/* ---- metrics ---- */

/* The stored keys that are known to have expired. Only the first replica knows of any. */
struct key_count due_expired_keys(const struct shard *shard, struct partition partition, uint8_t database);
/* The partitions that have something to purge, now or after an expiry, and the age of their oldest tombstone. */
uint32_t due_partitions(const struct shard *shard);
uint64_t due_oldest_ms(const struct shard *shard);
void due_figures(const struct shard *shard, const struct figure_list *list);

#endif
