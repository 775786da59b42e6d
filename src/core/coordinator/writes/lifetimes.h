/* The coordinator's part in eviction without tombstones (replica/cache/horizons.h). A request collects the horizons of
 * the replicas that answer it, evicts its own copy if they cover that, and passes them on in whatever it writes. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_LIFETIMES_H
#define GRAMME_CORE_COORDINATOR_WRITES_LIFETIMES_H

#include "coordinator/request.h"

/* ---- answers ---- */

/* A replica has answered a read with ANSWER_ABSENT and these bytes. */
void lifetimes_take_absence(struct request *request, struct view horizon);

/* ---- the end of a read ---- */

static inline bool lifetimes_must_check(const struct shard *shard, const struct request *request, struct view object) {
    return (request->lifetime.horizon.value != 0 || request_writes_hint(shard, request)) &&
           object_bytes_have_lifetime(object);
}

/* Evicts this node's copy if its lifetime is over. Returns FOUND if the read can go on, or else PENDING or ERROR. */
enum storage_status lifetimes_check_copy(struct shard *shard, struct request *request);

/* ---- writes ---- */

/* Gives the copy the lifetime that the write will inherit. A missing key of a cache becomes a placeholder. Returns
 * false if the copy had to be evicted and could not be. */
bool lifetimes_prepare_write(struct shard *shard, struct request *request, struct copy *copy);
/* The same after lifetimes_check_copy(), for a copy that is sent to a transaction. */
void lifetimes_prepare_lock(struct shard *shard, struct request *request, struct copy *copy);
/* A long task starts from the stored copy, so its draft lacks what lifetimes_prepare_write() has added. */
void lifetimes_resume_long_write(struct shard *shard, struct request *request, const struct copy *copy,
                                 struct draft *draft);
/* Pins the draft if a horizon could not protect what it replaces, or must not remove what it writes. */
void lifetimes_finish_draft(struct shard *shard, struct request *request, const struct copy *copy, struct draft *draft,
                            const struct effect *effect);

#endif
