/* What a partition holds that is to be given back one day, as far as this shard is the one to see to that: bare
 * tombstones, values that have expired, entries of vectors whose actors have ended. Each object that is
 * written tells when it will be time to scan its segment of the partition; the reaper does, and proves that it may go
 * (repair/reaper.h). */
#ifndef GRAMME_CORE_REPLICA_DUE_H
#define GRAMME_CORE_REPLICA_DUE_H

#include "base/figure.h"
#include "ring/ring.h"
#include "shared/hash_tree.h"
#include "version/object.h"

struct shard;

enum {
    DUE_TOMBSTONES_MS = 5000, /* until a partition that holds something to reap or prune is looked through ... */
    DUE_EXPIRED_MS = 60000,   /* ... and one in which values expired, or will: at all times, where everything expires */
    DUE_MARGIN_MS = 2 * 60000, /* after an expiry: twice what a clock may be off and still coordinate */
};

/* Two read through partitions: the reaper, and who builds the hash trees of a start, which spares the reaper to read
 * all of it again. */
enum due_reader { DUE_REAPER, DUE_TREES, DUE_READERS };

/* What is due in one segment of a Merkle tree (shared/hash_tree.h), or in a whole partition. */
struct due_time {
    uint64_t at_ms;     /* monotonic: when it may hold something that this shard must purge; 0: never */
    uint64_t oldest_ms; /* civil time: of the oldest tombstone that is known; 0: none */
};

struct due_partition {
    struct due_time earliest;  /* of all its segments */
    struct due_time *segments; /* NULL until this shard has been its first replica */
};

/* What the present pass over a partition has found, or the last one. */
struct due_pass {
    struct partition partition;
    struct due_time found[HASH_TREE_SEGMENTS]; /* in the segments that it has read, and in writes since it began */
    bool skips[HASH_TREE_SEGMENTS];
};

struct due {
    struct due_partition *partitions;
    struct due_pass passes[DUE_READERS];
    uint64_t *runs;   /* a bit for each tag of a present run of a member */
    uint64_t expired; /* keys */
};

/* `live_runs` has one bit for the run tag of each running process. A process that has ended can share its tag with a
 * running one; its actors then count as live until that one ends too. */
static inline bool actor_has_ended(const uint64_t *live_runs, uint64_t actor) {
    uint16_t tag = actor_run_tag(actor);
    return (live_runs[tag / 64] >> (tag % 64) & 1) == 0;
}

void due_init(struct shard *shard);
/* An object of this shard's partitions was written. */
void due_stored(struct shard *shard, struct partition partition, struct view key, const struct object *object);
/* A key's object was replaced, or given back. INFO's expired_keys: one whose last value had expired by then, at the one
 * node that shows it (lanes_is_primary()), so that those of all nodes add up to the keys that expired. Nothing looks
 * for them the moment they expire, so it grows when their space is given back, or when they are written anew. */
void due_replaced(struct shard *shard, struct partition partition, struct key_life was, struct key_life is);
/* A member was met in another run: actors have ended. */
void due_runs_changed(struct shard *shard);
/* The partition's data is not what was written: what a pass found, or did not find, says nothing. */
void due_look_again(struct shard *shard, struct partition partition);

/* What is due until then is to be looked through now. While nothing can be reaped, a look at each partition only tells
 * what there is. */
uint64_t due_until_ms(const struct shard *shard, bool may_reap);
static inline bool due_is_due(const struct due *due, struct partition partition, uint64_t until_ms) {
    uint64_t at_ms = due->partitions[partition.value].earliest.at_ms;
    return at_ms != 0 && at_ms <= until_ms;
}
/* A pass over a partition: each object that it meets; at its end it is known anew what is due. */
void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition);
/* Limits the reaper's pass to the segments that are due by `until_ms`, or soon after. It still reads up to `gap_max`
 * others between two of those, where that is cheaper than another scan. */
void due_narrow_pass(struct shard *shard, uint64_t until_ms, uint32_t gap_max);
/* The next range of key hashes that the reaper's pass must read, from that segment on. False if there is none. */
bool due_next_range(const struct shard *shard, uint32_t segment, uint64_t *ret_first, uint64_t *ret_last);
void due_found(struct shard *shard, enum due_reader reader, struct view key, const struct object *object);
/* The object's collection part may have something to forget; only the reaper finds out whether it has. */
bool due_part_may_forget(const struct object *object);
/* The reaper has found that it has, so the partition stays due until that is done. */
void due_found_part(struct shard *shard, struct view key, const struct object *object);
void due_end_pass(struct shard *shard, enum due_reader reader);

/* All that the object holds is deleted, or has surely expired. */
bool due_is_reapable(const struct shard *shard, const struct object *object);
/* The next entry of the vector, from that place on, that is to be pruned; the count of entries when there is none. */
uint32_t due_next_prunable(const struct shard *shard, const struct object *object, uint32_t from);

/* For those who look: partitions in which there may be something to reap for this shard, and the age of the oldest
 * tombstone in them (it grows while a member is away, since nothing is reaped without it). */
uint32_t due_partitions(const struct shard *shard);
uint64_t due_oldest_ms(const struct shard *shard);

/* For people and for monitoring. */
void due_figures(const struct shard *shard, const struct figure_list *list);

/* Whether the object has a format of release 0.2.0 that needs upgrade/conversion.h. */
bool due_needs_conversion(const struct object *object);

#endif
