/* Folds the counters of ended processes into one, so that a key does not grow with every restart (counter.h).
 *
 *      before      {a:5, b:2, c:9}          (a,5) = 40    (b,2) = 7    (c,9) = 1       a and b have ended
 *      after       {a:5, b:2, c:9, F:1}     (a,5) = 47                 (c,9) = 1
 *
 * The latest counter absorbs the others. It keeps its dot, so a concurrent SET or DEL still covers it, and its
 * timestamp grows by the least amount, so it wins a merge with its unfolded copy. The context counts the folds as
 * events of the reserved actor F. That tells a context or a backup from before a fold apart from a later one.
 *
 * A fold is safe only if every write that is still to come has seen all of these counters or none, and no other fold
 * of them is under way. repair/purge/reaper.h proves that first, and fold_outdates_context() covers clients' contexts.
 */
#ifndef GRAMME_VERSION_FOLD_H
#define GRAMME_VERSION_FOLD_H

#include "version/object.h"

/* The value is stored. */
#define FOLD_ACTOR UINT64_C(0x666f6c64)

/* The counters to fold. `latest` is NULL if there are too few for it to be worthwhile. */
struct fold {
    const uint64_t *live_runs; /* for actor_has_ended() */
    const struct value *latest;
    struct fixed sum;   /* what they add to the key's value */
    struct digest name; /* the same for any copy with just these counters, whatever their common TTL is */
};

struct fold fold_find(const struct object *object, const uint64_t *live_runs);
bool fold_includes(const struct fold *fold, const struct value *value);
struct object fold_apply(const struct object *object, const struct fold *fold, struct arena *arena);

/* Whether the context names counters as they were before the object's last fold, or only a part of those of its next
 * one. A write with it could replace more or fewer increments than its client has seen. */
bool fold_outdates_context(const struct object *object, const struct context *context, const uint64_t *live_runs);
/* Whether `older` has counters from before the object's last fold, which a merge could count twice. */
bool fold_outdates_copy(const struct object *object, const struct object *older);

#endif
