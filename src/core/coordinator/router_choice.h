/* Decides which node should coordinate an operation. One that needs a leader goes to the first reachable replica in the
 * order of members/leaders/preferred_leader.h, which leads or holds an election. A sloppy write goes to the first in
 * the preference list, so that the writes on one side of a network partition meet at one lock. Any replica can
 * coordinate a read without a leader. */
#ifndef GRAMME_CORE_COORDINATOR_ROUTER_CHOICE_H
#define GRAMME_CORE_COORDINATOR_ROUTER_CHOICE_H

#include "shared/origin.h"

bool router_needs_first_replica(const struct shard *shard, const struct operation *operation);
/* Returns the coordinator's index in the preference list, or -1. `tried` has a bit for each index to leave out. */
int router_choose_owner(const struct shard *shard, const struct ring *ring, const struct operation *operation,
                        struct partition partition, uint64_t tried);
/* False if this node must not assign versions, because its clock is off or its store has failed. */
bool router_may_stamp(const struct shard *shard);
/* Whether this node may coordinate as a fallback when no replica is reachable. */
bool router_may_stand_in(const struct shard *shard, const struct operation *operation, struct partition partition);
/* Whether this node may coordinate an operation that another node has forwarded. */
bool router_may_take_over(const struct shard *shard, const struct operation *operation, struct partition partition);
/* Whether this node is fit to coordinate reads. */
bool router_may_read(const struct shard *shard);
/* Whether this node's disk is too full for the operation, and a majority of the replicas has room. */
bool router_leaves_write_to_others(const struct shard *shard, const struct operation *operation,
                                   struct partition partition);

#endif
