/* Waits until some replicas of a global table have all that some others had written.
 *
 * The barrier first reads the epoch of every bucket of the sources, and thereby gives them the schema of the present
 * revision. It then has them adopt a later epoch, and waits until their cursors (cursor.h) have reached that. Barriers
 * may overlap, because a later epoch proves as much.
 *
 * A bucket refuses the versions that were read before its epoch. On a narrow link, barriers that each began a new epoch
 * would keep a backlog from ever arriving, so a barrier first waits for the cursors to reach the present one. */
#ifndef GRAMME_GLOBAL_BARRIER_H
#define GRAMME_GLOBAL_BARRIER_H

#include "global/exchange.h"
#include "tables/tables.h"
#include "wire/operation.h"

enum { BARRIER_PATIENCE_MS = 10 * 1000 };

/* A set of replicas has a bit for each place in the original's `replicas`. */
struct barrier {
    struct tables *tables;
    struct task *task;
    const struct table *original;
    uint32_t sources;
    uint32_t targets;
    struct instant until; /* no failed request is repeated after this; 0: only the usual limit applies */
};

/* What all buckets of the sources have replied to EXCHANGE_MARK. */
struct barrier_round {
    bool is_complete; /* the rest means nothing otherwise */
    bool has_tombstones;
    bool has_backlog;
    uint64_t epoch;             /* the latest */
    uint64_t shipped_epoch;     /* the earliest among the cursors for the targets */
    struct operation straggler; /* the same mark for a bucket that has that cursor, in the task's arena */
    uint32_t straggler_place;
};

static inline uint32_t all_places(const struct replica_set *set) {
    return (1U << set->count) - 1;
}

/* Returns NULL unless the replica follows the original's revision, and has finished any rebuild. */
struct table *barrier_read_replica(const struct barrier *barrier, uint32_t place);
/* The two numbers may be 0. */
struct barrier_round barrier_mark(const struct barrier *barrier, uint64_t epoch, uint64_t purge_before);
/* Returns the epoch that the cursors have reached, or 0 if that takes too long or a source is unreachable. It sets
 * `until` itself. */
uint64_t barrier_await_shipments(struct barrier barrier, uint64_t patience_ms);

#endif
