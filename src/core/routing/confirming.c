#include "routing/confirming.h"

#include "consensus/acceptor.h"
#include "links/lane.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

bool confirming_is_possible(const struct shard *shard, const struct ring *ring, struct partition partition) {
    return ring == shard->ring && replica_role(shard, partition) == ROLE_HOLDER &&
           acceptor_of(shard, partition) != NULL && acceptor_is_in_sync(shard, partition);
}

bool confirming_accepts(const struct shard *shard, const struct ring *ring, struct partition partition,
                        const struct peer *leader, uint64_t term_counter) {
    const struct term term = {term_counter, leader->id, leader->run};
    ENSURE(term_counter != 0);
    return confirming_is_possible(shard, ring, partition) &&
           term_compare(&acceptor_of(shard, partition)->promise, &term) <= 0;
}
