/* Serves OPERATION_COMMIT_STEP, a transaction's one message to the leaders of this shard (one_round.h). The step has a
 * part for each of their partitions, and gets one answer when all of those logs are committed.
 *
 * Invariants:
 * - A leader appends a part only while it has the very locks that it granted, and its log does not know the id.
 * - A step appends all of its parts or none. After that, its only failure is INDOUBT. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_PARTICIPANT_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_PARTICIPANT_H

#include "shared/origin.h"

void participant_take_step(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
