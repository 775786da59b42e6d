/* Merges the committed entries of a log into this replica's store, and retires them. A merge starts no fsync: the next
 * log record makes it durable, and the log has the write until then.
 *
 * A leader merges through its host, which answers the client. A follower takes each write like a PUT, and so may refuse
 * it for lack of space, or leave it to a catch-up. Either tries a failed entry again at each tick.
 *
 * A replica with older data cannot keep its logs, because the partition may have gone on without them after losing its
 * majority. They may have the only copies of acknowledged writes, so it first *salvages* them: it merges all entries,
 * also prepared ones, without knowing which were committed. It takes part in no term until then.
 *
 * Invariants:
 * - Apart from that, no store gets a write before its entry is committed, or its transaction is.
 * - The writes of one key begin in the order of the log. */
#ifndef GRAMME_CORE_CONSENSUS_MERGING_H
#define GRAMME_CORE_CONSENSUS_MERGING_H

#include "consensus/acceptor.h"

/* Begins to merge what is committed. The acceptor becomes `mergeable` if it has more for a later step, and whenever a
 * merge ends that had to wait. A leader's requests may end and begin before this returns. */
void merging_advance(struct shard *shard, struct acceptor *acceptor);
void merging_continue_later(struct shard *shard, struct acceptor *acceptor);
/* Every entry up to this index is merged here, or has been retired. */
uint64_t merging_position(const struct acceptor *acceptor);
/* Drops the entries up to the acceptor's retired index whose writes have all begun. Returns whether there were any. */
bool merging_drop_retired(struct shard *shard, struct acceptor *acceptor);
/* Makes the failed entries begin again. Returns true if one of them has been failing for a deadline. */
bool merging_retry(struct shard *shard, struct acceptor *acceptor);
/* The answer to a follower's PUT (`is_from_log` in shared/origin.h). */
void merging_on_answer(struct shard *shard, uint64_t request, bool is_stored);

#endif
