/* The phase that a request has in addition if it needs a leader. Its coordinator is the partition's leader
 * (consensus/leader.h), which reads and applies as usual, but stores only what its log has committed.
 *
 *     waits for an election --> READING --> APPLYING --+--> AGREEING --its entry is merged here--> answered
 *                                  |                   |
 *                                  +-------------------+--> CONFIRMING --the term is confirmed--> answered
 *                                     nothing to write
 *
 * A read, a condition that fails and an error all show the key, so each of them needs that confirmation. Leases can
 * stand in for it after a plain read (consensus/lease.h). A request that
 * has written nothing when its term ends is routed again (request_redirect()).
 *
 * Invariants:
 * - Every request that has started belongs to the present term. Its lock therefore ends with the term.
 * - While the leader serves, each key of an entry is locked by an AGREEING request until this replica has merged it.
 * - A dot that may have left this node in an entry is never assigned again, unless that entry's abort is committed. */
#ifndef GRAMME_CORE_COORDINATOR_LOG_AGREEMENT_H
#define GRAMME_CORE_COORDINATOR_LOG_AGREEMENT_H

#include "coordinator/request.h"

/* The request of a replica that may serve waits for its term to begin. */
void agreement_await_term(struct shard *shard, struct request *request);
/* These four serve `struct leader_host`. */
enum storage_status agreement_merge(struct shard *shard, const struct log_entry *entry, const struct log_write *write);
void agreement_ship(struct shard *shard, const struct log_entry *entry);
void agreement_begin_term(struct shard *shard, const struct leader *leader);
void agreement_end_term(struct shard *shard, const struct leader *leader);

/* Call it when the request has read the object. Returns true if the key must first store what had expired before a
 * rewind (consensus/expiry_time.h). The request has then ended, and its operation starts again after that write. */
bool agreement_awaits_expiries(struct shard *shard, struct request *request, const struct object *object);

/* Takes the place of storing a draft. `delta` is encoded, and has used the request's version. */
void agreement_propose(struct shard *shard, struct request *request, struct view delta, struct hybrid_time latest);
/* The request, which has no origin, locks one of the keys of the entry at that index. It no longer counts towards
 * `max-requests`, because the thousands of keys of a transaction would otherwise turn all other clients away. */
void agreement_hold_for_transaction(struct shard *shard, struct request *request, uint64_t index);
/* The request that locks the key for the entry, or NULL. */
struct request *agreement_holder(const struct shard *shard, const struct log_entry *entry, struct view key);
/* The deadline of an AGREEING request has passed. Its client gets an answer, but its lock stays. */
void agreement_on_deadline(struct shard *shard, struct request *request);

#endif
