/* Decides which region coordinates an operation. That is this node's own, unless the key's keyspace has a home region,
 * or this region has too few reachable nodes or has lost the partition, and another one can serve it (failover). A
 * regional key (ring/regional_key.h) is coordinated in its own region, or nowhere.
 *
 * Only the node where an operation begins decides, so an operation crosses between regions at most once. Each lock of a
 * transaction is such an operation, and is therefore taken in its key's region wherever the transaction runs. */
#ifndef GRAMME_CORE_COORDINATOR_REGIONS_REGION_CHOICE_H
#define GRAMME_CORE_COORDINATOR_REGIONS_REGION_CHOICE_H

#include "ring/regions.h"
#include "shared/origin.h"

/* The shard's ring as each region sees it, built on first use. */
struct region_rings {
    struct ring *of[LIMIT_REGIONS];
    struct instant asked_at[LIMIT_REGIONS]; /* when this shard last sent an operation there; 0: never */
};

void region_rings_clear(struct shard *shard);
/* The rings that these functions return are valid until the shard's ring changes. */
struct ring *region_ring(const struct shard *shard, struct region region);
/* The region whose replicas the ring names. It differs from the ring's home while that is being added or removed. */
struct region region_serving(const struct ring *ring);

/* The ring of the region that coordinates the operation's key; the shard's own ring for an operation without a key. */
struct ring *region_choose(const struct shard *shard, const struct operation *operation);
struct ring *region_choose_for_lock(const struct shard *shard, struct view key);
/* For an operation on a regional key: NULL, or the whole error if it cannot be served. `hopped` means that it came from
 * another node, and may not be forwarded again. */
const char *region_problem_of_key(const struct shard *shard, const struct operation *operation, bool hopped);
/* Every region has every key that is not regional, so a scan ignores home regions. */
struct ring *region_choose_for_scan(const struct shard *shard);
/* Whether all keys that a transaction names are coordinated in that ring. */
bool region_has_transaction(struct shard *shard, const struct ring *ring, const struct operation *operation);

/* A bit for each region that has coordinated a successful result; 0 in a cluster without regions. */
uint8_t regions_of_result(const struct shard *shard, const struct result *result);
/* The longest round trip to a reachable replica of the partition there; 0 for this node's region. */
uint32_t region_round_trip_ms(const struct shard *shard, struct region region, struct partition partition);

#endif
