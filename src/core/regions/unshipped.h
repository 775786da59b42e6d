/* Marks the segments in which this shard stores writes that another region may lack.
 *
 * The writes themselves are already on disk, so a backlog of any size needs only these marks, and a key that changes a
 * thousand times crosses once. The marks are not stored: a starting shard marks everything, and a sync of an unchanged
 * partition costs one round trip for each replica.
 *
 * Each shard reports the age of its oldest unshipped write to its neighbours. When it becomes unreachable, they mark
 * the partitions that have changed since then. A shard that no longer has the data for a mark passes the mark on.
 *
 * A write counts as shipped when every read in the other region finds it: N-R+1 replicas have it, or all reachable
 * ones. In the second case it is *under-replicated*, and its partition is marked again when another replica returns. */
#ifndef GRAMME_CORE_REGIONS_UNSHIPPED_H
#define GRAMME_CORE_REGIONS_UNSHIPPED_H

#include "links/lane.h"
#include "regions/shipping_types.h"
#include "shared/hash_tree.h"

struct destination;

struct unshipped_mark {
    struct instant since; /* 0: there is no mark */
    struct segment_set segments;
    uint64_t bytes;
};

/* A mark for data that this shard no longer has. It lasts until all reachable replicas have confirmed it. */
struct unshipped_handover {
    struct instant since; /* 0: there is none */
    struct instant began;
    uint64_t ring_version;
    uint32_t confirmed; /* a bit for each replica, in the order of that ring */
};

struct unshipped_partition {
    struct unshipped_mark waiting;
    struct unshipped_mark syncing; /* what the running sync has taken */
    struct unshipped_handover handover;
    struct instant under_replicated_since; /* 0: no write is */
    uint32_t reachable_replicas;           /* a bit for each that was reachable for all of those writes */
};

struct unshipped {
    struct unshipped_partition *partitions;
    /* These totals follow a new mark at once, and a removed one at the next tick. */
    struct instant oldest;
    uint64_t bytes;
    uint32_t count;
    bool has_under_replicated;
};

/* Marks all that this shard stores. */
void unshipped_begin(struct shard *shard, struct destination *to);
void unshipped_mark_all(struct shard *shard, struct destination *to, struct instant since);
void unshipped_mark_keys(struct shard *shard, struct destination *to, struct key_filter keys, struct instant since);
void unshipped_mark_puts(struct shard *shard, struct destination *to, struct view puts, struct instant since);
void unshipped_inherit(struct shard *shard, struct member_index neighbour);
/* Makes the other replicas ship what they have stored in the partition since then. */
void unshipped_hand_over(struct shard *shard, struct destination *to, struct partition partition, struct instant since);
/* Makes the other replicas responsible too for the partition's unshipped writes. */
void unshipped_data_lost(struct shard *shard, struct destination *to, struct partition partition);

/* The partition's writes from `since` on have that many copies. Returns false if they do not count as shipped. */
bool unshipped_accept_copies(struct shard *shard, struct destination *to, struct partition partition, uint32_t copies,
                             struct instant since);

/* A sync takes the partition's mark, and gives it back if it fails. */
const struct unshipped_mark *unshipped_take(struct unshipped *unshipped, struct partition partition);
void unshipped_settle(struct unshipped *unshipped, struct partition partition, bool is_shipped);
/* 0 if the partition has no mark. */
struct instant unshipped_since(const struct unshipped *unshipped, struct partition partition);

void unshipped_tick(struct shard *shard, struct destination *to);
void unshipped_report(struct shard *shard, struct instant oldest_entry);
void unshipped_receive(struct shard *shard, struct lane *from, struct view body);

#endif
