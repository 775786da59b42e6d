/* The order in which partitions commit without a redo record, which a member that runs release 0.2.0 cannot keep. A
 * value reaches its destination before it leaves its source, so a failure can leave it in both keys but never in
 * neither. A destination can lose values too, as when RENAME replaces a key. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_ORDER_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_ORDER_H

#include "transactions/transaction_keys.h"

enum commit_round { ROUND_LOSES_NOTHING, ROUND_LOSES_AND_GAINS, ROUND_ONLY_LOSES };

/* Notes what the key's change means for the round of its partition. */
void commit_order_note(struct transaction_key *key, const struct object *before, const struct object *after);
enum commit_round commit_order_round(const struct transaction_key *key);

#endif
