/* Client-side caching across the cluster (docs/internals/tracking.md, models/tracking.pml).
 *
 *     front ---API--> streams.h <==== transport.h ====> watchers.h <-- every change of a replica's copy
 *       ^                 |
 *       +--- changes.h <--+  BCAST only
 *
 * Invariant: a value that a tracking client has read is still current at a replica that watches it, or an invalidation
 * is on its way, or the stream to that replica is about to fail, which invalidates the value. */
#ifndef GRAMME_CORE_TRACKING_TRACKING_H
#define GRAMME_CORE_TRACKING_TRACKING_H

#include "shared/origin.h"
#include "shared/shard_state.h"

/* A shard that is being freed sends nothing for the sessions that it closes. */
void tracking_stop(struct shard *shard);
void tracking_release(struct shard *shard);

void tracking_receive(struct shard *shard, const struct source *source, struct view body);
void tracking_tick(struct shard *shard);
/* Delivers this shard's messages to itself, and sends the invalidations that are due. It must not run in the middle of
 * other work. */
void tracking_settle(struct shard *shard);

/* Spares invalidations the delay of the alarm. */
static inline void tracking_end_step(struct shard *shard) {
    if (shard->tracking != NULL) {
        tracking_settle(shard);
    }
}

void tracking_figures(const struct shard *shard, const struct figure_list *list);

#endif
