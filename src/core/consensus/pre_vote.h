/* Decides who should lead a partition (leader.h). None of this affects safety, apart from pre_vote_may_stand(). */
#ifndef GRAMME_CORE_CONSENSUS_PRE_VOTE_H
#define GRAMME_CORE_CONSENSUS_PRE_VOTE_H

#include "consensus/round.h"

/* Only a replica that reads use, and that is in sync, may begin a round. */
bool pre_vote_may_stand(const struct shard *shard, struct partition partition);
/* Whether `a` comes before `b` in the preference list. */
bool pre_vote_precedes(const struct shard *shard, struct partition partition, struct member_index a,
                       struct member_index b);
/* Finds the first reachable replica other than this one. */
bool pre_vote_find_successor(const struct shard *shard, struct partition partition, struct member_index *ret_member);
/* Whether this replica has just served a third one that it still reaches. The candidate may be cut off from that leader
 * alone, and the two would otherwise depose each other for as long as that lasts. A leader that yields is not
 * protected, because its earlier messages can trickle in over a congested link for seconds. */
bool pre_vote_protects_leader(const struct shard *shard, struct partition partition, struct member_index candidate);
/* A pre-vote waits for all reachable replicas until it `is_overdue`, because any of them may lead. */
enum round_verdict pre_vote_judge(const struct shard *shard, struct round *round, struct partition partition,
                                  bool is_overdue);

#endif
