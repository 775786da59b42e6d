/* Assigns versions. Every dot and timestamp that a client's write gets comes from here.
 *
 * A version is assigned either to one effect, or to a series of operations that are not known yet: a batch, a script or
 * a transaction. `effect` is NULL for a series, which is assumed to do anything that an operation can do. Each write of
 * a series takes the next dot and the next timestamp. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_VERSIONING_H
#define GRAMME_CORE_COORDINATOR_WRITES_VERSIONING_H

#include "coordinator/request.h"

struct retired_actor {
    struct map_node node;
    uint64_t actor;
};

/* Sets request->write.version. The dot is used up only by versioning_commit(), so the request can still be abandoned.
 *
 * Returns false if the request must wait with WAIT_TIMESTAMP. That happens when the clock has reached its durable
 * bound, when the shard does not know its garbage-collection epoch yet, and to increments and collections
 * during a flush. */
bool versioning_assign(struct shard *shard, struct request *request, const struct copy *copy,
                       const struct effect *effect);
/* Records in the copy and in the clock that the draft has used the version. */
void versioning_commit(struct shard *shard, struct request *request, struct copy *copy, const struct draft *draft,
                       const struct effect *effect);

/* The request's dots may be stored at other replicas but are not stored here. They must never be assigned again, so the
 * next write of the key gets a new actor. */
void versioning_retire_actor(struct shard *shard, const struct request *request);
/* The key's record now has this actor, so its other actors need not be remembered. */
void versioning_forget_retired(struct shard *shard, struct view key, uint64_t actor);

#endif
