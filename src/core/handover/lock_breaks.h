/* A handover keeps every lock valid, because the new coordinator waits for it. A *break* is an event after which a node
 * may have written a locked key without waiting. Each shard counts its breaks, and records the latest one that
 * concerns all locks, a partition, or a lock holder.
 *
 * A lock and its transaction each remember their shard's count, and the commit compares it. The count never goes back,
 * so a key that has left and returned does not look unmoved. */
#ifndef GRAMME_CORE_HANDOVER_LOCK_BREAKS_H
#define GRAMME_CORE_HANDOVER_LOCK_BREAKS_H

#include "handover/handover_state.h"

static inline uint64_t lock_breaks_count(const struct shard *shard) {
    return shard->handovers->breaks;
}

static inline void lock_breaks_add_pause(struct shard *shard) {
    shard->handovers->last_pause = ++shard->handovers->breaks;
}

static inline void lock_breaks_add_partition(struct shard *shard, struct partition partition) {
    shard->handovers->last_of_partition[partition.value] = ++shard->handovers->breaks;
}

static inline void lock_breaks_add_holder(struct shard *shard, struct member_index holder) {
    shard->handovers->last_of_member[holder.value] = ++shard->handovers->breaks;
}

/* Whether a break since that count concerns a lock in the partition at that holder, which may be this node. */
static inline bool lock_breaks_since(const struct shard *shard, uint64_t count, struct partition partition,
                                     struct member_index holder) {
    const struct handovers *handovers = shard->handovers;
    return handovers_were_paused(shard) || handovers->last_pause > count ||
           handovers->last_of_partition[partition.value] > count || handovers->last_of_member[holder.value] > count;
}

#endif
