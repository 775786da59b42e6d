/* Decides when each partition is synced to another region (sync.h), and records the outcome. A partition has at most
 * one sync at a time for each region. A handoff comes first, then an unshipped mark, then the routine sync. */
#ifndef GRAMME_CORE_REGIONS_SYNC_SCHEDULE_H
#define GRAMME_CORE_REGIONS_SYNC_SCHEDULE_H

#include "regions/sync.h"

/*      NONE ---it is requested--> WANTED --its sync starts--> RUNNING --it succeeds--> DONE
 *                                   ^                            |                       |
 *                                   +---------it fails-----------+---the root changes----+
 *
 * sync_schedule_forget_handoffs() returns any state to NONE. */
enum handoff_state { HANDOFF_NONE, HANDOFF_WANTED, HANDOFF_RUNNING, HANDOFF_DONE };

struct sync_partition {
    struct instant not_before;
    enum handoff_state handoff;
    struct digest handed_off; /* the partition's root when its handoff sync began */
    bool is_running;
    bool is_routine_due;
    bool was_declined;
};

/* Of one destination. */
struct sync_schedule {
    struct sync_partition *partitions;
    uint32_t next_partition;
    uint32_t running;
    struct instant routine_at;
};

void sync_schedule_begin(struct shard *shard, struct destination *to);
void sync_schedule_tick(struct shard *shard, bool all_know_ring);
/* With no copies, the sync has failed. */
void sync_schedule_on_end(struct shard *shard, struct destination *to, const struct sync_plan *plan, uint32_t copies);
void sync_schedule_peer_lost(struct shard *shard, struct destination *to, struct member_index member);

/* See shipping_hand_off(). */
bool sync_schedule_hand_off(struct shard *shard, struct destination *to, struct partition partition);
/* The region's replicas have changed, or one of them may have lost what it has confirmed. */
void sync_schedule_forget_handoffs(const struct shard *shard, struct destination *to);

#endif
