/* One replica's copy of a collection of any size: an observed-remove set (OR-set) of named elements, stored as a header
 * and private B+trees. docs/internals/collections.md explains the design.
 *
 * A `struct orset` is a copy-on-write view for one step. The caller opens it, reads, writes or merges, and then checks
 * orset_status(). If a node was not in memory, all results are void, and the caller tries again when it has arrived.
 * Otherwise the caller may store what orset_commit() returns, in one atomic batch, or discard the view.
 *
 *      read.h          lookups, ranks and ranges
 *      write.h         a coordinator's writes, and the delta for the other replicas
 *      merge.h         applying another replica's update
 *      catch_up.h      finding and fetching what another replica has
 *      upkeep.h        expiry, damage and garbage */
#ifndef GRAMME_ORSET_ORSET_H
#define GRAMME_ORSET_ORSET_H

#include "orset/header.h"

struct orset_options {
    struct forest_source source;
    struct forest_limits limits;
    struct hybrid_time floor; /* the database's flush timestamp: versions up to then are deleted */
    /* Work that can pause does so after it has read about this many bytes. */
    size_t step_bytes;
};

struct orset {
    struct orset_header header; /* its roots and forest are out of date until orset_commit() */
    struct forest *forest;
    struct tree trees[ORSET_TREES];
    struct hybrid_time floor;
    size_t step_bytes;
    size_t work_bytes;              /* charged for work on nodes that are loaded already */
    int64_t growth_bytes;           /* by how much its elements have grown since it was opened; it can be too high */
    uint64_t elements_read;         /* by orset_read() */
    struct wall_time now;           /* of orset_prepare(); before that it is 0, and no field counts as expired */
    uint64_t expired_count;         /* of the stored fields */
    struct wall_time hidden_before; /* versions born earlier have expired with the collection (orset/ttl/expired.h) */
    /* Only the model sets it, to write the registers that stored collections can still have. */
    bool keeps_single_ttl;
    bool is_linearizable;
    struct arena *arena;
};

static inline bool orset_uses_claims(const struct orset *set) {
    return !set->keeps_single_ttl || registers_have_claims(&set->header.state.registers);
}

/* Borrows the header's bytes. NULL if they are not a header. */
struct orset *orset_open(struct view header, const struct orset_options *options, struct arena *arena);

static inline enum forest_status orset_status(const struct orset *set) {
    return forest_status(set->forest);
}

struct orset_commit {
    const struct forest_change *nodes;
    uint32_t node_count;
};

/* Appends the new header to the buffer. The view must be complete, and cannot be changed afterwards. */
struct orset_commit orset_commit(struct orset *set, struct buffer *header);

/* ---- for the other files of this layer ---- */

/* Every dot that this replica has seen for any key, or has heard of. */
struct dot_set orset_seen_anywhere(const struct orset *set);
bool orset_step_is_full(const struct orset *set);

/* Whether all cells are in the header. */
bool orset_is_inline(const struct orset *set);

/* Decodes a value of a tree of cells. A malformed one counts as damage. */
struct cell orset_decode_cell(struct orset *set, enum orset_tree tree, struct view key, struct view value);
struct cell orset_get_cell(struct orset *set, struct view key);
/* Stores `after` in place of `before`, and updates the counts, the digest and the trees of scores and expiries. */
void orset_put_cell(struct orset *set, struct view key, struct cell before, struct cell after);
/* Like those two, for any tree of cells. */
struct cell orset_get_cell_in(struct orset *set, enum orset_tree tree, struct view key);
void orset_put_cell_in(struct orset *set, enum orset_tree tree, struct view key, struct cell before, struct cell after);
/* Removes all cells of the range. That costs O(log n), unless it removes only a few members of a sorted set. */
void orset_unlink(struct orset *set, enum orset_tree tree, struct key_range range);

#endif
