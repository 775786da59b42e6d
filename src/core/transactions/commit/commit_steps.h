/* Sends the steps of a transaction on linearizable keys (one_round.h): one to each shard that holds any of its locks,
 * with a part for each of that shard's partitions. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_STEPS_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_STEPS_H

#include "transactions/transaction_keys.h"
#include "wire/transactions/commit_message.h"

/* A partition is represented by its first key. Returns the first one after `previous`, or NULL. */
struct transaction_key *commit_steps_next_partition(const struct transaction *transaction,
                                                    const struct transaction_key *previous);
size_t commit_steps_written_bytes(const struct transaction_key *first);
/* The transaction awaits the answers to steps with locks, and its id those to a STEP_COMMIT. */
void commit_steps_send(struct shard *shard, struct transaction *transaction, enum commit_step_kind kind);

#endif
