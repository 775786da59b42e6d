/* A queue that moves refuses nobody. A deadline is for a request that stands still, so a request that waits for its
 * key's lock gets a new one whenever a quarter of it has passed, provided that
 *
 * - an earlier holder has finished in time since the deadline began, or
 * - the holder is no transaction, and its size or a saturated shard explains its delay (links/speed.h).
 *
 * A forwarded request must not be versioned after its sender has given up, so it renews its lease there first
 * (write_leases.h). All deadlines of a request together keep the limit of a retried one (rerouting.h).
 *
 * A transaction that waits behind another one is sent back instead, because it can take a new deadline only while it
 * holds no lock (transactions/lock_leases.h). It asks again, and keeps its place because the oldest one goes first.
 * The first transaction in a queue is sent back only in its last 150 ms. */
#ifndef GRAMME_CORE_COORDINATOR_MOVING_QUEUES_H
#define GRAMME_CORE_COORDINATOR_MOVING_QUEUES_H

#include "base/identity.h"
#include "shared/origin.h"

struct request;
struct shard;

void moving_queues_tick(struct shard *shard);
/* Whether the request is a transaction's, which will be sent back before its deadline. */
bool moving_queues_will_send_back(const struct shard *shard, const struct request *request);
/* The sender of a forwarded request has agreed to wait for another deadline. */
void moving_queues_on_renewed(struct shard *shard, const struct source *source, struct view body);

#endif
