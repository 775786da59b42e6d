/* A collection's TTL, as a multi-value register. docs/internals/collections.md explains the rule.
 *
 * Each write that concerns the TTL leaves a *claim*, and replaces the claims that it has seen. A claim names up to two
 * deadlines: its own, and the last one that its writer had seen pass. A deadline is *void* if another claim began
 * before it and ends after it. The elements born before the last deadline that has passed and is not void have expired.
 *
 * Invariant: an element that was visible to an EXPIRE or PERSIST does not expire sooner than that command says, unless
 * a write that has seen the command replaces its claim. */
#ifndef GRAMME_ORSET_TTL_TTL_CLAIMS_H
#define GRAMME_ORSET_TTL_TTL_CLAIMS_H

#include "base/arena.h"
#include "base/codec.h"
#include "version/clock.h"

struct ttl {
    struct hybrid_time stamp; /* of the write that set it */
    struct wall_time at;      /* 0: none */
    /* It hides the elements born before this. That is `at`, unless its writer had seen a faster clock. */
    struct wall_time cutoff;
};

struct ttl_deadline {
    struct ttl ttl;
    struct hybrid_time deleted; /* the latest deletion of the key that the TTL's writer had seen */
};

/* The values are stored and sent. */
enum ttl_claim_kind {
    TTL_SET = 0,       /* EXPIRE or PERSIST */
    TTL_DELETED = 1,   /* DEL, or the removal of the last element; it voids no deadline */
    TTL_RECREATED = 2, /* the first addition after a deletion; it voids the deadlines from before that deletion */
    TTL_INHERITED = 3, /* an addition's TTL, or none after an expiry; it counts only if no TTL_SET claim applies */
};

struct ttl_claim {
    uint64_t actor;
    struct hybrid_time stamp;
    enum ttl_claim_kind kind;
    bool is_replaced; /* the fields below are then 0; the claim stays so that an older copy cannot bring it back */
    struct wall_time began; /* no element that it applies to was born earlier */
    struct ttl_deadline own;
    struct ttl_deadline ended;
};

/* A writer has at most two claims: its latest TTL_INHERITED one, and before it the latest of another kind. */
struct ttl_claims {
    const struct ttl_claim *items; /* sorted by actor */
    uint32_t count;
};

/* What the claims add up to. A deadline whose cutoff is 0 is absent. */
struct ttl_status {
    struct ttl_deadline ended; /* the last deadline that has passed */
    struct ttl_deadline next;
    struct wall_time began;     /* of the earliest claim that still keeps elements alive; UINT64_MAX: there is none */
    struct hybrid_time deleted; /* the latest deletion that any claim has seen */
    bool is_deleted;            /* the latest claim, apart from inherited ones, is TTL_DELETED */
};

/* `single` is the last-write-wins TTL of release 0.3.0: between it and a claim, the later one counts. `passed` is a
 * time that some coordinator's clock has reached. */
struct ttl_status ttl_claims_status(struct ttl_claims claims, struct ttl single, struct wall_time passed);
/* The latest stamp up to `until` of a deadline that `single` does not override, or 0. */
struct hybrid_time ttl_claims_last_deadline(struct ttl_claims claims, struct ttl single, struct hybrid_time until);
/* The latest claim that is not inherited, or NULL. */
const struct ttl_claim *ttl_claims_latest(struct ttl_claims claims);

/* Adds a writer's claim, which replaces all others unless it is inherited. */
struct ttl_claims ttl_claims_with(struct ttl_claims claims, const struct ttl_claim *claim, struct arena *arena);
struct ttl_claims ttl_claims_merge(struct ttl_claims a, struct ttl_claims b, struct arena *arena);
/* Drops the writer's replaced claims. That is safe at a stable point (orset/upkeep.h). */
struct ttl_claims ttl_claims_forget(struct ttl_claims claims, uint64_t actor, struct arena *arena);

/* No stamp is later than `greatest`. */
void ttl_claims_write(struct buffer *buffer, struct ttl_claims claims, struct hybrid_time greatest);
struct ttl_claims ttl_claims_read(struct reader *reader, struct hybrid_time greatest, struct arena *arena);

#endif
