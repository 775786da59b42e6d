/* Carries an operation to another node or shard once the router has decided where it goes, and answers its origin
 * exactly once. router.h has the rules for retries, and declares the events that relays take. */
#ifndef GRAMME_CORE_ROUTING_RELAY_H
#define GRAMME_CORE_ROUTING_RELAY_H

#include "shared/origin.h"

/* Tries the partition's replicas in that ring, which may be another region's (region_choice.h). */
void relay_to_replica(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      struct partition partition, struct ring *ring);
void relay_to_member(struct shard *shard, const struct operation *operation, const struct origin *origin,
                     struct partition partition, struct member_index member);
/* `hopped`: another node has forwarded the operation to this one. */
void relay_to_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                    struct partition partition, uint32_t to_shard, bool hopped);

#endif
