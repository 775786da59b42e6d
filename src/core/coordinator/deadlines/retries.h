/* Routes an operation again at its origin, instead of reporting its failure. shared/deadline.h says which failures are
 * tried again, and until when.
 *
 * A node that goes bad is used until the others know, which takes up to a few seconds (links/impairment.h). Meanwhile
 * it refuses operations, or lets them time out. Such a failure is still reported if this node may have caused it, or
 * if it sees too few healthy replicas of the key. No other coordinator would do better then. */
#ifndef GRAMME_CORE_COORDINATOR_DEADLINES_RETRIES_H
#define GRAMME_CORE_COORDINATOR_DEADLINES_RETRIES_H

#include "shared/origin.h"

bool retries_take_failure(struct shard *shard, const struct operation *operation, const struct origin *origin,
                          const struct result *result, struct instant began);

/* Returns true if the operation will be routed again in a later step, and its origin must not get this result. */
static inline bool retries_take(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                const struct result *result, struct instant began) {
    return result->outcome != OUTCOME_DONE && retries_take_failure(shard, operation, origin, result, began);
}

#endif
