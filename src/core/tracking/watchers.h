/* The serving end of the trackers' streams (streams.h). A *watcher* is one such stream, with the keys and prefixes that
 * this replica watches for it.
 *
 * Invariant: while a watch exists, this replica's copy has the watched version or is being loaded to check that. If the
 * replica cannot keep this up, it ends the watches of the partition, or resets the stream. */
#ifndef GRAMME_CORE_TRACKING_WATCHERS_H
#define GRAMME_CORE_TRACKING_WATCHERS_H

#include "tracking/tracking_state.h"

void watchers_init(struct shard *shard);
void watchers_release(struct shard *shard);
void watchers_tick(struct shard *shard);
void watchers_receive(struct shard *shard, const struct message_tracking *message);

/* The copy is about to be replaced by the object, or to be evicted if that is NULL. */
void watchers_on_store(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                       const struct object *object);
/* These two report expiries under prefixes. Trackers time the expiry of watched keys themselves. */
void watchers_on_read(struct shard *shard, struct view key, struct view object_bytes);
void watchers_report_expiries(struct shard *shard);

/* Fires up to `count` of the watches that the functions below have ended, and returns whether more are left. */
bool watchers_fire_ending(struct shard *shard, uint32_t count);

/* Any key may have changed. */
void watchers_reset(struct shard *shard);

/* These end the watches of the partitions that may change unnoticed, and reset all subscriptions, whose trackers cannot
 * tell which keys are cached. They accept a shard that has never tracked anything. */
void watchers_on_peer_lost(struct shard *shard, struct member_index member);
void watchers_on_partition_lost(struct shard *shard, struct partition partition);
void watchers_on_new_ring(struct shard *shard);

#endif
