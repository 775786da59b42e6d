#include "consensus/availability.h"

#include "consensus/log_store.h"
#include "consensus/terms.h"
#include "links/lane.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"

/* Longer than a candidate rests between two elections. */
enum { OUTVOTED_MS = 200 };

static bool cannot_vote(const struct shard *shard, struct partition partition) {
    return ring_is_owner(shard->ring, partition, shard->self) &&
           (!acceptor_is_in_sync(shard, partition) || shard->has_failed_store || shard->log_store->is_stalled);
}

static bool reaches_most(const struct shard *shard, struct partition partition, const struct member_index *replicas,
                         uint32_t count, uint64_t non_voters) {
    uint32_t voters = 0;
    for (uint32_t place = 0; place < count; place++) {
        const bool counts = member_index_equal(replicas[place], shard->self)
                                ? !cannot_vote(shard, partition)
                                : peer_is_reachable(shard, replicas[place], partition);
        voters += counts && (non_voters >> place & 1) == 0 ? 1 : 0;
    }
    return 2 * voters > count;
}

bool availability_reaches_majority(const struct shard *shard, const struct ring *ring, struct partition partition,
                                   uint64_t non_voters) {
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(ring, partition, &other_count);
    return reaches_most(shard, partition, ring_preference(ring, partition), ring_replica_count(ring), non_voters) &&
           (other_count == 0 || reaches_most(shard, partition, others, other_count, 0));
}

/* Only an election shows that a reachable replica cannot vote. A node that has just returned has no opinion yet. */
enum reason availability_reason(const struct shard *shard, struct partition partition) {
    const struct leader *leader = leader_find(shard, partition);
    if (cannot_vote(shard, partition)) {
        return REASON_NO_VOTE;
    }
    const bool was_outvoted = leader != NULL && leader->outvoted_at.ns != 0 && !leader_serves(shard, partition) &&
                              !shard_has_elapsed(shard, leader->outvoted_at, OUTVOTED_MS);
    const bool lacks_majority = was_outvoted || !availability_reaches_majority(shard, shard->ring, partition, 0);
    return lacks_majority && !missed_writes_expect_peers(shard) ? REASON_NO_MAJORITY : REASON_NOT_LEADER;
}

void availability_check_leader(struct shard *shard, struct partition partition, uint64_t non_voters) {
    struct leader *leader = leader_find(shard, partition);
    if (leader_serves(shard, partition) && !availability_reaches_majority(shard, shard->ring, partition, non_voters)) {
        term_end_without_majority(shard, leader);
    }
}
