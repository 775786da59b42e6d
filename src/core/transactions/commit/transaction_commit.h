/* Commits a transaction that has run, and unlocks its keys. The run ends with one versioned delta for each changed key.
 * Most transactions commit through the logs (one_round.h). A sloppy one, and one with locks in several regions,
 * pass through these stages instead, and skip those that they do not need:
 *
 *     PREPARING --> STORING --> BATCH --> MERGING
 *
 * - STORING makes a redo record durable on W nodes (redo.h). A commit needs one unless a batch does all its work.
 * - BATCH sends the delta that names a transfer's staged tree to the destination's lock holder (settle.h).
 * - MERGING writes the record's deltas that are not written yet, and drops the record.
 *
 * Invariants:
 * - Each delta is in the batch or in the record, and is computed once. Any node writes the same result.
 * - One event decides the commit: the sending of a record that has all deltas, or else the write of the batch. The
 *   transaction restarts or is refused only if that event has not happened and never will.
 * - The transaction unlocks a changed key only when W nodes have its delta, after an abort, or when it is in doubt.
 *
 * A transaction's messages are published while it still has its locks, so that they are in the order of the commits.
 * That must be after it is decided, so one that writes and publishes always has a record.
 *
 * The transaction calls, in this order:
 *
 *     transaction_commit_reset()         whenever it begins to lock its keys
 *     transaction_commit_note_lock()     for each lock that is granted
 *     transaction_commit_plan()          when its run has made all changes
 *     transaction_commit_prepare_key()   for each key that has changes, in as many steps as it likes
 *     transaction_commit_begin()         if its locks are still good, and it has met no flush
 *     transaction_commit_advance()       whenever it awaits no answer, until the commit is no longer under way
 *     transaction_commit_release()       when it ends */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_COMMIT_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_COMMIT_H

#include "transactions/transaction_keys.h"
#include "wire/transactions/group_message.h"

void transaction_commit_reset(struct shard *shard, struct transaction *transaction);
void transaction_commit_note_lock(const struct shard *shard, struct transaction_key *key,
                                  const struct held_message *held, const struct result *result);
void transaction_commit_plan(struct shard *shard, struct transaction *transaction);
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

/* Unlocks the keys that are still locked, without a write. */
void transaction_unlock_all(struct shard *shard, struct transaction *transaction);

#endif
