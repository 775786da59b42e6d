/* Counts the partitions whose linearizable keys lack a majority. Only the replicas in a keyspace's home region vote. */
#ifndef GRAMME_CORE_MEMBERS_MAJORITIES_H
#define GRAMME_CORE_MEMBERS_MAJORITIES_H

#include "shared/member_set.h"

struct shard;

/* The partitions that have no majority until an unreachable member is back. A replica that is catching up needs all the
 * others before it can vote. */
uint32_t majorities_count_unavailable(const struct shard *shard, const struct member_set *reachable);
/* The partitions of which a majority would be dead if these members were declared dead too. */
uint32_t majorities_count_lost(const struct shard *shard, const struct member_set *lost);
/* Whether the members that were declared dead since an earlier ring have cost a partition its majority. */
bool majorities_were_lost_since(const struct shard *shard, struct ring *before);

#endif
