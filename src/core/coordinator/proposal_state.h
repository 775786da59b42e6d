/* What a request keeps for a proposal (proposals.h): its attempts and their receipts, and the state PROPOSED. Nothing
 * here sends a message or ends the request. */
#ifndef GRAMME_CORE_COORDINATOR_PROPOSAL_STATE_H
#define GRAMME_CORE_COORDINATOR_PROPOSAL_STATE_H

#include "coordinator/request.h"

/* The first attempt in the request's batch, or NULL. */
const struct attempt *proposal_attempt_of(const struct request *request);
/* The receipts of the batch's attempts. They are valid until the next call. */
struct view proposal_receipts(struct shard *shard, const struct request *request, bool has_replies);

/* Makes the request PROPOSED with the delta in `write.whole`, which was made from the copy. Nothing is sent yet. */
void proposal_enter(struct shard *shard, struct request *request, const struct copy *copy);
/* No node has accepted the proposal. The request is then as if it had not been applied. */
void proposal_withdraw(struct shard *shard, struct request *request);

#endif
