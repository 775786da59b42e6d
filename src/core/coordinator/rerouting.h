/* A node that goes bad is used until the others know, which takes up to a few seconds (links/impairment.h). Meanwhile
 * it refuses operations, or lets them time out. Such an operation has done nothing, so the client's shard routes it
 * again, with a new deadline, and does not report the error. It does the same when a saturated shard has let the
 * deadline pass.
 *
 * The error is reported if the operation has had its retries, if this node may have caused it, or if it sees too few
 * healthy replicas of the key. No other coordinator would do better then. */
#ifndef GRAMME_CORE_COORDINATOR_REROUTING_H
#define GRAMME_CORE_COORDINATOR_REROUTING_H

#include "ring/regions.h"
#include "shared/origin.h"

#define LOCK_TIMEOUT_ERROR                                                                                             \
    "BUSY timed out waiting for keys that other requests have locked; nothing was written. Retry shortly"

/* Gives an operation that has done nothing another whole deadline, which begins after `pause_ms`. `began` is the start
 * of the try that has failed. Returns false if it has had its retries, or if the new deadline would end after
 * rerouting_limit() and the allowance for its size. */
bool rerouting_renew(const struct shard *shard, struct operation *operation, struct instant began, uint32_t pause_ms,
                     uint64_t allowance_ms);
/* Whether an operation that has not failed may wait for another deadline. It then has the limits of a retried one. */
bool rerouting_allows_waiting(const struct shard *shard, struct operation *operation, const struct origin *origin,
                              struct instant began);
/* A retried operation must end by rerouting_end(), like any request (links/progress.h). Its tries end a
 * deadline earlier, at rerouting_limit(), which leaves time for the last one. Other operations have no limits. */
struct instant rerouting_limit(const struct shard *shard, const struct operation *operation);
struct instant rerouting_end(const struct shard *shard, const struct operation *operation);
/* That last deadline also covers the round trip to another region. Returns the part of the round trip that it does not
 * cover, which leaves less time for tries. */
uint32_t rerouting_excess_distance_ms(const struct shard *shard, uint32_t distance_ms);
/* The round trips between regions that a try in `region` takes, as far as the time limit of a request permits. */
uint32_t rerouting_distance_ms(const struct shard *shard, const struct operation *operation, struct region region,
                               struct partition partition);

bool rerouting_takes_failure(struct shard *shard, const struct operation *operation, const struct origin *origin,
                             const struct result *result, struct instant began);

/* Returns true if the operation will be routed again, and its origin must not get this result. */
static inline bool rerouting_takes(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                   const struct result *result, struct instant began) {
    return result->outcome != OUTCOME_DONE && rerouting_takes_failure(shard, operation, origin, result, began);
}

#endif
