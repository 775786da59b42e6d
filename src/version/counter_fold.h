/* Folding keeps the number of counters on an element bounded. Every process that increments an element leaves a counter
 * on it (element.h), so each restart adds one. A fold moves the sums of processes that have ended into the oldest of
 * their counters and drops the others.
 *
 *      before      (a, 3): 40   (b, 1): 2   (c, 7): 5        a, b and c have ended
 *      after       (a, 3): 47                                the context still covers (b, 1) and (c, 7)
 *
 * A fold is not a write: it has no dot, and the element's value does not change. The surviving counter keeps its dot
 * and gets a slightly later time, so object_merge() prefers it to an unfolded copy. The same merge drops the other
 * counters, because the folded object's context covers them. A merge therefore takes all of a fold or none of it.
 *
 * The caller must prove three things first (repair/reaper.h does):
 *
 *   1. The counters are final: no later event of their actors exists anywhere. A later event would replace the
 *      surviving counter, and the folded sums with it.
 *   2. The counters are stable: every copy that holds one of them holds all of them. A concurrent HSET, HDEL or DEL
 *      then removes the same increments whether or not it has seen the fold.
 *   3. Every replica applies the same fold. The checksum identifies it.
 *
 * Invariant: any merge of folded and unfolded copies, and of later writes to either, shows the value that it would show
 * if no fold had happened. */
#ifndef GRAMME_VERSION_COUNTER_FOLD_H
#define GRAMME_VERSION_COUNTER_FOLD_H

#include "version/object.h"

/* Both count the counters of ended processes on one element. */
enum {
    COUNTER_FOLD_MIN = 8,
    COUNTER_FOLD_IDLE_MIN = 64, /* if no running process has incremented the element */
};

/* `live_runs` has one bit for the run tag of each running process. A process that has ended can share its tag with a
 * running one; its actors then count as live until that one ends too. */
static inline bool actor_has_ended(const uint64_t *live_runs, uint64_t actor) {
    uint16_t tag = actor_run_tag(actor);
    return (live_runs[tag / 64] >> (tag % 64) & 1) == 0;
}

struct counter_fold {
    uint64_t actor;    /* of one of the counters; identifies the element */
    uint64_t checksum; /* of all the element's counters whose processes have ended */
};

/* Finds up to `max` elements that are worth folding, and returns how many it found. An element that no running process
 * has incremented is not growing, so it qualifies only if it has very many counters. */
uint32_t counter_folds_find(const struct object *object, const uint64_t *live_runs, struct arena *arena,
                            struct counter_fold *ret_folds, uint32_t max);
/* Returns false if the object does not hold exactly the counters that the fold names, or if they expire at different
 * times. */
bool counter_fold_apply(const struct object *object, const uint64_t *live_runs, struct counter_fold fold,
                        struct arena *arena, struct object *ret_folded);

/* Returns the backup without the counters that a fold in `held` already contains. A merge alone would bring them back
 * once their actors have been pruned from the version vector. */
struct object counter_fold_filter_backup(const struct object *held, const struct object *backup, struct arena *arena);
/* Whether a fold has changed a counter that a client's context names. The surviving counter can then contain increments
 * that the client has not seen, and nothing records which. */
bool counter_fold_outdates(const struct object *object, const struct context *context);

#endif
