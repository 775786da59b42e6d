/* Commits a transaction's changes to the keys of one partition, at the coordinator that has locked them (locks.h).
 *
 * OPERATION_SETTLE brings the operations that changed each key. They are applied again here, to the object and with the
 * version that the lock was granted with, so the result is the one that the transaction saw. That result is merged with
 * what other coordinators have written since.
 *
 * All keys are committed in one step, and each replica stores them in one step (bundle.h). Every key then collects its
 * own quorum, and the batch is answered when all have ended.
 *
 * Invariants:
 * - Unless the answer is INDOUBT, either all keys are written or none.
 * - Nothing is written if one of the locks is broken, or if a flush could delete some of the writes but not all.
 * - A decided batch writes the result that its redo record has, or nothing. If it fails, its locks linger. */
#ifndef GRAMME_CORE_TRANSACTIONS_ATOMIC_BATCH_H
#define GRAMME_CORE_TRANSACTIONS_ATOMIC_BATCH_H

#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "transactions/workspace.h"

struct atomic_batches {
    struct map map; /* by id */
    struct pool pool;
    struct workspace workspace;
    uint64_t written;
};

void atomic_batches_init(struct shard *shard);
void atomic_batches_release(struct shard *shard);

/* Equal for the transaction's draft and for the lock holder's, if applying the operations again gave the same result.
 */
uint64_t atomic_batch_fingerprint(const struct draft *draft);

/* Handles OPERATION_SETTLE. The answer UNCHANGED means that a lock was broken and nothing was written. */
void atomic_batch_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* One of the batch's keys no longer waits for the disk or for a flush, or its deadline has passed. */
void atomic_batch_continue(struct shard *shard, uint64_t id, bool is_overdue);

#endif
