/* Carries tracking messages between any two shards of the cluster. Messages between two shards always take the same
 * path, so they keep their order. They can be lost without notice, which their numbers reveal. */
#ifndef GRAMME_CORE_TRACKING_TRANSPORT_H
#define GRAMME_CORE_TRACKING_TRANSPORT_H

#include "ring/member_number.h"
#include "tracking/tracking_state.h"

static inline struct shard_address transport_address(const struct shard *shard, struct member_index member,
                                                     uint32_t index) {
    return shard_address_of(ring_member_number(shard->ring, member), index);
}

static inline struct shard_address transport_own_address(const struct shard *shard) {
    return transport_address(shard, shard->self, shard->options.shard_index);
}

static inline bool transport_is_own_node(const struct shard *shard, struct shard_address address) {
    return address.value / LIMIT_SHARDS == ring_member_number(shard->ring, shard->self);
}

static inline bool transport_find_member(const struct shard *shard, struct shard_address address,
                                         struct member_index *ret_member) {
    return ring_find_numbered(shard->ring, address.value / LIMIT_SHARDS, ret_member);
}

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

/* Has tracking_settle() begin on the watches that are lost or ending. */
static inline void tracking_note_lost_watches(struct shard *shard) {
    shard->tracking->next_batch_at = shard_now(shard);
    transport_wake_at(shard, shard_now(shard));
}

#endif
