/* The receipts of a forwarded transaction, or of the forwarded members of a group (docs/internals/failover.md). All
 * attempts in a group have the same partition and witnesses. A member that has had no effect needs no receipt, because
 * it can run again. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_RECEIPTS_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_RECEIPTS_H

#include "transactions/transaction_keys.h"

/* The first operation in the latest run that needs a receipt, or NULL. */
const struct operation *transaction_attempted_operation(const struct transaction *transaction);
/* The result is valid until the next receipts are encoded. */
struct view transaction_receipts(struct shard *shard, const struct transaction *transaction);

/* Offers the transaction's receipts and redo record to its witnesses. In a later step, its first key gets the answer:
 * DONE, INDOUBT, or NOREPLICAS if no witness will ever have them. */
void transaction_propose(struct shard *shard, struct transaction *transaction);

#endif
