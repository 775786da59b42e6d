/* Whether this shard has all of a partition that was acknowledged. It has once it has *met* every other replica since
 * the process began: their roots were equal, or a sync from that replica has ended (repair/exchange.h). Until then a
 * missing key may be a lost one.
 *
 * Invariant: if the disk lacks a write that this replica has acknowledged, and the node has seen any sign of that, then
 * the stored doubt (ring/doubt.h) or the engine's notes (rocksdb/damage.h) cover its partition. A partition enters the
 * doubt before the damaged record is removed, and leaves it after the repairs are written. A loss of unknown extent
 * makes the doubt total. */
#ifndef GRAMME_CORE_REPLICA_SYNC_INFORMED_H
#define GRAMME_CORE_REPLICA_SYNC_INFORMED_H

#include "base/figure.h"
#include "ring/doubt.h"
#include "ring/ring.h"
#include "ring/unsynced_keys.h"

struct shard;

struct informed {
    struct instant *met;           /* by partition: when it last met a replica, once it has met all; 0: not yet */
    uint8_t *met_with;             /* by partition: bit i: it has met the i-th replica since the process began */
    uint32_t met_count;            /* of the partitions that this shard holds */
    bool is_idle_settled;          /* see informed_settle_idle() */
    uint64_t rounds;               /* of exchange that this shard began */
    bool had_unsynced_keys;        /* `unsynced` was not empty at the start */
    struct unsynced_keys unsynced; /* the keys whose acknowledged writes a crash may have lost */
    bool *is_withheld;             /* by partition */
    uint32_t withheld_count;
    struct doubt doubt;                    /* as it is stored */
    struct partition_set doubted_at_start; /* of all shards */
};

void informed_init(struct shard *shard);

/* The partition's role changed; `is_filled`: it holds all that reads need from now on. */
void informed_adopt(struct shard *shard, struct partition partition, bool is_filled);
/* Fewer partitions are held than before: perhaps all that are left were met. */
void informed_check_doubt(struct shard *shard);
/* A shard that holds no partition has nothing to compare, but its doubt would make the whole node distrust its data
 * after every restart. Call this while all members are reachable, so that the ring is current. */
void informed_settle_idle(struct shard *shard);

/* This replica has all that the peer had. */
void informed_meet(struct shard *shard, struct partition partition, struct member_index peer);
/* N is 1: all that this node owns counts as met. */
void informed_meet_nobody(struct shard *shard);
/* This replica has lost some of the partition, or cannot verify that it is complete. It must meet all others again. */
void informed_forget(struct shard *shard, struct partition partition, bool is_loss);
/* The shard cannot tell which partitions a loss affects. If it restarts before it has caught up, it distrusts all. */
void informed_doubt_all(struct shard *shard);
/* Whether any record of the partition may have been missing when the process began. */
bool informed_started_incomplete(const struct shard *shard, struct partition partition);
bool informed_started_with_damage(const struct shard *shard);

/* A partition is withheld while this region may have lost writes that another region has (repair/region_recovery.h).
 * No copy of it in this region is read, and no replica of it is in sync. Nodes that are no replicas know that too. */
void informed_withhold(struct shard *shard, struct partition partition, bool is_withheld);
bool informed_is_withheld(const struct shard *shard, struct partition partition);
/* Whether the replica has met all others of its region, even if it is withheld. */
bool informed_equals_neighbours(const struct shard *shard, struct partition partition);

/* This replica has met every other one since the process began: what they had then is here. */
bool informed_has_met_all(const struct shard *shard, struct partition partition);
/* The partition has not met all owners yet, and that peer is one that is missing. */
bool informed_lacks(const struct shard *shard, struct partition partition, struct member_index peer);
/* Owned partitions of which all were met. */
uint32_t informed_count(const struct shard *shard);

/* For people and for monitoring. */
void informed_figures(const struct shard *shard, const struct figure_list *list);

#endif
