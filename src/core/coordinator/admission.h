/* Applies the rule of handover/claims.h to requests. A request that may not begin waits in its partition's queue, where
 * the writes of one key keep their order. Only three kinds do not wait until their deadline:
 *
 * - A read begins when it has waited as long as it would for a commit (commit_waits.h).
 * - A plain SET must not depend on any one node (G19), so it waits only the time of a lease (write_leases.h)
 *   for a replica that does not answer or is impaired.
 * - A transaction that has other locks is refused if its key is busy elsewhere, because waiting could deadlock.
 *
 * A former coordinator keeps its locks, since their transactions may commit without asking it. It asks the slow ones to
 * start again, and their keys stay busy until they have unlocked them. */
#ifndef GRAMME_CORE_COORDINATOR_ADMISSION_H
#define GRAMME_CORE_COORDINATOR_ADMISSION_H

#include "coordinator/request.h"
#include "handover/handover.h"

/* If this returns false, call admission_holds_back(). */
static inline bool admission_is_immediate(const struct shard *shard, const struct operation *operation,
                                          struct partition partition) {
    return operation_is_read(operation) ? handover_admits_all_reads(shard, partition)
                                        : handover_admits_all_writes(shard, partition);
}

/* Whether the operation is a write that only one node at a time may coordinate. */
bool admission_needs_claim(const struct shard *shard, const struct operation *operation);
/* Returns true if it has queued a request for the operation. */
bool admission_holds_back(struct shard *shard, const struct operation *operation, const struct origin *origin,
                          struct partition partition);
/* Whether the write would miss a transaction of a lost coordinator, which its origin is about to finish
 * (failover/receipts.h). A request that is queued for that reason begins again in the next tick. */
bool admission_awaits_orphan(const struct shard *shard, const struct operation *operation, struct partition partition);
void admission_queue_behind_orphan(struct shard *shard, struct request *request);
/* Begins the queued requests that may begin now. */
void admission_continue(struct shard *shard, struct claim *claim);
/* Calls handover_note_busy() for each write and lock that has been admitted. */
void admission_survey(struct shard *shard);
void admission_revoke_locks(struct shard *shard);

#endif
