/* A write whose batch has an attempt is PROPOSED to a witness before this node stores it (docs/internals/failover.md).
 * An optimistic write passes through the same state (optimistic.h).
 *
 *     APPLYING --> PROPOSED --+-- a witness accepts --> merged into this node's copy --> COMMITTING
 *                             +-- all that were asked refuse --> each request of the batch is routed again
 *                             +-- one may have accepted, but cannot be heard --> INDOUBT
 *
 * Invariants:
 * - The key stays locked while a write is PROPOSED, and gets no other write from this coordinator.
 * - No store and no other region gets the write of an attempt before one of its witnesses has the receipt. */
#ifndef GRAMME_CORE_COORDINATOR_PROPOSALS_H
#define GRAMME_CORE_COORDINATOR_PROPOSALS_H

#include "coordinator/request.h"

/* The earlier phases of a request reach these three through `struct request_handlers`. */

/* Returns false if the request has ended, because the attempt's witnesses cannot be asked. */
bool proposal_admit(struct shard *shard, struct request *request, const struct attempt *attempt);
void proposal_send_to_witness(struct shard *shard, struct request *request, const struct attempt *attempt);
/* Stores an accepted proposal at this node. */
void proposal_confirm(struct shard *shard, struct request *request);

#endif
