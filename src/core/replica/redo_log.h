/* The redo records that this shard keeps for transactions (transactions/redo.h). A node that keeps one is a *keeper*.
 * The records are in the store and in memory, and are found again by a scan after a start.
 *
 * A record is *due* when the node that stored it here is lost, when that node has not dropped it in time, and after a
 * start. The keeper then replays it. A record that lacks pieces was never acknowledged, and is deleted instead.
 *
 * Invariants:
 * - A piece is answered with DONE only when all pieces of its record are durable here.
 * - No garbage-collection epoch passes while a record from before it is kept, and a record from before an epoch that
 *   has passed is refused. */
#ifndef GRAMME_CORE_REPLICA_REDO_LOG_H
#define GRAMME_CORE_REPLICA_REDO_LOG_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "shared/storage.h"
#include "wire/redo_message.h"

/* The detail of the refusal of a record whose epoch has passed. Its transaction has therefore ended everywhere. */
#define REDO_IS_STALE "ERR the redo record is older than the garbage-collection epoch"

struct kept_redo {
    struct map_node node;
    struct list_node link;
    struct redo_id id;
    struct partition partition;
    uint64_t label;
    enum durability durability;
    uint32_t piece_count;
    uint32_t pieces_held;
    struct blob pieces;         /* an array of `piece_count` struct blob */
    struct member_index sender; /* the last node that stored it here */
    struct instant due;
};

struct redo_log {
    struct map by_id;
    struct list records;
    struct pool record_pool;
    struct map answers; /* that wait for the disk, by token */
    struct pool answer_pool;
    uint32_t scanned_partitions; /* the scan after a start has passed this many */
    uint64_t scan_from;
    bool is_scanning;
    uint64_t stored_pieces;
};

void redo_log_init(struct shard *shard);
void redo_log_release(struct shard *shard);
/* Continues the scan after a start, if the store had refused it. */
void redo_log_tick(struct shard *shard);

/* Handles an OPERATION_REDO at its target. A piece is answered with UNCHANGED while its record lacks others. */
void redo_log_serve(struct shard *shard, const struct operation *operation, const struct origin *origin);
void redo_log_drop(struct shard *shard, struct redo_id id);
/* Makes the records due that the member has stored here, if it is unreachable. */
void redo_log_peer_lost(struct shard *shard, struct member_index member);

/* Returns the ids of the complete records that are due, in scratch memory. They are not due again for a while. */
const struct redo_id *redo_log_take_due(struct shard *shard, size_t *ret_count);
/* NULL if this shard does not keep the record. */
struct kept_redo *redo_log_find(const struct shard *shard, struct redo_id id);
struct redo_piece redo_log_piece(const struct kept_redo *record, uint32_t index);

/* The oldest epoch of a record, or UINT64_MAX if there is none. It is 0 until the scan after a start has ended. */
uint64_t redo_log_oldest_label(const struct shard *shard);

static inline bool redo_log_is_empty(const struct shard *shard) {
    return redo_log_oldest_label(shard) == UINT64_MAX;
}

#endif
