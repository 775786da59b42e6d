/* Where a replica keeps the versions that the collection's TTL has hidden. A renewal that was made in time may still
 * arrive and void the deadline (orset/ttl/ttl_claims.h), so they stay until all replicas agree that they have expired.
 *
 *      ORSET_ELEMENTS  -- a deadline passes -->  ORSET_EXPIRED  -- orset_drop_expired() -->  gone
 *                      <-- it becomes void --
 *
 * Commands read only ORSET_ELEMENTS. Deltas, digests and merges use *whole* cells, which unite a key's versions in all
 * trees, so replicas need not agree on what has expired. An expiry moves the tree of elements as a whole. If
 * ORSET_EXPIRED is in use, the smaller of the two trees becomes ORSET_EXPIRED_SPARE, and is emptied in the background.
 *
 * Invariant: each version is in one tree. Unless ORSET_JOB_MOVE is running, that tree is ORSET_ELEMENTS if and only if
 * the version has not expired. */
#ifndef GRAMME_ORSET_TTL_EXPIRED_H
#define GRAMME_ORSET_TTL_EXPIRED_H

#include "orset/orset.h"

enum { CELL_TREES = 3 };

/* The trees that make up whole cells. The first is ORSET_ELEMENTS. */
static inline enum orset_tree cell_tree(uint32_t index) {
    return index == 0 ? ORSET_ELEMENTS : index == 1 ? ORSET_EXPIRED : ORSET_EXPIRED_SPARE;
}

bool expired_has_any(const struct orset *set);
/* The key's versions outside ORSET_ELEMENTS. */
struct cell expired_get_cell(struct orset *set, struct view key);
/* The first key of the range that has expired versions, or the end of the range. */
struct view expired_first_key(struct orset *set, struct key_range range);

struct cell whole_cell_get(struct orset *set, struct view key);
/* Like orset_put_cell(). It stores each version in the tree where it belongs. */
void whole_cell_put(struct orset *set, struct view key, struct cell before, struct cell after);

struct whole_summary {
    uint64_t digest;
    enum orset_tree fullest;
    uint64_t count; /* of the cells in that tree */
};

struct whole_summary whole_summarise(struct orset *set, struct key_range range);

/* Call it whenever the registers have changed. It starts ORSET_JOB_MOVE if they now hide other versions. */
void expired_follow_registers(struct orset *set);
/* One step of ORSET_JOB_MOVE. */
void expired_move(struct orset *set);
/* Starts ORSET_JOB_DROP, unless there are no expired versions. */
void expired_begin_drop(struct orset *set);
/* One step of emptying ORSET_EXPIRED_SPARE, or else of ORSET_JOB_DROP. */
void expired_tidy(struct orset *set);

#endif
