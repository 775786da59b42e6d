/* Brings the prepared entries of this shard's leaders to their outcomes (one_round.h). Leaders keep all of that state
 * in their logs, so a new leader goes on where the last one stopped.
 *
 *     prepared --+--every partition's entry is committed--> committed, pinned --the others need it no more--> unpinned
 *                +--one partition never prepares--> aborted --that is committed--> its keys are unlocked
 *
 * The transaction's node usually brings the outcome, and later closes the id. Otherwise a leader asks the transaction's
 * first partition, which asks all others.
 *
 * Invariants:
 * - A status is passed on only when the log that it was read from is committed.
 * - A log that has said "aborted" or "unknown" never takes a prepared entry with that id.
 * - The first partition keeps the receipt of a commit until all others have committed the outcome. They keep theirs
 *   until the first has. So "unknown" never reaches a prepared entry whose transaction has committed, except at a
 *   deposed leader, whose abort cannot be committed. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_PREPARED_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_PREPARED_H

#include "base/figure.h"
#include "consensus/leader.h"
#include "wire/transactions/commit_message.h"

/* A prepared entry counts as stuck after this long. */
enum { STUCK_TRANSACTION_MS = 5000 };

struct participants {
    struct list barriers; /* leader_answers.h */
    struct alarm barrier_check;
    struct instant sweeps_at; /* for old pins */
    uint64_t prepared, commits, recoveries;
};

/* These three are for a leader that serves, and do not call back before they return. */

/* It holds only once the log is committed. A log without the id gets a receipt that refuses it. */
enum commit_status prepared_status(struct shard *shard, struct leader *leader, struct attempt_id id);
/* Does nothing unless the log has that prepared entry. */
void prepared_commit(struct shard *shard, struct leader *leader, struct attempt_id id);
void prepared_abort(struct shard *shard, struct leader *leader, struct attempt_id id);

/* Somebody waits for the outcome, so the transaction's first partition asks the others now. */
void prepared_hurry(struct shard *shard, struct leader *leader, struct attempt_id id);
/* Asks for overdue outcomes, and whether old pins are still needed. */
void prepared_tick(struct shard *shard);
void prepared_figures(const struct shard *shard, const struct figure_list *list);

#endif
