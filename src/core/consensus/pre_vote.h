/* Decides who should lead a partition (terms.h). None of this affects safety, apart from pre_vote_may_stand(). */
#ifndef GRAMME_CORE_CONSENSUS_PRE_VOTE_H
#define GRAMME_CORE_CONSENSUS_PRE_VOTE_H

#include "consensus/terms.h"

/* Only a replica that reads use, and that is in sync, may stand or lead. */
bool pre_vote_may_stand(const struct shard *shard, struct partition partition);
/* Whether `a` comes before `b` in the order of members/leaders/preferred_leader.h. */
bool pre_vote_precedes(const struct shard *shard, struct partition partition, struct member_index a,
                       struct member_index b);
/* Finds the first reachable replica in that order, other than this one. */
bool pre_vote_find_successor(const struct shard *shard, struct partition partition, struct member_index *ret_member);
/* Whether this replica has just served a third one that it still reaches. The candidate may be cut off from that leader
 * alone, and the two would otherwise depose each other for as long as that lasts. A leader that yields is not
 * protected, because its earlier messages can trickle in over a congested link for seconds. */
bool pre_vote_protects_leader(const struct shard *shard, struct partition partition, struct member_index candidate);
/* Whether the candidate must give up, because another replica leads. While it `awaits_votes`, only that replica's own
 * word counts. */
bool pre_vote_is_declined(const struct shard *shard, struct leader *leader, bool awaits_votes);

#endif
