/* The phase that a request on a linearizable key has in addition. Its coordinator is the partition's leader
 * (consensus/leader.h), which reads and applies as usual, but commits only what a majority has accepted.
 *
 *     waits for an election --> READING --> APPLYING --+--> AGREEING --its intent is merged here--> answered
 *                                  |                   |
 *                                  +-------------------+--> CONFIRMING --the next round succeeds--> answered
 *                                     nothing to write
 *
 * A read, a condition that fails and an error all show the key, so each of them needs that round. A request that has
 * written nothing when its term ends is routed again (request_redirect()).
 *
 * Invariant: every request that has started belongs to the present term. Its lock therefore ends with the term. */
#ifndef GRAMME_CORE_COORDINATOR_AGREEMENT_H
#define GRAMME_CORE_COORDINATOR_AGREEMENT_H

#include "coordinator/request.h"

/* The request of a replica that may serve waits for its term to begin. */
void agreement_await_term(struct shard *shard, struct request *request);
/* Ends the requests of a term that is over, once its intents are gone. */
void agreement_end_term(struct shard *shard, struct partition partition);

/* Call it when the request has read the object. Returns true if the key must first store what had expired before a
 * rewind (consensus/expiry_time.h). The request has then ended, and its operation starts again after that write. */
bool agreement_awaits_expiries(struct shard *shard, struct request *request, const struct object *object);

/* Takes the place of storing a draft. `delta` is encoded, and has used the request's version. */
void agreement_propose(struct shard *shard, struct request *request, struct view delta, struct hybrid_time latest);
/* The request has its key locked for an intent that is about to be proposed. */
void agreement_enter(struct request *request);
/* The lock of an AGREEING request need not outlast the merge of its delta any more. */
void agreement_release(struct shard *shard, struct request *request);
/* The request locks or merges one of an intent's several keys, so it no longer counts towards `max-requests`. A
 * transaction is admitted as one request, and its thousands of keys would otherwise turn all other clients away. */
void agreement_count_as_part(struct shard *shard, struct request *request);
/* The deadline of an AGREEING request has passed. Its client gets an answer, but its lock stays. */
void agreement_on_deadline(struct shard *shard, struct request *request);

#endif
