/* How far each partition's handover has come (handover.h). Locks depend on this state, but do not change it. */
#ifndef GRAMME_CORE_COORDINATOR_HANDOVER_STATE_H
#define GRAMME_CORE_COORDINATOR_HANDOVER_STATE_H

#include "coordinator/coordinator_state.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum handover_state { HANDOVER_NONE, HANDOVER_GIVING, HANDOVER_GIVEN, HANDOVER_TAKING };

struct handover {
    enum handover_state state;
    struct member_index peer; /* the other of the two coordinators */
    uint32_t yielding;        /* how many of the first replicas leave the partition to the next one */
    bool has_writes;          /* only during a check */
    struct list queue;
};

static inline struct handover *handover_find(const struct shard *shard, struct partition partition,
                                             enum handover_state state) {
    struct handover *all = shard->coordinator->handovers;
    return all != NULL && all[partition.value].state == state ? &all[partition.value] : NULL;
}

static inline bool handover_has_taken(const struct shard *shard, uint32_t ms) {
    return shard_now(shard).ns >= instant_after_ms(shard->coordinator->handovers_began, ms).ns;
}

/* Whether the new coordinator is still waiting for this node, whose locks are therefore still valid.
 * A commit that begins now must end before the new coordinator's time limit. */
static inline bool handover_is_awaited(const struct shard *shard, struct partition partition) {
    const struct handover *handover = handover_find(shard, partition, HANDOVER_GIVING);
    return handover != NULL && peer_is_reachable(shard, handover->peer, partition) &&
           !handover_has_taken(shard, shard->options.deadline_ms / 4);
}

#endif
