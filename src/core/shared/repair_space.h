/* Repairs and handoffs arrive in bursts, which could use up a disk's reserves between two measurements. A shard
 * therefore deducts them from the free space that was last measured, assuming that all shards take as much. */
#ifndef GRAMME_CORE_SHARED_REPAIR_SPACE_H
#define GRAMME_CORE_SHARED_REPAIR_SPACE_H

#include <stddef.h>

struct shard;

/* Returns false if the shard must refuse that many more bytes, for lack of disk space or memory. */
bool repair_space_take(struct shard *shard, size_t bytes, bool is_handoff);
/* Likewise for a repair that rewrites that much, but adds no more than it removes. It may use the last reserve. */
bool repair_space_take_to_free(struct shard *shard, size_t bytes);

#endif
