/* What a shard does for the logs of all its partitions together. docs/internals/consensus.md has the design. To learn
 * how it works, read the other headers in this order:
 *
 *     log.h            one partition's entries, and the changes that make them
 *     log_receipts.h   why a request takes effect only once
 *     terms.h          a replica's roles
 *     leader.h         appending, committing and retiring
 *     follower.h       taking a leader's sections, and reporting
 *     stream.h         one message for many partitions
 *     lookahead.h      prefetching for such a message
 *     log_store.h      one record for many partitions
 *     merging.h        from the log into the store
 *     election.h       how a term begins
 *     lease.h          reads without a confirmation */
#ifndef GRAMME_CORE_CONSENSUS_LOGS_H
#define GRAMME_CORE_CONSENSUS_LOGS_H

#include "base/figure.h"
#include "consensus/terms.h"

void logs_init(struct shard *shard, const struct leader_host *host);
void logs_release(struct shard *shard);
/* The ring or the table of keyspaces has changed, or the node is starting or shutting down. */
void logs_adopt(struct shard *shard);
/* The shard has handed off the partition, and has dropped its keys. */
void logs_leave(struct shard *shard, struct partition partition);
/* Sends and stores what this turn has appended, and finishes the terms that have ended. A timer does that too, a little
 * later. */
void logs_run(struct shard *shard);
bool logs_have_work(const struct shard *shard);
/* Calls `wake_leader` every few seconds for each partition whose entries no leader seems to take care of. */
void logs_tick(struct shard *shard, void (*wake_leader)(struct shard *shard, struct partition partition));
/* Call it before the leader begins a request. It resigns if it is no longer fit, or if the clock has been set back,
 * because only a new term can follow that (expiry_time.h). */
void logs_check_leader(struct shard *shard, struct partition partition);

/* Whether, as far as this replica knows, an entry that only that member has could still be committed. If this is false
 * at all other replicas, a majority has a log whose term is greater than every term that the member has won. */
bool logs_may_follow(const struct shard *shard, struct partition partition, struct member_index member);
/* The oldest ring version that a candidate or a leader uses, or the present one. */
uint64_t logs_oldest_ring_version(const struct shard *shard);
/* Whether a log may have an entry that was added before the present ring, or under an earlier leader. */
bool logs_have_earlier_writes(const struct shard *shard);
/* How long a receipt is kept if its origin does not close it. */
uint64_t logs_receipt_lifetime_ms(const struct shard *shard);
size_t logs_entry_bytes(const struct shard *shard);
void logs_figures(const struct shard *shard, const struct figure_list *list);

#endif
