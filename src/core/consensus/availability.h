/* Whether a partition can have a leader, as far as this node can tell. A request on an eventual key becomes sloppy when
 * two nodes agree that it cannot (routing/sloppy.h). */
#ifndef GRAMME_CORE_CONSENSUS_AVAILABILITY_H
#define GRAMME_CORE_CONSENSUS_AVAILABILITY_H

#include "ring/ring.h"
#include "wire/reason.h"

struct shard;

/* Whether this node reaches a majority of each placement, itself included if it can vote. `non_voters` has a bit for
 * each place in the preference list that does not count. The ring may be that of another region. */
bool availability_reaches_majority(const struct shard *shard, const struct ring *ring, struct partition partition,
                                   uint64_t non_voters);
/* Why this node does not serve the partition: NO_VOTE, NO_MAJORITY or NOT_LEADER. */
enum reason availability_reason(const struct shard *shard, struct partition partition);
/* Ends the term of a leader that reaches no majority, before it appends a write that would be in doubt. */
void availability_check_leader(struct shard *shard, struct partition partition, uint64_t non_voters);

#endif
