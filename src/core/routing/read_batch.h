/* Batched reads: a shortcut for plain reads that reach a shard together, such as the keys of an MGET or a pipeline of
 * GETs. A batch has one timer, and sends one message to each replica that it asks.
 *
 *     gathered --> own copy loaded --> COMPARE to R-1 replicas --> all confirm: answered with the own copy
 *         |               |                     |
 *         +---------------+---------------------+--> anything else: an ordinary read (read.h)
 *
 * A key is batched if two replicas are a majority and the key has no TTL. One of the two must be the
 * leader, whose lock and log show the writes of its term, and the other must have promised no greater term. A write of
 * an earlier term is in the leader's store, or in the stores of a majority (consensus/open_logs.h).
 *
 * A read that its leader can answer alone under a lease (consensus/lease.h) joins no batch. It is answered as soon as
 * its copy is loaded, even if it is the only one, and so needs no request.
 *
 * Invariants:
 * - A batch answers a read only if R replicas that are in sync, this one included, had the same copy after the read
 *   arrived. An ordinary read that asked those replicas would give the same answer.
 * - A batch never merges, repairs or reports an error. It sends no objects, so it delays no garbage-collection epoch.
 * - A batch answers only while its ring is the shard's current one, so no membership change has to wait for it.
 * - A read spends at most a quarter of its deadline in a batch, and counts towards `max-requests` meanwhile. */
#ifndef GRAMME_CORE_ROUTING_READ_BATCH_H
#define GRAMME_CORE_ROUTING_READ_BATCH_H

#include "coordinator/coordinator_state.h"
#include "shared/origin.h"

enum {
    READ_BATCH_KEYS_MIN = 4,
    READ_BATCH_KEY_BYTES_MAX = 256, /* keeps a COMPARE off the bulk channel */
    READ_BATCH_OBJECT_BYTES_MAX = 2048,
};

void read_batches_init(struct shard *shard);
void read_batches_release(struct shard *shard);

/* These two enclose the handling of one piece of input. The second starts the reads that were gathered in between. */
void read_batches_gather(struct shard *shard);
void read_batches_start(struct shard *shard);
/* Like read_batches_gather(), unless a caller further up the stack is gathering or starting reads. */
bool read_batches_try_gather(struct shard *shard);
/* Returns true if it has gathered the operation. */
bool read_batches_take(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition);

void read_batches_on_answer(struct shard *shard, const struct source *source, struct view body);
/* Ends all batches at the next tick, because only an ordinary read can replace a replica with a fallback. */
void read_batches_peer_lost(struct shard *shard);

#endif
