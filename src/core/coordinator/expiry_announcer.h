/* Announces expiries (docs/internals/notifications.md). In each region, a partition's *announcer* is its first
 * reachable replica. It takes due keys from its queue (replica/expiry_queue.h), and reads each from R replicas, since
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
#ifndef GRAMME_CORE_COORDINATOR_EXPIRY_ANNOUNCER_H
#define GRAMME_CORE_COORDINATOR_EXPIRY_ANNOUNCER_H

#include "base/figure.h"
#include "shared/origin.h"
#include "shared/storage.h"

/* Starts or stops, as `shard->notify_flags` require. While it is stopped, it has no memory and does no work. */
void expiry_announcer_update(struct shard *shard);
void expiry_announcer_release(struct shard *shard);

void expiry_announcer_tick(struct shard *shard);
void expiry_announcer_on_alarm(struct shard *shard);
/* Answers an ORIGIN_EXPIRY. */
void expiry_announcer_answered(struct shard *shard, uint64_t token, const struct result *result);
/* The disk has read what a PARKED_EXPIRY_CHECK waited for. */
void expiry_announcer_on_loaded(struct shard *shard, uint64_t token);
/* MESSAGE_EXPIRY_PROGRESS. */
void expiry_announcer_on_progress(struct shard *shard, struct view body);
void expiry_announcer_on_scanned(struct shard *shard, uint64_t token, enum storage_status status,
                                 const struct storage_scanned *records, uint32_t count, bool is_end,
                                 uint64_t next_hash);

void expiry_announcer_figures(const struct shard *shard, const struct figure_list *list);

#endif
