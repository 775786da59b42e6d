/* Commits a transaction whose keys are all locked at their leaders, in place of transaction_commit.h's redo record. The
 * transaction's own node stores nothing. It sends one step to each shard that holds its locks (participant.h).
 *
 *     PLANNED --> SENT --+--> all are committed --> COMMITTED --messages are published--> the outcome is sent
 *                        +--> one is refused -----> ABORTED
 *                        +--> one is in doubt ----> the first partition is asked: COMMITTED, ABORTED or IN_DOUBT
 *
 * A transaction in one partition needs no outcome, unless it publishes. One that writes nothing is only confirmed.
 *
 * Invariants:
 * - A step with locks is sent once. The outcome is an abort only if a leader has said that it appended nothing.
 * - An id is closed only when no partition can have its prepared entry undecided beside a commit (commit_ids.h). */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_ONE_ROUND_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_ONE_ROUND_H

#include "transactions/transaction_keys.h"

/* The run has begun to use the key's object. Returns false if the transaction's time is too early for it. */
bool one_round_use_key(struct shard *shard, struct transaction_key *key, const struct object *object);
/* Encodes the delta of the draft as the key's `changes`. */
void one_round_prepare_key(struct shard *shard, struct transaction_key *key, const struct draft *after,
                           struct object delta);

/* Does what comes next, when the transaction awaits no answer. After COMMIT_DONE, the caller publishes the
 * transaction's messages, and then calls one_round_finish(). */
enum commit_state one_round_advance(struct shard *shard, struct transaction *transaction);
enum commit_state one_round_finish(struct shard *shard, struct transaction *transaction);
void one_round_answered(struct shard *shard, struct transaction *transaction, const struct result *result);

#endif
