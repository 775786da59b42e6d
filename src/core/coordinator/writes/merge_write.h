/* OPERATION_MERGE writes one delta of a redo record (transactions/commit/redo.h) to W nodes. The delta has its version
 * already, so the request reads nothing, takes no lock, and can be repeated at any coordinator.
 *
 * The transaction's own lock on the key may still exist here, because it was kept for this write (locks.h). It ends
 * when W nodes have the delta. With keyspace events, it lasts until the transaction has raised them, so that they come
 * before those of the key's next write. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_MERGE_WRITE_H
#define GRAMME_CORE_COORDINATOR_WRITES_MERGE_WRITE_H

#include "coordinator/request.h"
#include "replica/collections/collections.h"
#include "wire/transactions/group_message.h"
#include "wire/transactions/redo_message.h"

/* Starts the request, or starts it again after it has waited for the disk. */
void merge_write_begin(struct shard *shard, struct request *request);

/* The answer and the object that the lock was granted with. */
struct held_message merge_write_decode_lock(struct shard *shard, const struct request *lock, struct object *ret_object);
/* Like collections_merge_completely(), for the delta of the transaction that has this lock. If the delta deletes a
 * large collection, this replica goes on writing its resets (orset/write.h). */
enum storage_status merge_write_under_lock(struct shard *shard, const struct request *lock, const struct copy *copy,
                                           const struct object *delta, struct collection_merge *ret_merge);

/* Merges a committed write of the log into the leader's copy without an fsync. `holder` is the request that has made
 * the delta, or NULL. Returns FOUND, PENDING or ERROR. */
enum storage_status merge_write_from_log(struct shard *shard, struct partition partition, const struct log_write *write,
                                         const struct request *holder);

#endif
