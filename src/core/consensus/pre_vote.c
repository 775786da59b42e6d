#include "consensus/pre_vote.h"

#include "consensus/acceptor.h"
#include "links/lane.h"
#include "members/roster.h"
#include "shared/shard_state.h"

enum { PROTECTION_MS = 500 };

bool pre_vote_may_stand(const struct shard *shard, struct partition partition) {
    return shard->has_leaders && acceptor_of(shard, partition) != NULL &&
           ring_is_owner(shard->ring, partition, shard->self) && ring_is_awaited(shard->ring, shard->self) &&
           acceptor_is_in_sync(shard, partition) && roster_has_heard(shard) && !shard->is_leaving &&
           !shard->has_failed_store && !lanes_clock_is_off(shard) && !clocks_await_peers(shard) &&
           !peer_yields(shard, shard->self, partition);
}

bool pre_vote_precedes(const struct shard *shard, struct partition partition, struct member_index a,
                       struct member_index b) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring) && !member_index_equal(replicas[place], b);
         place++) {
        if (member_index_equal(replicas[place], a)) {
            return true;
        }
    }
    return false;
}

bool pre_vote_find_successor(const struct shard *shard, struct partition partition, struct member_index *ret_member) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (!member_index_equal(replicas[place], shard->self) && peer_is_reachable(shard, replicas[place], partition)) {
            *ret_member = replicas[place];
            return true;
        }
    }
    return false;
}

bool pre_vote_protects_leader(const struct shard *shard, struct partition partition, struct member_index candidate) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    struct member_index leader;
    return acceptor->served_at.ns != 0 &&
           shard_now(shard).ns < instant_after_ms(acceptor->served_at, PROTECTION_MS).ns &&
           ring_find_member(shard->ring, acceptor->promise.node, &leader) && !member_index_equal(leader, candidate) &&
           !member_index_equal(leader, shard->self) && peer_is_reachable(shard, leader, partition) &&
           !peer_yields(shard, leader, partition);
}

/* A voter declines in vain if the leader that it names has itself granted the pre-vote, and so leads no more. */
enum round_verdict pre_vote_judge(const struct shard *shard, struct round *round, struct partition partition,
                                  bool is_overdue) {
    const bool waits = !is_overdue && round_awaits_votes(shard, round, partition);
    for (uint32_t i = 0; i < round->count; i++) {
        struct voter *voter = &round->voters[i];
        struct member_index named;
        const struct voter *leader = voter->has_declined && ring_find_member(shard->ring, voter->leader, &named)
                                         ? round_find(round, named)
                                         : NULL;
        if (leader != NULL && leader->state == VOTER_GRANTED) {
            voter->state = VOTER_GRANTED;
            voter->has_declined = false;
        } else if (voter->has_declined && (leader == voter || !waits)) {
            return ROUND_LOST;
        }
    }
    return waits ? ROUND_OPEN : round_judge(shard, round, partition);
}
