/* A log commits a write at a majority of the replicas, which merge it a little later. That is too little if W or PW is
 * larger, if reads of one replica must see the write, or if other regions must have it. It is also too little in a
 * region that is leaving, which hands off only its stores, and may have no leader again after a crash. The committed
 * delta is then also written to W nodes like a sloppy one (merge_write.h), and the reply waits for that. */
#ifndef GRAMME_CORE_COORDINATOR_LOG_EXTRA_COPIES_H
#define GRAMME_CORE_COORDINATOR_LOG_EXTRA_COPIES_H

#include "shared/origin.h"

/* `write` has the key, the client's quorums and its write scope. */
bool extra_copies_are_needed(const struct shard *shard, const struct operation *write);
/* Likewise, but only for the nodes of this region. */
bool extra_copies_are_local(const struct shard *shard, const struct operation *write);
/* The origin gets DONE when enough nodes have the delta. The caller must hold back `epoch` until then. */
void extra_copies_write(struct shard *shard, const struct operation *write, struct view delta, uint64_t epoch,
                        const struct origin *origin);

#endif
