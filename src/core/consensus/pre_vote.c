#include "consensus/pre_vote.h"

#include "consensus/log_store.h"
#include "links/lane.h"
#include "links/member_space.h"
#include "members/leaders/preferred_leader.h"
#include "members/membership/roster.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"

enum { PROTECTION_MS = 500 };

/* The replicas of another region have logs of their own. */
static bool moves_to_other_region(const struct shard *shard, struct partition partition) {
    uint32_t count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &count);
    return count > 0 && !ring_is_local(shard->ring, others[0]);
}

/* Any of the other replicas may be the only one with an unsynced change that this one has lost. */
static bool awaits_connections(const struct shard *shard, struct partition partition) {
    return acceptor_may_lack_unsynced(shard, acceptor_of(shard, partition)) && missed_writes_expect_peers(shard) &&
           !lanes_reach_all(shard);
}

/* Nobody else could serve the partition meanwhile, so the only replica goes on for as long as it can. */
static bool leaves_it_to_others(const struct shard *shard, struct partition partition) {
    if (ring_replica_count(shard->ring) == 1) {
        return clocks_await_peers(shard) && keyspace_table_has_linearizable(shard->options.keyspaces);
    }
    return shard->is_leaving || clocks_await_peers(shard) ||
           (load_disk_is_full(&shard->load) && member_space_others_suffice(shard, partition));
}

bool pre_vote_may_stand(const struct shard *shard, struct partition partition) {
    return acceptor_of(shard, partition) != NULL && ring_is_owner(shard->ring, partition, shard->self) &&
           ring_is_awaited(shard->ring, shard->self) && acceptor_is_in_sync(shard, partition) &&
           roster_has_heard(shard) && !shard->has_failed_store && !lanes_clock_is_off(shard) &&
           !leaves_it_to_others(shard, partition) && !peer_yields(shard, shard->self, partition) &&
           !shard->log_store->is_stalled && !moves_to_other_region(shard, partition) &&
           !awaits_connections(shard, partition);
}

bool pre_vote_precedes(const struct shard *shard, struct partition partition, struct member_index a,
                       struct member_index b) {
    for (uint32_t rank = 0; rank < ring_replica_count(shard->ring); rank++) {
        const struct member_index replica = preferred_leader_member(shard, partition, rank);
        if (member_index_equal(replica, a) || member_index_equal(replica, b)) {
            return !member_index_equal(replica, b);
        }
    }
    return false;
}

bool pre_vote_find_successor(const struct shard *shard, struct partition partition, struct member_index *ret_member) {
    for (uint32_t rank = 0; rank < ring_replica_count(shard->ring); rank++) {
        const struct member_index replica = preferred_leader_member(shard, partition, rank);
        if (!member_index_equal(replica, shard->self) && peer_is_reachable(shard, replica, partition)) {
            *ret_member = replica;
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
bool pre_vote_is_declined(const struct shard *shard, struct leader *leader, bool awaits_votes) {
    struct ballot_round *round = &leader->round;
    for (uint32_t declined = round->declined; declined != 0; declined &= declined - 1) {
        const uint32_t place = (uint32_t)__builtin_ctz(declined);
        struct member_index named;
        uint32_t named_place;
        const bool names_voter = ring_find_member(shard->ring, round->declined_for[place], &named) &&
                                 voters_find(&leader->voters, named, &named_place);
        if (names_voter && (round->granted & voter_bit(named_place)) != 0) {
            round->granted |= voter_bit(place);
            round->declined &= ~voter_bit(place);
        } else if ((names_voter && named_place == place) || !awaits_votes) {
            return true;
        }
    }
    return false;
}
