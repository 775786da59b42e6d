/* Applies one operation to one object. This is the only place that knows what SET, INCR, EXPIRE or a command on a
 * collection does to a key, whether the operation comes from a client, a script or a transaction.
 *
 *     object + operation --apply_evaluate()--> result + effect
 *     draft + effect     --apply_effect()----> the draft after the write
 *
 * There are two steps because a version costs a timestamp, and the coordinator may have to wait for one. An operation
 * that changes nothing needs no version. apply() does both steps, for a caller that already has a version.
 *
 * These functions have no side effects: they change only their arguments and the memory that the environment lends
 * them. A caller can therefore discard a draft, or evaluate the same operation again later. */
#ifndef GRAMME_CORE_APPLY_APPLY_H
#define GRAMME_CORE_APPLY_APPLY_H

#include "base/blobs.h"
#include "base/rng.h"
#include "orset/part.h"
#include "version/element.h"
#include "wire/operation.h"

/* Everything that an operation depends on, besides the object. */
struct apply_env {
    struct wall_time now;
    struct arena *arena;
    struct blobs *blobs;
    struct rng *rng;
    struct buffer *reply;             /* for apply_evaluate(), whose result may point into it */
    size_t reply_bytes_max;           /* 0: LIMIT_OUTPUT_BYTES */
    size_t read_bytes_max;            /* for the elements that a command reads from a collection part; 0: no limit */
    const struct context *context;    /* the operation's causal context, decoded; NULL inside a script */
    const uint64_t *live_runs;        /* for actor_has_ended(); needed with a context */
    struct view encoded;              /* the object's encoding, if the caller has it; saves encoding it for a reply */
    struct hybrid_time flushed_until; /* the database's flush timestamp, for OPERATION_RESTORE */
    /* For a collection part; NULL if the operation cannot meet or make one. If a tree node is not in memory, the
     * operation has no result and no effect, and `failed` is set here. */
    struct part_env *trees;
    struct element_source *elements; /* for a read, in place of those of the collection part; usually NULL */
    /* A command that may change more elements of a collection part only sets `is_long` in its effect; 0: no limit. */
    uint32_t short_changes_max;
    uint32_t short_reads_max;  /* likewise, for the elements that it reads */
    bool *is_long;             /* where apply() reports that; needed with either limit */
    size_t whole_bytes_max;    /* for OPERATION_READ_WHOLE */
    struct key_events *events; /* where apply() puts the keyspace events; NULL if nobody wants them */
};

enum effect_kind {
    EFFECT_NONE,
    EFFECT_VALUE,      /* writes a string or a tombstone */
    EFFECT_INCREMENT,  /* adds to the counter of a string */
    EFFECT_EXPIRY,     /* sets the expiry time of every live value */
    EFFECT_COLLECTION, /* changes elements of its collection part */
    EFFECT_UPKEEP,     /* writes or purges resets in its collection part, or reclaims expired fields */
    EFFECT_EXPIRED,    /* makes final what has expired by now, whatever a clock says later */
    EFFECT_RESTORE,    /* merges an object from a backup */
};

/* What an operation wants to write. It borrows from the object, the operation and the arena. */
struct effect {
    enum effect_kind kind;
    struct context past; /* the write's causal past; a new value replaces the values in it */
    union {
        struct value value; /* without a dot or a time */
        struct fixed addend;
        struct wall_time expires_at;
        struct element_write elements;
        struct object restored;
    };
    struct update restored_part;
    struct hybrid_time backdated_to; /* of elements, or 0 (wire/operations/restore_message.h) */

    struct orset *view;       /* of the object's part, if evaluating opened one */
    bool replaces_all;        /* a value also replaces the part's elements */
    struct blob computed;     /* the bytes of a value that APPEND or SETBIT made. The caller gives them back */
    struct key_events events; /* that a command on a collection has named */
    bool grows;               /* the collection gets larger */
    bool wakes_all;           /* see `struct type_call` */
    bool is_long;             /* see `short_changes_max`; the command has no result and no effect yet */
    bool is_conditional;      /* a command that is usually unconditional was not, like ZADD with NX */
};

/* A key's object while operations are applied to it. Nothing is stored until the draft is committed. */
struct draft {
    struct object object;
    struct stamp stamp; /* the dot and time of the next write */
    enum conflict_rule rule;
    struct part_env *trees; /* for the environment of its operations */
    uint32_t arrivals;      /* how many blocked clients its changes can serve */
    bool is_changed;
    bool has_changed_values; /* unlike `is_changed`, a script does not clear it between commands */
    bool has_delta;          /* a long write or a staged tree has brought its own `delta` */
    struct object delta;     /* merged with the original object, it gives `object` */
};

static inline bool operation_changes_string(const struct operation *operation) {
    return operation->kind == OPERATION_SPLICE || operation->kind == OPERATION_INCREMENT ||
           operation->kind == OPERATION_EDIT;
}

/* The operation without its conditions and its check of the key's type. An EXPIRE still needs the key to exist. */
struct operation apply_without_conditions(const struct operation *operation);

/* Returns DONE, UNCHANGED (a condition did not hold) or REFUSED. Only a DONE operation has an effect. */
struct result apply_evaluate(const struct object *object, const struct operation *operation,
                             const struct apply_env *env, struct effect *ret_effect);
/* Writes the effect with the draft's stamp, and advances the stamp. Returns false and leaves the draft unchanged if the
 * object's context would become too large, or if a tree node is not in memory. */
bool apply_effect(struct draft *draft, struct effect *effect, const struct apply_env *env);
/* Both steps, for a READ, PUT or EXPIRE in a script. The result and the draft borrow nothing from the operation. */
struct result apply(struct draft *draft, const struct operation *operation, const struct apply_env *env);

/* Writes a placeholder (version/object.h) as it is: there is no value whose expiry time could change. */
static inline struct effect effect_of_placeholder(void) {
    return (struct effect){.kind = EFFECT_EXPIRY};
}

static inline bool effect_has_elements(const struct effect *effect) {
    return effect->kind == EFFECT_COLLECTION;
}

/* The client's context of a command on elements, or NULL. */
static inline const struct context *effect_follows(const struct effect *effect) {
    return effect->elements.count > 0 ? effect->elements.changes[0].follows : NULL;
}

/* Whether the effect may continue a counter. */
bool effect_increments(const struct effect *effect);
/* Whether a new value stays within the limits on siblings. */
bool effect_siblings_fit(const struct effect *effect, const struct object *object);

#endif
