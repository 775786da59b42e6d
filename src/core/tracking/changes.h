/* Combines the replicas' reports of a change under a BCAST prefix into one invalidation. That is sent when all
 * reachable replicas have reported, or after a short time.
 *
 * Invariant: every report is followed by an invalidation. A client may have read the old value again from the replica
 * that reports last. */
#ifndef GRAMME_CORE_TRACKING_CHANGES_H
#define GRAMME_CORE_TRACKING_CHANGES_H

#include "tracking/tracking_state.h"

void tracking_changes_init(struct tracking_changes *changes);
void tracking_changes_release(struct tracking_changes *changes);

/* Takes TRACKING_STORED or TRACKING_EXPIRED. */
void tracking_changes_add(struct shard *shard, const struct message_tracking *report);
void tracking_changes_send_due(struct shard *shard);
/* The ticket of the oldest write that still waits; UINT64_MAX: none does. */
uint64_t tracking_changes_oldest(const struct shard *shard);

#endif
