/* A transaction that is expected only to read takes no locks. It reads its keys as GET does, and runs on them if they
 * form a *snapshot*: none has changed since the transaction began.
 *
 *     VALID --a key is held, or it or its tree has changed--> OUTDATED: submitted again, the second time with locks
 *       +--it writes or publishes, or a read proves nothing--> NEEDS_LOCKS: it is submitted again, with locks
 *
 * A writer holds all its locks before it stores any key. A read waits for its key's lock
 * (coordinator/locks/key_lock.h), so a snapshot that has one of the writer's keys also gets the others, or finds them
 * changed. That wait is limited. A read proves nothing if it says that its key is held, or if it may have stopped
 * waiting for the key's coordinator.
 *
 * Invariants:
 * - Outside a rehearsal, a program sees a key only after its read has been validated.
 * - A snapshot locks, writes and publishes nothing. Its keys are KEY_HELD without a lock. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_SNAPSHOTS_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_SNAPSHOTS_H

#include "transactions/transaction_keys.h"

/* The value for the operation's `reads_snapshot`. */
bool snapshot_is_worth_trying(struct shard *shard, const struct operation *operation,
                              const struct script_message *message);

void snapshot_begin_reading(const struct shard *shard, struct transaction *transaction);
void snapshot_read_key(struct shard *shard, struct transaction_key *key);
void snapshot_take_key(struct shard *shard, struct transaction_key *key, const struct result *result);
/* Call it whenever all answers have come, before the program goes on. */
bool snapshot_is_valid(const struct shard *shard, struct transaction *transaction);
void snapshot_fail(struct transaction *transaction, enum snapshot_state state);
/* Returns true if the operation has been submitted again, so that the transaction must not answer it. */
bool snapshot_end_reading(struct shard *shard, struct transaction *transaction);

#endif
