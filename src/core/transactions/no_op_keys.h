/* The keys on which a transaction has run a no-op (coordinator/regions/no_ops.h).
 *
 * If such a key has `write-scope all-regions`, the reply waits until all regions have what the transaction has read.
 * After the commit, when no lock is held any more, the former holder gets an INSPECT that awaits all regions. */
#ifndef GRAMME_CORE_TRANSACTIONS_NO_OP_KEYS_H
#define GRAMME_CORE_TRANSACTIONS_NO_OP_KEYS_H

#include "transactions/transaction_keys.h"

/* Looks at the finished run. Returns false if a key would have to wait for a region that is unreachable. */
bool no_op_keys_find(struct shard *shard, struct transaction *transaction);
/* Sends the next INSPECTs. Returns false if none are left, or the transaction has failed. */
bool no_op_keys_confirm(struct shard *shard, struct transaction *transaction);
void no_op_keys_answered(struct shard *shard, struct transaction *transaction, const struct result *result);

#endif
