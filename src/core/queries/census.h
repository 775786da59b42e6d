/* The census: what the whole cluster has, told by any one of its nodes. Most applications know one address, and what
 * they clear or count by SCAN, KEYS and DBSIZE there must not be a part of it. The node asks replicas for their
 * *shares* (listing.h) in rounds, until they cover every partition (census_plan.h), and then combines them.
 *
 * A key is told if a GET would find it. So each partition is asked of R of its owners, and of two copies the later one
 * says whether there is a key: an owner that was away, is slow or was wiped hides nothing, and brings nothing back. An
 * owner that may lack some of a partition counts for it only where all owners have spoken, as with reads. Of counts,
 * which cannot be merged, all owners in reach are asked, and the middle one is told; of two the greater.
 *
 * Only the first of those replicas lists its keys. The others are *verifiers*, and send their Merkle roots. A verifier
 * whose root equals the one from before the first replica's scan has nothing that the scan could miss, so it counts as
 * if it had listed the same keys. Any other verifier is then asked for its keys.
 *
 * A collection's copy can have the latest write and lack an earlier one, which may have emptied or filled it. If no
 * complete copy is as recent, the key is read like any other, which merges the copies.
 *
 * Keys are in the order of partitions, and of places within one. Each answer says how far it reaches; what is told is
 * what lies before the least of these places, which is the cursor: it depends on nobody, so a key that is there from
 * the first call to the last is told, once, whoever dies or comes back meanwhile and whichever node is asked next. How
 * many partitions one question is about goes by how many keys this node has in its own. */
#ifndef GRAMME_CORE_QUERIES_CENSUS_H
#define GRAMME_CORE_QUERIES_CENSUS_H

#include "shared/origin.h"
#include "wire/operations/listing_message.h"

/* Any question of the cluster but LISTING_THREADS. The result's object is a listing_answer. */
void census_begin(struct shard *shard, const struct listing_ask *ask, uint32_t deadline_ms,
                  const struct origin *origin);

#endif
