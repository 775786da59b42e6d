/* Serves the steps of a transfer (transactions/execution/transfer.h, wire/transactions/transfer_message.h).
 *
 * A SLICE goes to the holder of a key's lock. It extends the lock, and returns the elements from a rank on; none means
 * the end. The outcome is UNCHANGED if the lock is broken or the collection is no longer the one that was locked, so
 * all slices that succeed come from one version. An APPEND goes to each replica of the destination
 * (replica/collections/staging.h).
 */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_TRANSFER_STEPS_H
#define GRAMME_CORE_COORDINATOR_LOCKS_TRANSFER_STEPS_H

#include "shared/shard_state.h"
#include "version/object.h"

/* Returns false, without an answer, if the operation must be parked on its key until the disk has read something. */
bool transfer_steps_answer(struct shard *shard, const struct operation *operation, const struct origin *origin);

/* Equal for two versions of a key only if they have the same elements. `encoded` is the object's encoding. */
uint64_t transfer_steps_version_of(const struct object *object, struct view encoded);

#endif
