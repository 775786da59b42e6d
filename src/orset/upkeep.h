/* What a replica does to a collection on its own: expiry, flushes, damage, and forgetting what nobody needs any more.
 *
 * Forgetting needs a *stable point*. All replicas prove that they have the same state. Two garbage-collection epochs
 * then pass, so that no older message or hint is left, and the replicas prove again that they agree. Every write that
 * had not seen the first state has then been applied everywhere, or is lost for good. No replica may
 * still owe resets (ORSET_JOB_RESETS) at a proof, because none are written for a closed writer. */
#ifndef GRAMME_ORSET_UPKEEP_H
#define GRAMME_ORSET_UPKEEP_H

#include "orset/orset.h"

/* Call it before each command. It hides the elements that have expired and drops those that were flushed, so that
 * counts and ranks are exact. False: the step was full; commit it, and call this again in a later step.
 *
 * Fields with a TTL of their own stay in place and are only counted, so that orset/read.h can hide them. */
bool orset_prepare(struct orset *set, struct wall_time now);

/* Makes the expiry of the versions born before `cutoff` final on all replicas, and lets orset_tidy() free them. Every
 * replica must have hidden them both before and after two garbage-collection epochs, or a renewal may be on its way. */
void orset_drop_expired(struct orset *set, struct wall_time cutoff);
/* Like orset_drop_expired(), but spares the versions that this replica has only heard of. */
void orset_drop_applied_expired(struct orset *set, struct wall_time cutoff);

/* Whether orset_tidy() has work. */
bool orset_header_is_untidy(const struct orset_header *header, struct hybrid_time floor);
/* One step of background work: the sweep, the tree of scores, and deleting unlinked nodes. It reads no clock. */
void orset_tidy(struct orset *set);

/* Where the search for damage goes on. It starts as zeros, and is over when `tree` is ORSET_TREES. */
struct verify_position {
    uint32_t tree;
    uint32_t window;  /* the entries that a step is expected to hold */
    struct view from; /* it may borrow from the view of the last step */
};

/* Reads the nodes of one step. The position advances only if the view is complete afterwards. */
void orset_verify(struct orset *set, struct verify_position *position);

/* `damaged` is a view of the same header that ended in FOREST_DAMAGED. The replica gives up the damaged range, and no
 * longer claims to have seen anything there, so that a catch-up refills it. Its caller must retire its own writer,
 * whose totals may be gone. */
void orset_forget_damaged(struct orset *set, const struct orset *damaged);
/* For when that finds more damage. It reads no node. */
void orset_forget_all(struct orset *set);

/* A linearizable key stores only deltas, which would never end the jobs that it had before its switch. */
void orset_drop_owed_writes(struct orset *set);

/* ---- at a stable point ---- */

/* Adds to the context what the replica had seen anywhere at the first proof. A write that is lost for good would
 * otherwise keep range contexts for ever. */
void orset_settle(struct orset *set, struct dot_set seen_at_proof);
/* No replica was using the writer at the first proof. One node at a time closes a collection's writers: replicas that
 * fold with sets of closed writers of which neither includes the other can lose increments. */
void orset_close_writer(struct orset *set, uint64_t actor);

enum writer_search { WRITER_IS_USED, WRITER_IS_UNUSED, WRITER_SEARCH_PAUSED };

/* Looks for a version of that writer, from `*from` on, which is empty at first. A pause updates `*from`.
 * Every writer counts as used while some dots are not settled. */
enum writer_search orset_find_writer(struct orset *set, uint64_t actor, struct view *from);
/* The writer was closed and unused before the first proof. False if this replica is not ready for it. */
bool orset_forget_writer(struct orset *set, uint64_t actor);

/* ---- for the other files of this layer ---- */

void upkeep_merge_registers(struct orset *set, const struct registers *registers);

#endif
