/* Elects the leader of a partition (terms.h). A candidate first asks for pre-votes (pre_vote.h), so that it does not
 * disturb a leader that other replicas reach. It then collects promises for a new term from a majority, and takes the
 * greatest of their logs. A ballot keeps the ring that it began with.
 *
 * A voter that has crashed may have lost unsynced changes (leader.h), which only one other replica may still have. The
 * candidate then waits for every reachable replica, for up to a deadline.
 *
 * It also waits for the replicas that may still read under a lease (lease.h).
 *
 * Invariants:
 * - A candidate's own replica has promised its term before any other is asked.
 * - A promise is sent only when it is durable. */
#ifndef GRAMME_CORE_CONSENSUS_ELECTION_H
#define GRAMME_CORE_CONSENSUS_ELECTION_H

#include "consensus/terms.h"

/* For a replica that has just begun to stand. */
void election_begin(struct shard *shard, struct leader *leader);
void election_on_ballot(struct shard *shard, const struct source *source, struct view body);
void election_on_vote(struct shard *shard, const struct source *source, struct view body);

#endif
