/* Lets a sync (sync_walk.h) deliver a write that a cache evicted before it was shipped. Such a write leaves nothing to
 * ship, and the target would keep the value that it replaced.
 *
 * The target lists its keys that the sender's greatest horizon could cover. For each one that the sender lacks and
 * whose own horizon does cover it, the sender ships a placeholder. Every replica that stores it evicts the key.
 *
 * Within a region the target lists all its cache keys. A replica that is catching up may have adopted the sender's
 * horizons in a first sync. In the second one it leaves out the keys that know those horizons. */
#ifndef GRAMME_CORE_REPLICA_CACHE_MISSED_EVICTIONS_H
#define GRAMME_CORE_REPLICA_CACHE_MISSED_EVICTIONS_H

#include "shared/shard_state.h"
#include "wire/regions/region_message.h"

/* At the target: appends the key to the list if the question asks for it. */
void missed_evictions_list(struct shard *shard, struct buffer *list, struct view key, struct view object,
                           const struct message_sync *question);

/* At the sender, for a listed key that it lacks: the placeholder in `shard->encoded`, or an empty view. */
struct view missed_evictions_placeholder(struct shard *shard, struct partition partition,
                                         const struct evictable_key *listed);

#endif
