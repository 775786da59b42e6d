/* What an operation makes of an object, as a function: which conditions hold, what the new value is, what is answered.
 * The coordinator asks it piece by piece, between its quorums; a script runs whole operations, one after the other, on
 * the copy of a key that it holds. */
#ifndef GRAMME_CORE_REQUESTS_OPERATE_H
#define GRAMME_CORE_REQUESTS_OPERATE_H

#include "base/blobs.h"
#include "base/rng.h"
#include "version/object.h"
#include "wire/operation.h"

/* Time and memory of a step. */
struct operate_means {
    struct wall_time now;
    struct arena *arena;
    struct blobs *blobs;
    struct rng *rng;
    const struct view *reserved; /* elements of the key that are on their way elsewhere */
    size_t reserved_count;
    size_t reply_bytes_max; /* 0: LIMIT_OUTPUT_BYTES */
    bool may_split;         /* a collection that is too large for one record is split (ring/page.h) */
};

/* ---- pieces ---- */

/* Whether NX, XX and the conditions of EXPIRE hold. `is_again`: those on the expiry were looked at before. */
bool operation_is_allowed(const struct operation *operation, const struct object *object, bool is_again,
                          const struct operate_means *means);
/* The error line why the key does not hold what the operation needs, or NULL. */
const char *operation_problem(const struct operation *operation, const struct object *object,
                              const struct operate_means *means);
/* The value with the operation's bytes in it. */
struct blob operation_splice(const struct operation *operation, const struct object *object,
                             const struct operate_means *means);

/* ---- whole operations on a copy ---- */

struct copy_in_use {
    struct object object;
    struct stamp stamp; /* of the next write, which takes its dot and time; then it goes on */
    enum conflict_rule rule;
    bool is_changed;
    bool is_apart; /* changed by writes of elements alone that are apart (version/element.h): others may merge ... */
    struct object changes; /* ... these, all of them as one, with what they hold */
    /* Of the last operation, in the arena. */
    struct element_write *elements; /* what it wrote to a collection, or NULL */
    struct view reserves;           /* an item that nobody else is to be given (requests/reservations.h), ... */
    struct view releases;           /* ... or that others may be given again */
};

/* Of READ, PUT and EXPIRE; others are refused. The result lies in the arena. */
struct result operate(struct copy_in_use *copy, const struct operation *operation, const struct operate_means *means);

#endif
