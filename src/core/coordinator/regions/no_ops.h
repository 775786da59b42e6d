/* A *no-op* is a write command that finds nothing to change, such as a DEL that a client repeats after INDOUBT. Its
 * reply relies on earlier writes, which other regions may lack. This matters only in a cluster with regions:
 *
 * - With `write-scope all-regions`, the coordinator ships the key's copy in place of a write (write_scope.h).
 * - Otherwise nothing is shipped, and the result tells WAIT which keys to recount. If the read found those writes
 *   on fewer than W nodes, the result also names the coordinator as their *sole holder* (queries/remote_copies.h). */
#ifndef GRAMME_CORE_COORDINATOR_REGIONS_NO_OPS_H
#define GRAMME_CORE_COORDINATOR_REGIONS_NO_OPS_H

#include "regions/shipping_types.h"
#include "version/object.h"

/* Whether the operation is a pop, or one of the steps of a blocking pop or move. */
bool operation_is_pop(const struct operation *operation);
/* Whether an operation that has left `object` unchanged is a no-op. Reads, errors and pops are not. */
bool operation_was_no_op(const struct shard *shard, const struct operation *operation, const struct object *object,
                         const struct result *result);
struct key_filter no_op_filter_of(const struct shard *shard, struct view key);

#endif
