/* Decides how the commands between MULTI and EXEC run. All commands on keys form one transaction
 * (transactions/transactions.h), which fails if it exceeds a limit. Commands about the connection or the node, such as
 * CLIENT or INFO, run in the session after that transaction has committed, and their replies are put in their places.
 *
 * A *barrier* can neither be part of a transaction nor change places with one: FLUSHDB, KEYS, SCRIPT LOAD, HELLO or
 * Gramme's own commands. It runs in the session, before the transaction or after it:
 *
 *     MULTI   FLUSHDB   SET a 1   INFO   INCR b   DBSIZE   GET a   EXEC
 *     prefix  -------
 *     transaction       -------          ------            -----
 *     afterwards                  ----            ------
 *
 * A barrier that only reads, such as DBSIZE, can change places with other reads. A batch is refused if a barrier would
 * have to run in the middle of the transaction. WATCH counts as the transaction's first command. */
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

/* Takes each command that has just been queued, and keeps the batch's `layout`. */
void batch_note_queued(const struct call *call);

/* Plans the prefix of the session's batch or else the rest, and describes it in the batch's `segment`. If the session
 * watches keys there is always a transaction, though it may have no commands. Returns false if the text of a script is
 * being looked up; the segment must then be planned again. */
bool batch_plan(struct call *exec, struct batch_plan *ret_plan);

#endif
