/* Announces expiries (docs/internals/notifications.md). In each region, a partition's *announcer* is its first
 * reachable replica. It takes due keys from its queue (expiry/expiry_queue.h), and reads each from R replicas, since
 * it may have missed a renewal. It writes nothing.
 *
 *     standby --it is the first reachable replica--> paused --> announcing --an earlier replica is back--> standby
 *                                                      ^             |
 *                                                      +-------------+  a read fails, or the node was cut off
 *
 * The replicas tell each other how far a partition has been announced. The pause lasts until a new announcer has heard
 * that, and it resumes from there.
 *
 * Invariant: a partition's progress never passes an entry that is queued or being checked. */
#ifndef GRAMME_CORE_EXPIRY_EXPIRY_ANNOUNCER_H
#define GRAMME_CORE_EXPIRY_EXPIRY_ANNOUNCER_H

#include "base/figure.h"
#include "shared/origin.h"

/* Starts or stops, as `shard->notify_flags` require. While it is stopped, it has no memory and does no work. */
void expiry_announcer_update(struct shard *shard);
void expiry_announcer_release(struct shard *shard);

void expiry_announcer_tick(struct shard *shard);
/* MESSAGE_EXPIRY_PROGRESS. */
void expiry_announcer_on_progress(struct shard *shard, const struct source *source, struct view body);

void expiry_announcer_figures(const struct shard *shard, const struct figure_list *list);

#endif
