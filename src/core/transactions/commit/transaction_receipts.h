/* The receipts of a forwarded transaction, or of the forwarded members of a group. All attempts in a group have the
 * same partition. A member that has had no effect needs no receipt, because it can run again. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_RECEIPTS_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_TRANSACTION_RECEIPTS_H

#include "transactions/transaction_keys.h"

/* The first operation in the latest run that needs a receipt, or NULL. */
const struct operation *transaction_attempted_operation(const struct transaction *transaction);
/* The result is valid until the next receipts are encoded. */
struct view transaction_receipts(struct shard *shard, const struct transaction *transaction);

#endif
