/* Decides how the commands between MULTI and EXEC run. The commands on keys form one transaction
 * (transactions/transactions.h). Commands about the connection or the node, such as CLIENT or INFO, run in the session
 * after that transaction has committed, and their replies are put in their places.
 *
 * A *barrier* can neither be part of a transaction nor change places with one: FLUSHDB, KEYS, SCRIPT LOAD, HELLO or
 * Gramme's own commands. Barriers cut the batch into *segments*, which run one after the other:
 *
 *     MULTI   FLUSHDB   SET a 1   INFO   INCR b   DBSIZE   EXEC
 *            |-------| |-----------------------| |------|
 *                       one transaction, then INFO */
#ifndef GRAMME_FRONT_TRANSACTIONS_BATCHES_H
#define GRAMME_FRONT_TRANSACTIONS_BATCHES_H

#include "front/call.h"
#include "front/transactions/transaction_plan.h"

struct batch_plan {
    bool has_transaction;                /* otherwise the session runs the commands one by one */
    struct transaction_plan transaction; /* its operation's value is in `encoded` */
    struct buffer encoded;               /* the caller releases it */
};

/* Reads the next command from a batch's `commands` and returns its number of arguments. They point into the batch. */
size_t batch_read_queued(struct reader *commands, struct arena *arena, struct view **ret_arguments);

/* Plans the next segment of the session's batch, and describes it in the batch's `segment`. If the session watches
 * keys there is always a transaction, though it may have no commands. Returns false if the text of a script is being
 * looked up; the segment must then be planned again. */
bool batch_plan(struct call *exec, struct batch_plan *ret_plan);

/* The first barrier if a write of keys comes after it, or NULL. WATCH protects only the first segment. */
const struct command *batch_barrier_before_write(struct call *exec);

/* Leaves all of its commands to the session. */
void segment_run_one_by_one(struct segment *segment);

/* Whether a transaction has written nothing because it was too large, so that its commands could succeed one by one. */
bool batch_exceeds_limits(const struct result *result, size_t key_count);

#endif
