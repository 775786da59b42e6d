/* The census: what the whole cluster has, told by any one of its nodes. Most applications know one address, and what
 * they clear or count by SCAN, KEYS and DBSIZE there must not be a part of it.
 *
 *      front --ask--> census --+-- share of each own shard ----------------------------> listing.h
 *                       ^      +-- share of another node --link--> its census --mail--> its shards
 *                       |
 *                       +-- put together: fewer than R sure of some partition? others are asked for it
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
 * many partitions one question is about goes by how many keys this node has in its own.
 *
 * The same way leads to all threads of this region, for PUBSUB, the texts of scripts, and commands such as CLIENT
 * PAUSE. SCRIPT LOAD and SCRIPT FLUSH also go to one node of each other region, which passes them on. The client does
 * not wait for that. */
#ifndef GRAMME_CORE_QUERIES_CENSUS_H
#define GRAMME_CORE_QUERIES_CENSUS_H

#include "queries/listing.h"
#include "ring/regions.h"

void census_init(struct shard *shard);
void census_release(struct shard *shard);

/* An OPERATION_LIST of any kind: of a front, of another shard, of another node. */
void census_asked(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Asks the threads of the region's reachable nodes. The result's object has their sized answers. */
void census_ask_region(struct shard *shard, struct region region, struct view question, const struct origin *origin);

#endif
