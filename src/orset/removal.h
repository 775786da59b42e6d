/* Removes the versions that meet a condition from a range of keys, without reading all of them. Usually most of them
 * go: it then reads only the subtrees whose marks allow a survivor, and unlinks the rest. So DEL, LTRIM, expiry and a
 * flush cost O(log n) plus their survivors. If only recent versions can go, it looks for those instead. */
#ifndef GRAMME_ORSET_REMOVAL_H
#define GRAMME_ORSET_REMOVAL_H

#include "orset/orset.h"

/* A version goes if its dot is among `dots` and it was born before `born_before`, or if it is not later than `floor`.
 */
struct removal {
    struct dot_set dots;
    struct wall_time born_before;
    struct hybrid_time floor;
};

/* Removes what another replica has seen and does not have. */
static inline struct removal removal_of_seen(struct dot_set dots) {
    return (struct removal){.dots = dots, .born_before = {UINT64_MAX}};
}

/* Removes what has expired or was flushed. */
struct removal removal_of_dead(const struct orset *set);

struct cell removal_survivors(const struct removal *removal, struct cell cell, struct arena *arena);
/* Returns the key up to which it got: the end of the range, unless the step is full. It always makes progress. */
struct view removal_apply(struct orset *set, enum orset_tree tree, const struct removal *removal,
                          struct key_range range);

#endif
