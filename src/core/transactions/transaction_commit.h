/* Commits a transaction that has run, and unlocks its keys. The keys of one partition are written by their lock holder
 * as an atomic batch (atomic_batch.h). A commit of several batches or slots first stores a redo record (redo.h):
 *
 *     PREPARING --> UNRECORDED                                  one batch, or a transfer that has staged no tree
 *         |
 *         +-------> STORING -----------------> MERGING          the deltas that are not written yet
 *                    |   |                        ^
 *                    |   +----> SETTLING ---------+             a window of batches at a time, with PAUSING between
 *                    v             ^
 *                  INSTALLING -----+                            the destination of a transfer
 *
 * A small commit writes its keys while it is STORING (one_step.h). SETTLING, in which the lock holders apply the
 * operations again, is only for one batch that publishes, and for transfers and conversions.
 *
 * A transaction's messages are published while it still has its locks, so that they are in the order of the commits.
 * That must be after it is decided, so one that writes and publishes always has a record.
 *
 * Linearizable keys are committed by two_phase.h instead, even if nothing is written.
 *
 * The transaction calls, in this order:
 *
 *     transaction_commit_reset()         whenever it begins to lock its keys
 *     transaction_commit_note_lock()     for each lock that is granted
 *     transaction_commit_plan()          once its keys' `changes` are final
 *     transaction_commit_prepare_key()   for each key that has changes, in as many steps as it likes
 *     transaction_commit_begin()         if its locks are still good, and it has met no flush
 *     transaction_commit_advance()       whenever it awaits no answer, until the commit is no longer under way
 *     transaction_commit_release()       when it ends */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_COMMIT_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_COMMIT_H

#include "transactions/transaction_keys.h"
#include "wire/group_message.h"

void transaction_commit_reset(struct shard *shard, struct transaction *transaction);
void transaction_commit_note_lock(const struct shard *shard, struct transaction_key *key,
                                  const struct held_message *held, const struct result *result);
void transaction_commit_plan(struct shard *shard, struct transaction *transaction, bool publishes);
/* `before` is the object as it was read. Returns false if a tree node is not in memory, which is noted in the draft's
 * `trees` as for a command. The call can then be repeated. The run may be suspended while it loads nodes, so the
 * arena must outlast the step. */
bool transaction_commit_prepare_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                                    const struct draft *after, struct arena *arena);
void transaction_commit_begin(struct shard *shard, struct transaction *transaction);
enum commit_state transaction_commit_advance(struct shard *shard, struct transaction *transaction);
/* Takes any answer that comes for one of its keys while the transaction is committing. */
void transaction_commit_answered(struct shard *shard, struct transaction_key *first, const struct result *result);

/* Unlocks the keys that are still locked, and lets queued transactions have them. A redo record that was sent is
 * finished in the background. */
void transaction_commit_release(struct shard *shard, struct transaction *transaction);

/* Whether the commit that was planned stays atomic even if it loses some of its locks. */
static inline bool transaction_commit_has_record(const struct transaction *transaction) {
    return transaction->commit.redo != NULL;
}

/* Unlocks the keys that are still locked, without a write. */
void transaction_unlock_all(struct shard *shard, struct transaction *transaction);

#endif
