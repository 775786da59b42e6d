/* Serves OPERATION_SETTLE, which ends a transaction's locks in one partition without its log (locks.h).
 *
 * A sloppy transfer also brings the delta of its destination (wire/transactions/key_delta.h), because no redo record
 * can hold the staged tree that the delta names. That key is written to W nodes before the answer, and the others are
 * unlocked.
 *
 * Invariants:
 * - Nothing is written if one of the locks is broken, or if a flush could delete some of the key's writes but not all.
 * - A delta is written only under the lock that gave it its version. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_SETTLE_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_SETTLE_H

#include "shared/origin.h"

struct settlements {
    uint64_t running; /* of those that write a key */
    uint64_t written;
};

/* The answer UNCHANGED means that a lock was broken and nothing was written. */
void settle_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
