/* Eviction without tombstones (docs/internals/eviction.md, models/evict.pml).
 *
 * For each keyspace and Merkle segment, a replica keeps a *horizon*: the greatest timestamp of anything that it has
 * evicted there. The horizon acts as a tombstone for every key that the replica does not have, and for no other.
 *
 *      absent  -- a copy arrives that was born after the horizon -->  present; its `after` is at least the horizon
 *      absent  -- any other unpinned copy arrives                -->  absent; the horizon covers that copy
 *      present -- it is chosen, or its lifetime is over          -->  absent; the horizon covers the copy
 *
 * Invariant: a replica that has stored a write either still has a copy that has seen it, or has a horizon or an `after`
 * that covers every copy which that write replaced. */
#ifndef GRAMME_CORE_REPLICA_CACHE_HORIZONS_H
#define GRAMME_CORE_REPLICA_CACHE_HORIZONS_H

#include "version/object.h"
#include "wire/repair/eviction_message.h"

struct shard;

struct partition_horizons {
    struct hybrid_time least;     /* of all its segments */
    struct hybrid_time *segments; /* NULL until the first eviction */
};

struct keyspace_horizons {
    struct partition_horizons *partitions;
    struct hybrid_time greatest; /* only this one is stored, and a restart gives it to every segment */
    /* The greatest that anti-entropy has sent or received. New keys start after it, so that a replica which has
     * restarted or adopted a horizon seldom has one that their coordinator does not know. */
    struct hybrid_time shared;
};

struct horizons {
    const struct keyspace_table *table;
    struct keyspace_horizons *keyspaces; /* in the order of the table */
    struct arena memory;
    struct hybrid_time greatest, shared; /* of all keyspaces */
    uint32_t adoptions[PARTITION_COUNT_MOST];
};

void horizons_init(struct shard *shard);
void horizons_release(struct shard *shard);
/* A keyspace that takes over keys from another inherits that keyspace's horizons. */
void horizons_follow_table(struct shard *shard);

/* False if the object can be stored as it is. */
static inline bool horizons_concern(const struct horizons *horizons, const struct object *object) {
    return horizons->greatest.value != 0 || lifetime_is_set(object->lifetime);
}

/* The least horizon that a replica needs once it has evicted the object. */
struct hybrid_time horizon_covering(const struct object *object);
struct hybrid_time horizons_at(const struct shard *shard, struct partition partition, struct view key);
/* The horizon that all segments of the key's partition have. It includes those that were adopted. */
struct hybrid_time horizons_least(const struct shard *shard, struct partition partition, struct view key);
/* The time after which a new copy of the key should be born. */
struct hybrid_time horizons_shared(const struct shard *shard, struct view key);
void horizons_raise(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon);
/* The object's lifetime once it knows of that horizon. It is pinned if the keyspace's policy requires that. */
struct lifetime lifetime_after(const struct keyspace *keyspace, const struct object *object,
                               struct hybrid_time horizon);
/* Asks the other replicas to evict the key too. */
void horizons_notify(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon);

/* The horizons for an anti-entropy message, in scratch memory. */
struct horizon_report horizons_share(struct shard *shard);
void horizons_hear(struct shard *shard, struct horizon_report report);
/* This replica has the same keys as a peer with those horizons. */
void horizons_adopt(struct shard *shard, struct partition partition, struct horizon_report report);
/* This shard has become a replica of the partition, and must accept its old keys. */
void horizons_clear(struct shard *shard, struct partition partition);

#endif
