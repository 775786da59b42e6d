/* Sends tree nodes to a transaction that has locked their collection (transactions/execution/locked_nodes.h). The
 * formats are in wire/transactions/node_read_message.h.
 *
 * A long answer leaves out the later nodes. A request without ids says that the nodes did not fit together. If the
 * header has not changed, that means damage, and the replica looks for it.
 *
 * GRAMME.EXPLAIN reads nodes too. Its OPERATION_INSPECT asks for some bytes of a collection part's first cells,
 * which the result's `context` carries as an update (orset/update.h).
 *
 * The steps of a transfer (transfer_steps.h) come this way too, because they wait for the disk in the same way. */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_NODE_READS_H
#define GRAMME_CORE_COORDINATOR_LOCKS_NODE_READS_H

#include "shared/shard_state.h"

void node_reads_answer(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
