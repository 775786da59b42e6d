/* Optimistic writes. HSET, SADD, ZADD and the writes to lists and streams skip the read phase if their key is not
 * locked. The coordinator applies the command to its own copy, and proposes the delta with that copy's digest. A
 * replica stores the delta only if it has the same copy, which makes one message both the read and the write.
 *
 *     APPLYING --> PROPOSED --+-- R nodes had the same copy --> stored here too --> COMMITTING
 *                             +-- all that got it rejected it --> READING, like any other write
 *                             +-- a replica may have stored it, but cannot be heard --> stored here or INDOUBT
 *
 * A write with an attempt is proposed to its witnesses instead, on the same condition (proposals.h).
 *
 * A replica that has to fsync answers twice: at once that it had the same copy, and later that the write is durable.
 * The first answer counts only towards R, and lets this node's fsync overlap with the replica's.
 *
 * The delta of a collection part is proposed only to the replicas that the write waits for, and to the others only if
 * those are slow or fail. The others normally get it once it is confirmed. A slow replica would otherwise reject it
 * after the request has ended, and would then miss every later proposal too.
 *
 * Invariants:
 * - This node stores nothing while the write can still be withdrawn.
 * - The key stays locked throughout, and this node does not purge the copy that the delta builds on.
 * - The dots of a proposal that may be stored somewhere are never assigned again (versioning_retire_actor()). */
#ifndef GRAMME_CORE_COORDINATOR_OPTIMISTIC_H
#define GRAMME_CORE_COORDINATOR_OPTIMISTIC_H

#include "coordinator/request.h"

/* A write is optimistic only if all three hold. Otherwise it reads first. */
bool optimistic_suits_request(const struct shard *shard, const struct request *request);
bool optimistic_suits_copy(struct shard *shard, const struct request *request, const struct copy *copy);
bool optimistic_suits_effect(const struct result *result, const struct effect *effect);

/* Whether the write may go on without an equal copy, if a replica that may have stored it is lost. */
bool optimistic_trusts_own_copy(const struct shard *shard, const struct request *request);

/* Sends the delta of a PROPOSED request to the other replicas. */
void optimistic_propose(struct shard *shard, struct request *request);
/* Confirms, withdraws or fails the proposal if enough replicas have answered. */
void optimistic_advance(struct shard *shard, struct request *request);
/* Sends the proposal to the remaining replicas, or stops waiting for a slow one. */
void optimistic_on_hedge(struct shard *shard, struct request *request);

#endif
