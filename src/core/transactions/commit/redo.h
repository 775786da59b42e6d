/* Makes a sloppy transaction atomic. Before any key is written, a redo record with the versioned deltas of all
 * keys is stored on W nodes, its keepers (replica/redo_log.h). Merging a delta is idempotent, so any keeper can finish
 * the commit if the transaction's node fails.
 *
 *     BUILDING --> STORING --W keepers--> DECIDED --redo_finish()--> MERGING --all at W--> dropped everywhere
 *                   ^  |                     |                          ^
 *        a replay --+  +-----------------> CHECKING --the condition holds, or there is none
 *                       nobody waits         |
 *                                            +--it never will--> dropped everywhere
 *
 * Each delta is merged by its key's coordinator (coordinator/writes/merge_write.h).
 *
 * A large collection that replaces a key is too large for a record (transfer.h). The record of such a RENAME has only
 * the deletion of the source, on the condition that the destination was written.
 *
 * Invariants:
 * - No node gets a delta without its record before the record is durable on W nodes. That holds for a replay too.
 * - No keeper drops the record before every delta is durable on W nodes.
 * - Once a record without a condition was sent to any keeper, its transaction is never aborted. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_REDO_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_REDO_H

#include "base/figure.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/alarm.h"
#include "shared/origin.h"
#include "wire/transactions/redo_message.h"

struct redo;

struct redos {
    struct map by_serial;
    struct map by_id;
    struct list all;
    struct pool pool;
    struct alarm next_step;
    uint64_t serials;
    size_t unfinished_bytes; /* of the records that no transaction waits for */
    uint64_t written, replayed, merged;
};

void redos_init(struct shard *shard);
void redos_release(struct shard *shard);
/* Starts the replays that are due, and retries what has failed. */
void redos_tick(struct shard *shard);
/* The oldest garbage-collection epoch of a record that this shard is committing, or UINT64_MAX. */
uint64_t redos_oldest_label(const struct shard *shard);
void redos_figures(const struct shard *shard, const struct figure_list *list);
/* Serves an OPERATION_REDO at a keeper. */
void redo_serve(struct shard *shard, const struct operation *operation, const struct origin *origin);

/* ---- for the transaction ---- */

/* `write_quorum` is the client's, or 0 for that of each key's keyspace. */
struct redo *redo_new(struct shard *shard, uint64_t label, uint8_t write_quorum);
/* `label` is the epoch in which the key was read, and `latest` the time of its writes. */
void redo_add(struct shard *shard, struct redo *redo, const struct redo_entry *entry, const struct redo_lock *lock,
              uint64_t label, struct hybrid_time latest);
void redo_set_condition(struct shard *shard, struct redo *redo, struct redo_condition condition);

enum redo_obstacle { REDO_NO_OBSTACLE, REDO_TOO_FEW_KEEPERS, REDO_EPOCH_IS_OVER, REDO_BACKLOG };
/* Why the record must not be stored now. */
enum redo_obstacle redo_obstacle(const struct shard *shard, const struct redo *redo);

/* The sender of the transaction, which is told to wait for another deadline while many deltas are being merged. */
struct redo_client {
    struct origin origin;
    uint32_t deadline_ms;
    uint32_t extra_ms; /* for each merge, because a run that took long has large deltas */
};

/* Each of these two answers the origin once, perhaps before it returns: with DONE, or with INDOUBT if `until` comes
 * first. redo_store() waits for W keepers. redo_finish() merges the entries that are not written, and gives up the
 * caller's pointer. */
void redo_store(struct shard *shard, struct redo *redo, const struct origin *origin, struct instant until);
void redo_finish(struct shard *shard, struct redo *redo, const struct origin *origin, struct instant until,
                 struct redo_client client);

/* Gives up the caller's pointer. A record that was sent is finished in the background, like a replay. */
void redo_abandon(struct shard *shard, struct redo *redo);
/* Likewise, but the caller knows that the record's condition will never hold. */
void redo_cancel(struct shard *shard, struct redo *redo);

#endif
