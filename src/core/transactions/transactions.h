/* Transactions: scripts of several keys, and EXEC. One shard runs the whole transaction, on copies of its keys. What
 * it has changed is written when it is over.
 *
 *          +--- restart: an older transaction has a key, or a lock has ended ---+
 *          v                               |                                    |
 *      lock the keys it knows of -------> run -----------------------> commit ------> unlock, and answer
 *                                         | ^
 *                                         v |
 *                               suspended: for a key, a tree node, an answer of the cluster, or its next time slice
 *
 * Every phase works in time slices, so a transaction of any size lets other clients go on (transaction_run.h). One that
 * keeps working gets more time than its deadline (lock_leases.h).
 *
 * Transactions cannot deadlock: one that holds locks waits only for younger or committing ones (key_lock.c). Otherwise
 * it unlocks, waits for the busy key or for its contended first key, and begins again with its old age.
 *
 * It commits through the logs, or with a redo record if it is sloppy (transaction_commit.h).
 *
 * A transaction that only reads usually takes no locks (snapshots.h).
 *
 * A command that runs alone and writes a large collection has a transfer (transfer.h) between its run and its SETTLE.
 *
 * No transaction runs on keys of which some may have been read or stamped before a flush, and others after it
 * (members/settings/flush.h): it starts again.
 *
 * What holds: nothing is written before all keys are held at one time; so transactions, scripts and all commands that
 * read before they write run as if one after the other, as long as the nodes agree which owner of a key is the first in
 * reach. An answer other than "in doubt" tells what was done: all of it, or nothing. */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTIONS_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTIONS_H

#include "base/figure.h"
#include "shared/origin.h"
#include "transactions/transaction_table.h"

void transactions_init(struct shard *shard);
void transactions_release(struct shard *shard);
struct transaction;

/* Takes an operation with TRAIT_TRANSACTION. */
void transactions_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Likewise, if it is known to use these keys besides those that it names. */
void transactions_begin_with(struct shard *shard, const struct operation *operation, const struct origin *origin,
                             const struct view *more_keys, size_t more_count);

/* Whether a transaction of this shard has recently had to give way on its first key, which was this one. */
bool transactions_collide_on(const struct shard *shard, struct view key);

/* The oldest garbage-collection epoch in which a transaction began to lock, or UINT64_MAX if there is none. */
uint64_t transactions_oldest_label(const struct shard *shard);

/* For people and for monitoring. */
void transactions_figures(const struct shard *shard, const struct figure_list *list);

#endif
