/* Splits a bucket while it serves. The *parent* gives the rows from the pivot on to a new bucket, its *child*.
 *
 *     planned --COPY*--> all replicas have the copy --HAND_OVER--> in the directory --RELEASE--> --PRUNE*--> done
 *        +-- a change or a low disk before the hand-over --> the child is deleted --PRUNE*--> cancelled
 *
 * Each step is a transaction that takes its rows from the parent as it is then, so a step can be repeated or come late.
 *
 * Invariant: until the hand-over, each moving row before the parent's `copied_until` is equal in the child, or is
 * marked as dirty in the parent. No request knows of the child until then. Afterwards the parent refuses the moved
 * hashes.
 *
 * As in a B-link tree, the parent then names the child as its `neighbour`, and the child names the parent's former one.
 * A reader with an old directory can therefore find every range from the buckets alone. */
#ifndef GRAMME_TABLES_GROWTH_SPLIT_H
#define GRAMME_TABLES_GROWTH_SPLIT_H

#include "tables/programs.h"
#include "wire/operation.h"

/* The values are sent. */
enum split_command {
    SPLIT_COPY,      /* copies the dirty rows, and some new ones */
    SPLIT_HAND_OVER, /* likewise; if none are left, it also changes the directory and the parent's range */
    SPLIT_RELEASE,   /* lets the child deliver its outbox, if the parent has delivered the older entries */
    SPLIT_PRUNE,     /* ends the copy with that id, and removes some rows from the pivot on, unless the pivot is 0 */
};

/* What a step copies, in addition to what clients have written since the last one. */
enum { SPLIT_STEP_BYTES = 128 * 1024 };

static inline bool split_command_copies(enum split_command command) {
    return command == SPLIT_COPY || command == SPLIT_HAND_OVER;
}

struct split_step {
    enum split_command command;
    struct split split;
    struct view parent_key;
    struct view child_key;
    struct view argument; /* HAND_OVER: the definition that the catalogue must have */
};

/* The reply has a status, which is BUCKET_REJECTED if the step is outdated, and one more byte while work is left. */
struct operation split_operation(const struct split_step *step, struct arena *arena);
void split_run(const struct program_call *call);

#endif
