/* Commits changes to the keys of one partition outside its log, at the coordinator that has locked them (locks.h). A
 * sloppy transfer needs that, because its delta names a staged tree that no redo record has.
 *
 * OPERATION_SETTLE brings the delta of each key (wire/key_delta.h), which is merged with this node's copy.
 *
 * All keys are committed in one step, and each replica stores them in one step (bundle.h). Every key then collects its
 * own quorum, and the batch is answered when all have ended.
 *
 * Invariants:
 * - Unless the answer is INDOUBT, either all keys are written or none.
 * - Nothing is written if one of the locks is broken, or if a flush could delete some of the writes but not all.
 * - A delta is written only under the lock that gave it its version.
 * - If a batch with a redo record fails, its locks wait for the deltas of that record. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_ATOMIC_BATCH_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_ATOMIC_BATCH_H

#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

struct atomic_batches {
    struct map map; /* by id */
    struct pool pool;
    uint64_t written;
};

void atomic_batches_init(struct shard *shard);
void atomic_batches_release(struct shard *shard);

/* Handles OPERATION_SETTLE. The answer UNCHANGED means that a lock was broken and nothing was written. */
void atomic_batch_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* One of the batch's keys no longer waits for the disk or for a flush, or its deadline has passed. */
void atomic_batch_continue(struct shard *shard, uint64_t id, bool is_overdue);

#endif
