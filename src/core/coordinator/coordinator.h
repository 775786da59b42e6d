/* The coordinator runs operations on the keys of this shard (Dynamo, sections 4.4 to 4.6). Operations reach it through
 * router.h, and everything else through this header. To learn how it works, read the other headers in this order:
 *
 *     request.h                 a request's states and invariants
 *     reads/read.h              collects R copies
 *     apply/apply.h             what an operation does to an object
 *     writes/batch.h            applies the requests for one key to one draft
 *     writes/versioning.h       assigns dots and timestamps
 *     log/agreement.h           puts the draft into the log
 *     quorums/commit.h          stores a sloppy draft on W nodes
 *     quorums/quorum.h          counts the answers
 *     locks/key_lock.h          the order of requests for one key
 *     locks/locks.h             keys that are locked for a transaction
 *     deadlines/key_queues.h    how long requests wait for each other
 *     deadlines/timeouts.h      what happens at a deadline */
#ifndef GRAMME_CORE_COORDINATOR_COORDINATOR_H
#define GRAMME_CORE_COORDINATOR_COORDINATOR_H

#include "base/figure.h"
#include "shared/origin.h"
#include "wire/message.h"

struct alarm;
struct parked;
struct waiter;

void coordinator_init(struct shard *shard);
void coordinator_release(struct shard *shard);

/* Coordinates an operation, and answers its origin exactly once. The key's partition must belong to this shard. This
 * node is one of the key's replicas, or a fallback if none of them is reachable. */
void coordinator_begin(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition);
/* Begins an OPERATION_UPKEEP on the key. Unless `reclaims_until` is 0, it starts removing the fields that had expired
 * by then. It reads all replicas for that, because any of them may know of a longer TTL. */
void coordinator_write_upkeep(struct shard *shard, struct partition partition, struct view key,
                              struct wall_time reclaims_until);
/* Serves an OPERATION_INSPECT at its target. */
void coordinator_begin_inspection(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Answers with this node's own record of the key, or with BUSY if that is not in memory. */
void coordinator_inspect(struct shard *shard, const struct operation *operation, const struct origin *origin,
                         struct partition partition);

/* ---- events ---- */

void coordinator_on_put_answer(struct shard *shard, const struct source *source,
                               const struct message_put_answer *answer);
void coordinator_on_read_answer(struct shard *shard, const struct source *source, struct view body);
/* This node's own write is as durable as the keyspace asks, or has failed. */
void coordinator_on_stored(struct shard *shard, uint64_t id, bool is_durable);
/* These continue a request when its hedging timer fires, its key has been read from disk, or it can get a version. */
void coordinator_on_hedge(struct shard *shard, struct alarm *alarm);
void coordinator_on_loaded(struct shard *shard, const struct parked *parked);
void coordinator_on_version(struct shard *shard, struct waiter *waiter, bool has_happened);
void coordinator_tick(struct shard *shard);
/* A connection to the member has ended or fallen silent. */
void coordinator_peer_lost(struct shard *shard, struct member_index member);

/* ---- questions ---- */

/* The oldest ring version that a request uses, or the present one. */
uint64_t coordinator_oldest_version(struct shard *shard);
/* The oldest garbage-collection epoch in which a request began, or UINT64_MAX if there is no request. */
uint64_t coordinator_oldest_label(struct shard *shard);
/* Whether requests wait for a later step, or the oldest write is slow because disks or peers are behind. */
bool coordinator_is_behind(const struct shard *shard);
void coordinator_figures(const struct shard *shard, const struct figure_list *list);
/* Whether a transaction has locked the key here. */
bool coordinator_key_is_held(const struct shard *shard, struct view key);

#endif
