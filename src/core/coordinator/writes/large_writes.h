/* Keeps short commands that meet large values, such as GETSET, LPOP, SETRANGE and scripts, within the memory budget
 * (docs/internals/memory.md). The result of a write cannot be dropped, so the write stops before it takes effect. The
 * client's shard learns its size, reserves the memory, and submits it again (core/api.h).
 *
 * Invariants:
 * - A postponed write has stored and published nothing, and holds no lock while it waits.
 * - A write that has a reservation is not postponed, so it cannot starve if its values keep growing. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_LARGE_WRITES_H
#define GRAMME_CORE_COORDINATOR_WRITES_LARGE_WRITES_H

#include "shared/origin.h"

bool large_writes_may_postpone(const struct shard *shard, const struct operation *operation,
                               const struct origin *origin);
/* Whether a value or a reply of that size needs a reservation. */
bool large_writes_is_large(const struct shard *shard, size_t bytes);
/* Returns true if the write, whose values have that size, must end with large_reads_postponement(). */
bool large_writes_must_wait(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            size_t bytes);

#endif
