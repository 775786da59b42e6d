/* A replica that was wiped, or that lags far behind, may need minutes to catch up with a large collection. Meanwhile it
 * *delegates* the key: it forwards each request, when that request's turn has come, to a replica that is ahead. That
 * replica, the delegate, coordinates the request as usual, under its own lock of the key and with its own quorums.
 *
 *     (none) --a read meets a slow catch-up--> LAGGING --the catch-up has ended--> RETURNING --barrier--> (none)
 *
 * The *barrier* is a request that takes the key's lock here, and then asks the delegate for the key's lock there. Once
 * that is granted, all forwarded requests and their transactions have ended. The grant also lists the item leases that
 * the delegate has given out, and this node takes them over.
 *
 * A transaction needs all of its keys in one partition locked at one node. While a key is LAGGING, a transaction's lock
 * on any other key of that partition therefore delegates that key too, as RETURNING.
 *
 * Invariants, for as long as the delegate is reachable:
 * - The key's lock is in use at only one of the two nodes. A request is forwarded only when no request holds the lock
 *   here, and none takes it here again until the barrier has passed.
 * - Forwarded requests keep their order, and the barrier comes after them: all use the same peer channel.
 * - A request is forwarded at most once, and only before it has written anything.
 * - Only one of the two nodes grants leases on the key, and it knows all of them.
 *
 * If the delegate becomes unreachable, the delegation ends at once, as when any coordinator fails. */
#ifndef GRAMME_CORE_ROUTING_DELEGATION_H
#define GRAMME_CORE_ROUTING_DELEGATION_H

#include "shared/origin.h"

struct request;

void delegation_init(struct shard *shard);
void delegation_release(struct shard *shard);

/* The request's read cannot end until this node has caught up with that replica. Returns true if the request has
 * ended here. */
bool delegation_begin(struct shard *shard, struct request *request, struct member_index ahead);
/* The request is about to start. Returns true if it must not, because it has ended here or is a barrier. */
bool delegation_intercepts(struct shard *shard, struct request *request);
/* Whether a transaction may have locked the key at a delegate, where other replicas' reads do not wait for it. */
bool delegation_may_hold_lock(const struct shard *shard, struct partition partition, struct view key);
/* Reports the keys that a delegate may be writing as busy (handover/handover.h). */
void delegation_survey(struct shard *shard);
/* Takes back the keys whose catch-ups have ended, or whose partitions have been handed over. */
void delegation_tick(struct shard *shard);

#endif
