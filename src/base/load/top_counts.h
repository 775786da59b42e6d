/* Finds the names with the largest counts among any number of names, in fixed memory and constant time.
 *
 * This is the Space-Saving algorithm, run separately in each set of a set-associative table. A new name replaces the
 * lightest one of its set and inherits that one's weight, so a name with more than 1/TOP_WAYS of its set's total is
 * never lost. The inherited weight only protects the name, and is not reported: a count is never too high. */
#ifndef GRAMME_BASE_LOAD_TOP_COUNTS_H
#define GRAMME_BASE_LOAD_TOP_COUNTS_H

#include "base/view.h"

enum { TOP_WAYS = 8, TOP_COUNTS_MAX = 256, TOP_DECAY_DIVISOR = 4 };

struct top_count {
    uint64_t id;     /* a hash of what is counted */
    uint64_t weight; /* `amount` and what it has inherited; 0: the entry is free */
    uint64_t amount;
    uint64_t events; /* a second count, which does not affect the choice of names */
    uint64_t tag;    /* the caller's */
    uint8_t *name;
    size_t name_size;
};

/* Starts as zero, and may be used again after its release. */
struct top_counts {
    struct top_count *entries;
};

void top_counts_release(struct top_counts *counts);
/* `amount` must be above 0. If the entry's name is NULL, it is new, and the caller must name it. */
struct top_count *top_counts_add(struct top_counts *counts, uint64_t id, uint64_t amount, uint64_t events);
/* Copies the name. */
void top_count_set_name(struct top_count *count, struct view name, uint64_t tag);
/* Takes 1/TOP_DECAY_DIVISOR off every count, and forgets the names whose weight falls below `weight_min`. */
void top_counts_decay(struct top_counts *counts, uint64_t weight_min);
/* Takes NULL for the first entry, and returns NULL after the last. The entries are not sorted. */
struct top_count *top_counts_next(const struct top_counts *counts, const struct top_count *count);

#endif
