/* The redo records that this shard keeps for transactions (transactions/commit/redo.h). A node that keeps one is a
 * *keeper*. The records are in the store and in memory, and a start loads them again.
 *
 * A record is *due* when the node that stored it here is lost, when that node has not dropped it in time, and after a
 * start. The keeper then replays it. A record that lacks pieces was never acknowledged, and is deleted instead.
 *
 * In a commit in one step, a keeper merges deltas before it knows that W nodes have the record. Until it does know, the
 * record's keys do not leave this node (unsynced_batches.h), also after a start. The record is due early if a request
 * waits for that.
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
#include "wire/transactions/redo_message.h"

/* The detail of the refusal of a record whose epoch has passed. Its transaction has therefore ended everywhere. */
#define REDO_IS_STALE "ERR the redo record is older than the garbage-collection epoch"

struct kept_redo {
    struct map_node node;
    struct list_node link;
    struct redo_id id;
    struct partition partition; /* where it is stored; after a start that may belong to another shard */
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
    struct instant dropped_at; /* of the latest record */
    uint64_t stored_pieces;
};

void redo_log_init(struct shard *shard);
void redo_log_release(struct shard *shard);

/* Stores the piece of a REDO_STORE. The answer is UNCHANGED while its record lacks other pieces. */
void redo_log_store(struct shard *shard, const struct operation *operation, const struct redo_piece *piece,
                    const struct source *sender, const struct origin *origin);
void redo_log_drop(struct shard *shard, struct redo_id id);
/* Makes the records due that the member has stored here, if it is unreachable. */
void redo_log_peer_lost(struct shard *shard, struct member_index member);

/* Returns the ids of the complete records that are due, in scratch memory. They are not due again for a while. */
const struct redo_id *redo_log_take_due(struct shard *shard, size_t *ret_count);
/* NULL if this shard does not keep the record. */
struct kept_redo *redo_log_find(const struct shard *shard, struct redo_id id);
struct redo_piece redo_log_piece(const struct kept_redo *record, uint32_t index);

/* The oldest epoch of a record, or UINT64_MAX if there is none. */
uint64_t redo_log_oldest_label(const struct shard *shard);
bool redo_log_is_empty(const struct shard *shard);

#endif
