/* One run of a transaction's script or batch, on a runner (runners.h). The run is suspended when it uses a key that is
 * not locked yet, misses a tree node, asks the cluster something, or has used up its time slice. After its last command
 * it prepares the commit of each changed key (transaction_commit.h).
 *
 * A script locks an undeclared key at once if this shard leads it. Any other would need a round trip, so at the first
 * one, the run goes on as a *rehearsal* on this shard's unlocked copies, and takes other keys for absent (Calvin,
 * SIGMOD 2012, calls that a reconnaissance query). The transaction locks all keys that the rehearsal has used, and
 * repeats the run. After a few wrong guesses it locks key by key. Invariant: nothing of a rehearsal is written or
 * answered.
 *
 * The run only notes what it lacks. Requests are sent from the shard's own stack, because an answer can come at once
 * and start other scripts. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSACTION_RUN_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSACTION_RUN_H

#include "transactions/execution/execution.h"
#include "transactions/transaction_keys.h"

enum run_state {
    RUN_SUSPENDED, /* it goes on when no answer is awaited and, unless it is a rehearsal, all keys are locked */
    RUN_FINISHED,
    RUN_REFUSED,
    RUN_MUST_REPEAT, /* it was a rehearsal, or has missed a node of an own tree; its locks are still good */
    RUN_IS_OUTDATED, /* one of its keys was read before a flush, or has expired since the time of its commands */
};

/* Returns false if no runner is free. */
bool transaction_run_begin(struct shard *shard, struct transaction *transaction);
/* Once the run has ended, this only returns its state. */
enum run_state transaction_run_resume(struct shard *shard, struct transaction *transaction, uint64_t slice_end_ns);
/* Returns NULL unless a client has killed the suspended run. */
const char *transaction_run_kill_error(const struct transaction *transaction);
bool transaction_run_is_rehearsal(const struct transaction *transaction);
/* Whether the suspended run waits for another run's large command to end. */
bool transaction_run_awaits_memory(const struct transaction *transaction);
/* Has the reply or the refusal of a run that has ended. */
const struct execution *transaction_run_execution(const struct transaction *transaction);
/* Takes the answer for a key that was KEY_FETCHING. */
void transaction_run_take_nodes(struct transaction_key *key, struct view answer);
/* Stops the run if there is one, and frees its copies. The transaction must await no answer for it. */
void transaction_run_end(struct transaction *transaction);

#endif
