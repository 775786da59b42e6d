/* A cluster-wide scan. Most applications know one address, so SCAN, KEYS and DBSIZE on any node must cover the whole
 * cluster. The node asks replicas for their *shares* (listing.h) in rounds, until these cover every partition
 * (census_plan.h), and then combines them.
 *
 * A key is listed if a GET would find it. Each partition therefore needs R replicas, and the latest copy of a key says
 * whether it exists. A replica that is catching up counts only if all replicas have answered, as in a read. Counts
 * cannot be merged, so DBSIZE asks all reachable replicas and takes the median.
 *
 * Only the first of those replicas lists its keys. The others are *verifiers*, and send their Merkle roots. A verifier
 * whose root equals the one from before the first replica's scan has nothing that the scan could miss, so it counts as
 * if it had listed the same keys. Any other verifier is then asked for its keys.
 *
 * A collection's copy can have the latest write and lack an earlier one, which may have emptied or filled it. If no
 * complete copy is as recent, the key is read like any other, which merges the copies.
 *
 * Keys are ordered by partition, and then by hash. Each share says how far it reaches. The reply has the keys before
 * the least of these positions, which is the next cursor. A cursor depends on no node, so a key that exists throughout
 * is returned once, whichever nodes fail or are asked. The node estimates from its own key counts how many partitions
 * to ask about. */
#ifndef GRAMME_CORE_QUERIES_CENSUS_H
#define GRAMME_CORE_QUERIES_CENSUS_H

#include "shared/origin.h"
#include "wire/operations/listing_message.h"

/* Any question of the cluster but LISTING_THREADS. The result's object is a listing_answer. */
void census_begin(struct shard *shard, const struct listing_ask *ask, uint32_t deadline_ms,
                  const struct origin *origin);

#endif
