/* Decides when each partition is synced to another region (sync.h). A partition has at most one sync at a time for each
 * region. A handoff comes first, then refills and unshipped marks in turn, then the routine sync. */
#ifndef GRAMME_CORE_REGIONS_SYNC_SCHEDULE_H
#define GRAMME_CORE_REGIONS_SYNC_SCHEDULE_H

#include "regions/sync.h"

void sync_schedule_begin(struct shard *shard, struct destination *to);
void sync_schedule_tick(struct shard *shard, bool all_know_ring);
void sync_schedule_peer_lost(struct shard *shard, struct destination *to, struct member_index member);

/* See shipping_hand_off(). */
bool sync_schedule_hand_off(struct shard *shard, struct destination *to, struct partition partition);
/* The region's replicas have changed, or one of them may have lost what it has confirmed. */
void sync_schedule_forget_handoffs(const struct shard *shard, struct destination *to);

#endif
