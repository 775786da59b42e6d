/* Partition handoff: how a former replica gives up a partition. It begins once every member has drained the end of the
 * move, so that nothing is written here any more. Each partition goes through these states:
 *
 *      UNPROVEN --> SYNCING: a sync (sync_source.h) to each replica that reads ask --all succeed--> PROVEN --> DROPPING
 *         ^             | one fails
 *         +-------- FAILING, until the others have ended
 *
 * All syncs begin at once, because the replicas go on taking writes: the later a tree is compared, the more of its
 * segments differ and must be read. The store then drops the partitions' ranges (store/bulk.h).
 *
 * After any failure a partition starts again, with less to send.
 *
 * Invariant: a copy is deleted only when all replicas that reads ask, except those declared dead, have fsynced the same
 * data or newer. */
#ifndef GRAMME_CORE_REPAIR_FAREWELL_H
#define GRAMME_CORE_REPAIR_FAREWELL_H

#include "base/figure.h"
#include "repair/sync_source.h"

enum {
    FAREWELL_PAUSE_MS = 300,    /* after any failure */
    FAREWELL_GATHER_MS = 30000, /* the longest that a drop waits for other partitions' syncs, to share their flush */
    FAREWELL_WORK_MS = 2,       /* of drops in one tick */
};

enum handoff_state { HANDOFF_UNPROVEN, HANDOFF_SYNCING, HANDOFF_FAILING, HANDOFF_PROVEN, HANDOFF_DROPPING };

struct handoff {
    enum handoff_state state; /* FAILING: one sync has failed, and others are still running */
    uint32_t syncs;           /* that are running */
    uint64_t premises;        /* a hash of this copy and of the replicas' incarnations, when the syncs began */
    struct instant due;       /* of the next attempt, or of the drop */
};

struct farewell {
    struct handoff *handoffs; /* by partition */
    struct sync_counts synced;
};

void farewell_init(struct shard *shard);
void farewell_adopt(struct shard *shard);
void farewell_beat(struct shard *shard);

/* For people and for monitoring. */
void farewell_figures(const struct shard *shard, const struct figure_list *list);

#endif
