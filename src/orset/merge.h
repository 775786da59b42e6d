/* The one merge rule. Within a piece's range, a replica adds the versions that it has not seen, and drops those that
 * the sender has seen and does not have. In the same batch it records that it has now seen what the sender had.
 *
 * Invariants:
 * - For each key, a replica has exactly the versions that it has seen and that no write it has seen replaced.
 * - The context names only writes that are applied in full. So replicas with equal contexts and no range contexts have
 *   equal elements, apart from those that have expired or were flushed, and apart from folds. */
#ifndef GRAMME_ORSET_MERGE_H
#define GRAMME_ORSET_MERGE_H

#include "orset/update.h"

struct merge_result {
    /* Not empty: the step was full. Commit it, and merge the update again from this key. */
    struct view paused_at;
    /* The pieces whose digests differ from this replica's. They were left out. */
    const struct piece **differing;
    uint32_t differing_count;
    /* What the replica has now seen for all keys that were merged; meaningless if there were none. */
    struct dot_set common;
    bool has_merged;
    bool is_repeated; /* the replica had applied this delta already, so its pieces were skipped */
};

/* Merges the part of an update from a key on, or all of it if `from` is empty. Pieces of single keys never pause, so a
 * command on many elements is atomic. */
struct merge_result orset_merge(struct orset *set, const struct update *update, struct view from);

/* For a set in memory, which needs no commits between steps. A step is also full after many ranges of any size. */
void orset_merge_without_pauses(struct orset *set, const struct update *update);

/* Whether the replica has all writes that the other has applied in full. A quorum read waits for this. */
bool orset_has_applied(const struct orset *set, const struct orset_state *other);

#endif
