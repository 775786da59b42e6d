/* Carries tracking messages between any two shards of the cluster. Messages between two shards always take the same
 * path, so they keep their order. They can be lost without notice, which their numbers reveal. */
#ifndef GRAMME_CORE_TRACKING_TRANSPORT_H
#define GRAMME_CORE_TRACKING_TRANSPORT_H

#include "tracking/tracking_state.h"

static inline struct member_index address_member(struct shard_address address) {
    return (struct member_index){address.value / LIMIT_SHARDS};
}

static inline struct shard_address transport_own_address(const struct shard *shard) {
    return shard_address_of(shard->self.value, shard->options.shard_index);
}

/* A shard is connected only to those shards of a peer with which it shares a partition. False if it has none. */
bool transport_find_path(const struct shard *shard, struct partition *ret_path);
/* The address may be anything. */
bool transport_reaches(const struct shard *shard, struct shard_address address);
/* The key's reachable replicas, which may include this node. */
uint32_t transport_count_replicas(const struct shard *shard, struct view key);
/* Whether nothing has come from another node for that long. A shard of this node is never given up. */
bool transport_is_silent(const struct shard *shard, struct shard_address address, struct instant heard, uint32_t ms);
/* A message to this shard itself waits for tracking_settle(), so that sending never changes the caller's state. */
void transport_send(struct shard *shard, const struct message_tracking *message);
/* Makes sure that tracking_settle() runs by then. */
void transport_wake_at(struct shard *shard, struct instant due);

#endif
