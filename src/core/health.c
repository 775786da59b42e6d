#include "core/health.h"

#include "core/shard.h"
#include "links/lane.h"
#include "members/data_loss.h"
#include "repair/readiness.h"
#include "replica/hint_count.h"
#include "replica/informed.h"
#include "replica/replica.h"
#include "replica/trees.h"
#include "shared/shard_state.h"

struct shard_health shard_health(const struct shard *shard) {
    const struct trees *trees = shard->trees;
    return (struct shard_health){
        .members_missing = lanes_awaited_members(shard) - lanes_reachable_members(shard),
        .uninformed = replica_uninformed_count(shard),
        .trees_in_doubt = trees->count[TREE_IN_DOUBT],
        .owned = trees->owned,
        .met = informed_count(shard),
        .hints_uncounted = shard->hint_count->uncounted,
        .hints_held = shard->hint_count->held,
        .requests = shard_requests_under_way(shard),
        .readiness = shard->readiness->state,
    };
}

uint32_t shard_lost_partitions(const struct shard *shard) {
    return shard->data_loss->partitions_found;
}
