/* Decides which node should coordinate an operation; claims.h keeps that safe while the nodes disagree. The writes of a
 * key go to its first reachable replica, whose lock puts them in one order. Any replica can coordinate a read, or a
 * write that only adds versions beside those that it has not seen, such as GRAMME.PUT. */
#ifndef GRAMME_CORE_HANDOVER_ROUTER_CHOICE_H
#define GRAMME_CORE_HANDOVER_ROUTER_CHOICE_H

#include "shared/origin.h"

/* Whether the write may be tried at a second node although the first may have applied it (relay_leases.h). */
bool operation_is_repeatable_write(const struct operation *operation);
bool router_needs_first_replica(const struct shard *shard, const struct operation *operation);
/* Returns the coordinator's index in the preference list, or -1. `tried` has a bit for each index to leave out. */
int router_choose_owner(const struct shard *shard, const struct ring *ring, const struct operation *operation,
                        struct partition partition, uint64_t tried);
/* Whether this node coordinates the partition's writes, as far as it knows. */
bool router_is_first(const struct shard *shard, struct partition partition);
/* False if this node must not assign versions, because its clock is off or its store has failed. */
bool router_may_stamp(const struct shard *shard);
/* Whether this node may coordinate as a fallback when no replica is reachable. */
bool router_may_stand_in(const struct shard *shard, const struct operation *operation, struct partition partition);
/* Whether this node may coordinate an operation that another node has forwarded. */
bool router_may_take_over(const struct shard *shard, const struct operation *operation, struct partition partition);
/* Whether this node is fit to coordinate reads. */
bool router_may_read(const struct shard *shard);

#endif
