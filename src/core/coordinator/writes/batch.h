/* The apply phase. A batch is the requests that are written to a key with one commit: a leader, which holds the key's
 * lock and has read it, and followers from the lock's queue. Most batches have only a leader. Under contention, a key
 * costs one quorum for each batch instead of each request.
 *
 *     this node's copy --> draft --leader--> draft --follower--> draft --> commit_draft()
 *
 * A script is one more kind of operation. Scripts share batches only with other scripts.
 *
 * Invariants:
 * - Followers are applied in their order of arrival, each to the result of all before it.
 * - The whole batch succeeds, fails or is in doubt. No request is answered from a write that may not have happened.
 * - A follower arrived before the leader's read began, so that read has seen every write that the follower must see. It
 *   also asks for the same quorums.
 * - An operation that cannot be applied changes neither the draft nor anything else. The leader is then refused, or
 *   waits and is applied again from the start. A follower stays in the queue and ends the batch.
 *
 * Queued reads are passed over, and run after the commit. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_BATCH_H
#define GRAMME_CORE_COORDINATOR_WRITES_BATCH_H

#include "coordinator/request.h"

/* Applies and commits a write whose read has just ended with this copy. */
void batch_after_read(struct shard *shard, struct request *request, struct copy *copy);
/* Loads this node's copy, then applies and commits. For a write that does not read, has waited, or needs a second
 * round. */
void batch_begin(struct shard *shard, struct request *request);
/* Runs an operation that only reads a collection. The reply is in shard->encoded. Returns false if the request waits
 * for the disk or has ended. A long read has no reply yet (long_reads.h). */
bool batch_apply_read(struct shard *shard, struct request *request, const struct copy *copy, struct result *ret_result,
                      bool *ret_is_long);
/* For a request that is WRITE_LONG_IN_TASK, when its wait has ended. */
void batch_continue_long(struct shard *shard, struct request *request);

#endif
