/* Counts the partitions that lack a majority. Only the replicas in its home region vote on a linearizable key. */
#ifndef GRAMME_CORE_MEMBERS_GOSSIP_MAJORITIES_H
#define GRAMME_CORE_MEMBERS_GOSSIP_MAJORITIES_H

#include "members/gossip/data_loss.h"
#include "ring/regions.h"
#include "shared/member_set.h"

struct shard;

/* The partitions that have no majority until an unreachable member is back. A replica that is catching up needs all the
 * others before it can vote. */
uint32_t majorities_count_unavailable(const struct shard *shard, const struct member_set *reachable,
                                      bool counts_eventual_keys);
/* What would lose a majority if these members were declared dead too. */
enum loss_extent majorities_lost_with(const struct shard *shard, const struct member_set *lost);
/* What has lost a majority through the members that were declared dead since an earlier ring. */
enum loss_extent majorities_lost_since(const struct shard *shard, struct ring *before);
/* These return a bit for each region whose regional keys lose a majority: with the `lost` members, or with those that
 * have been declared dead since the ring `before`. */
uint8_t majorities_regions_lost_with(const struct shard *shard, const struct member_set *lost);
uint8_t majorities_regions_lost_since(const struct shard *shard, struct ring *before);
/* What a lost majority in the region affects, if the region is the home of any keyspace. */
enum loss_extent majorities_extent_in(const struct shard *shard, const struct ring *ring, struct region region);

#endif
