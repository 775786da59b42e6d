/* The read phase: collects R copies of the key. Each answer is merged into this node's own copy at once, so a request
 * carries no objects, and at the end the local copy is the merged object. Replicas that differ from it are then
 * repaired (Dynamo, section 5).
 *
 * A copy counts if it has a value. An absence counts only from a replica that is in sync: a fallback, or a replica that
 * is catching up, may simply not have received the key.
 *
 * If R is too small to overlap every write and this replica may be behind (replica/sync/missed_writes.h), the read is
 * *widened*: it prefers enough copies for that overlap, but still succeeds with R if it cannot get them.
 *
 * The question carries the digest of this node's copy, and a replica with the same copy only says so. One that differs
 * and has large values answers with an outline, which is its object without their bytes. Missing bytes are fetched from
 * one replica at a time.
 *
 * If an answer is slow, one more replica is asked. A budget limits this hedging to one read in ten ("The Tail at
 * Scale", Dean and Barroso, 2013), because it makes things worse when all replicas are slow. */
#ifndef GRAMME_CORE_COORDINATOR_READS_READ_H
#define GRAMME_CORE_COORDINATOR_READS_READ_H

#include "coordinator/request.h"

enum {
    HEDGE_COST = 10, /* in credits; every read earns one */
    HEDGE_CREDIT_MAX = 2000 * HEDGE_COST,
    HEDGE_DELAY_MS_MIN = 2,
};

static inline void read_earn_hedge_credit(struct coordinator *coordinator) {
    coordinator->hedge_credit += coordinator->hedge_credit < HEDGE_CREDIT_MAX ? 1 : 0;
}

/* A read prefers the replicas of the lowest class. Those of one class count as equally fast. An impaired replica
 * comes last: its answers may be too late to be measured. */
static inline uint64_t read_latency_class(const struct peer *peer) {
    return peer->impaired_until.ns != 0 ? UINT16_MAX : peer->latency_p95_ns / (NS_PER_MS / 2);
}

/* Begins the phase, or begins it again. When it is over, a read is answered and a write goes on to its batch. */
void read_begin(struct shard *shard, struct request *request);
/* The disk has read this node's copy. */
void read_continue(struct shard *shard, struct request *request);
/* Asks the participant for a large value, for which there is room now (fetches.h). */
void read_fetch(struct shard *shard, struct request *request, struct participant *participant);
/* A participant has failed or is late. */
void read_replace_missing(struct shard *shard, struct request *request);
void read_on_hedge(struct shard *shard, struct request *request);
/* Whether the read has its quorum, and waits only for copies that it would prefer. */
bool read_can_settle(const struct request *request);
/* For a read that can settle. It ends with the copies that it has, or gets one more deadline if others seem near. */
void read_on_deadline(struct shard *shard, struct request *request, bool makes_progress);
/* `body` is the encoded answer, which is parked if this node's copy must come from the disk. */
void read_on_answer(struct shard *shard, const struct source *source, struct view body);

#endif
