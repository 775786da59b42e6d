/* The fence: how a cluster comes to know that nothing old is left anywhere but in its owners' stores, so that what only
 * served to outlive the old may be destroyed (repair/purge/reaper.h). "Creation needs anyone; destruction needs
 * everyone": a fence waits for every member, and serving waits for none.
 *
 * Fences are numbered. What a shard takes from its owner's store and sends, it labels with the greatest number that it
 * knows of and has made durable; a hint keeps the label it came under, the least when several are merged.
 *
 *      somebody wants the next one  --> HEARD  gossip, greetings and labels carry the number to every shard
 *      a shard that heard it        --> LABELS with it, once that is durable
 *      its older requests are over, older hints are gone, and that is durable  --> DRAINED
 *      a member has seen that every shard of every member has drained it       --> AGREED
 *      every member agrees                                                     --> PASSED, which gossip carries too
 *
 * AGREED is there for a member that drained, stopped and came back with an empty store: its old word still counts where
 * its end was not noticed, but it must agree itself, in the run in which it drained.
 *
 * A shard that finds no number in its store doesn't know what its labels are worth: one of an early number would lie in
 * some fallback for good, refused by every owner. So it stamps nothing and takes no hint until it has learnt the
 * number: from a member that knows it, or, at a cluster's birth, from a majority of members that don't know it either.
 * (Should a majority lose its stores at once, hints that it makes before it meets one of the others may be refused.)
 *
 * What holds: once a shard knows that fence f has passed, there is nothing labelled below f but bytes that lie in some
 * socket, and it refuses those; a shard that has drained f takes no hint labelled below f. The next fence begins only
 * when the last one has passed, so labels in use are at most two numbers apart.
 *
 * So if all owners of a key held the same object at a time when the greatest number heard by any of them was p,
 * whatever else there was of the key outside their stores is labelled p + 1 at most (one number may have begun
 * elsewhere), and is gone when p + 2 has passed.
 *
 * The exception is a hint that its replica has no room for (replica/hints/deferred_hints.h).
 *
 * Labels are replica/label.h's. Shards report to the node's first shard, and first shards of nodes to each other.
 * Source: Chandy and Lamport's markers; F1's schema changes ("a change is safe once no server can be two states
 * behind"). */
#ifndef GRAMME_CORE_REPAIR_PURGE_FENCE_H
#define GRAMME_CORE_REPAIR_PURGE_FENCE_H

#include "base/figure.h"
#include "base/identity.h"
#include "base/limits.h"
#include "ring/ring.h"
#include "version/clock.h"

struct shard;
struct source;

enum {
    FENCE_IDLE_MS = 2000,  /* between two words when nothing is under way */
    FENCE_MARGIN = 2,      /* see above */
    FENCE_LEAST_MS = 1000, /* between the beginnings of two fences */
};

struct fence_state {
    uint64_t heard;
    uint64_t drained;
    uint64_t agreed; /* first shard */
    uint64_t passed;
    uint64_t wanted;
};

struct fence {
    struct hybrid_time time; /* of what was proved here, or elsewhere: this clock is beyond it */
    uint64_t drained;        /* by this shard */
    uint64_t agreed;         /* first shard */
    uint64_t wanted;         /* by this shard */
    uint64_t draining;       /* will be drained when all that was written is durable; 0: none */
    struct instant spoke;
    uint64_t announced;                         /* the last epoch that this shard has reported as passed */
    struct instant begun;                       /* first shard: the last fence that it began */
    struct fence_state of_shards[LIMIT_SHARDS]; /* first shard: this node's */
    uint64_t *drained_by;                       /* first shard: by member, in the run that it is in now */
    uint64_t *agreed_by;                        /* the same */
    bool *has_greeted;                          /* by member */
};

void fence_init(struct shard *shard);
/* When members are declared dead, those that have already greeted this shard may become a majority. */
void fence_adopt(struct shard *shard);
/* `oldest`: no request under way began under an earlier label. */
void fence_beat(struct shard *shard, uint64_t oldest);
void fence_receive(struct shard *shard, const struct source *source, struct view body);

/* A member's greeting, with the number that it knows of. */
void fence_greeted(struct shard *shard, struct member_index member, uint64_t number, bool is_new_run);

/* The reaper waits for this one; 0: for none. `time`: of what it proved, which no clock may be behind by then. */
void fence_want(struct shard *shard, uint64_t number, struct hybrid_time time);

/* First shard: the member that the fence under way waits for; false when there is none under way or none is known. */
bool fence_waits_for(const struct shard *shard, struct member_index *ret_member);

/* For people and for monitoring. */
void fence_figures(const struct shard *shard, const struct figure_list *list);

#endif
