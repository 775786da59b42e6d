/* A sorted set that knows ranks: entries of a score and a name, least first, by score, then by name as view_compare()
 * has it. Adding, removing, finding by name, score or rank take O(log n).
 *
 * A counted B+ tree. What holds between calls, and ranked_check() asserts:
 *
 *   1. Entries lie in leaves of one KiB (base/ranked_leaf.h), all equally deep; long names have blobs of their own.
 *   2. A slot of an inner node tells of its child how many entries are below and which is the first: its score and the
 *      first 16 bytes of its name. So most searches read names in one leaf only.
 *   3. No node is empty, and a root has two children or more, unless its only child is a leaf. An empty set holds no
 *      memory; the smallest other one 3 KiB.
 *
 * Scores are never NaN; -0 is 0; the infinities are scores like others. Memory comes from `blobs`. */
#ifndef GRAMME_BASE_RANKED_H
#define GRAMME_BASE_RANKED_H

#include "base/blobs.h"

struct ranked {
    struct blobs *blobs;
    struct blob root;
    uint32_t height; /* inner nodes from the root to a leaf; 0: empty */
    uint64_t count;
    size_t bytes; /* of `blobs` */
};

struct ranked_entry {
    double score;
    struct view name; /* valid until the next change of the set */
};

void ranked_init(struct ranked *ranked, struct blobs *blobs);
void ranked_release(struct ranked *ranked); /* leaves it empty, and ready for use */
/* The same by so many leaves at a time. False: some are left, and it is good for nothing but to go on with this. */
bool ranked_release_some(struct ranked *ranked, uint64_t leaves);

/* False: it was there. The name is copied; it may not lie in this set itself. */
bool ranked_add(struct ranked *ranked, double score, struct view name);
/* False: it was not there. The name may be the entry's own. */
bool ranked_remove(struct ranked *ranked, double score, struct view name);

/* The entry of that rank, from 0 on; false when there are not so many. */
bool ranked_at(const struct ranked *ranked, uint64_t rank, struct ranked_entry *ret);
/* How many entries come before this one, which is its rank if it is there. */
uint64_t ranked_before(const struct ranked *ranked, double score, struct view name);
/* How many have a lesser score, or an equal one too. */
uint64_t ranked_before_score(const struct ranked *ranked, double score, bool with_equal);

/* Walks on from a rank, until the next change of the set. An entry costs O(1), and every leaf one descent. */
struct ranked_cursor {
    const struct ranked *ranked;
    uint64_t rank; /* of the next entry */
    const void *leaf;
    uint32_t position;
};

struct ranked_cursor ranked_from(const struct ranked *ranked, uint64_t rank);
bool ranked_next(struct ranked_cursor *cursor, struct ranked_entry *ret); /* false behind the last one */

/* Asserts what must hold between calls; reads the whole set. */
void ranked_check(const struct ranked *ranked);

#endif
