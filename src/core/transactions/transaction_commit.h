/* Commits a transaction that has run, and unlocks its keys. The transaction calls, in this order:
 *
 *     transaction_commit_plan()          once its keys' `changes` are final
 *     transaction_commit_prepare_key()   for each key that has changes, in as many steps as it likes
 *     transaction_commit_begin()         if its locks are still good, and it has met no flush
 *     transaction_commit_advance()       whenever it awaits no answer, until the commit is no longer under way */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_COMMIT_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_COMMIT_H

#include "transactions/transaction_keys.h"

enum commit_state {
    COMMIT_UNDER_WAY,
    COMMIT_DONE,
    COMMIT_IN_DOUBT,
    COMMIT_LOST_LOCKS, /* nothing was written, and the transaction may restart */
    COMMIT_REFUSED,    /* nothing was written; see the transaction's `failure` */
};

void transaction_commit_plan(struct shard *shard, struct transaction *transaction);
/* `before` is the object as it was read. Returns false if a tree node is not in memory, which is noted in the draft's
 * `trees` as for a command. The call can then be repeated. */
bool transaction_commit_prepare_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                                    const struct draft *after);
void transaction_commit_begin(struct shard *shard, struct transaction *transaction);
enum commit_state transaction_commit_advance(struct shard *shard, struct transaction *transaction);
/* Takes the answer for a key that is KEY_SETTLING. */
void transaction_commit_answered(struct shard *shard, struct transaction_key *key, const struct result *result);

/* Unlocks the keys that are still locked, without a write. */
void transaction_unlock_all(struct shard *shard, struct transaction *transaction);

#endif
