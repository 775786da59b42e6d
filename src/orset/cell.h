/* What a collection stores under one name: the versions that no write has replaced. There is usually one. Concurrent
 * writes leave several, and the latest is shown.
 *
 * Increments commute, so they are not versions of the value. Each writer keeps one *running total* for the element, and
 * its next increment replaces that total. A write that sets or removes the element cannot stop a concurrent increment
 * from carrying the whole total forward. It therefore leaves a *reset*, which says how much of that total it removed:
 *
 *      A: HINCRBY 40       (a,5) total 40
 *      B: HSET 100         (b,1) "100", reset (a,5) 40         has seen (a,5)
 *      A: HINCRBY 1        (a,6) total 41                      has not seen (b,1)
 *      merged              100 + (41 - 40) = 101
 *
 * A removal keeps its resets in a hidden version. A writer needs no reset for its own total, or for that of a *closed*
 * writer, which will never write again. So a collection with one coordinator has no resets at all.
 *
 * An increment whose element has expired with the collection starts a new total, and leaves an *expiry reset* for the
 * old totals of other writers. That reset counts only while those totals are hidden (orset/ttl/expired.h). If the
 * expiry turns out void, a writer has several totals in the cell, and continues the latest.
 *
 * A field's value may be written with an expiry time. HEXPIRE and HPERSIST leave the value as it is, and add a TTL
 * version whose *target* is that value. The field expires as the latest TTL of its shown value says. A field that has
 * only totals is named by the dot that began one of them, which later increments keep.
 *
 * A score or a TTL that was written with GT or LT has that condition as its *rule*. Concurrent versions are read as if
 * their commands had run in the order of their timestamps: a plain version replaces the result so far, and one with a
 * rule does so only if it is greater, or less. Concurrent GTs thus give the greatest score, and LTs the least. The
 * result depends only on the set of versions, so rules play no part in a merge.
 *
 * Invariant: a TTL version never makes a cell visible, and never applies to a value that its writer had not seen. It
 * merges like any other version, and no merge reads a clock. */
#ifndef GRAMME_ORSET_CELL_H
#define GRAMME_ORSET_CELL_H

#include "base/values/fixed.h"
#include "orset/dot_set.h"
#include "version/element.h"

/* The dot's writer had added `amount` by then, and that much was removed. */
struct total_reset {
    struct dot dot;
    struct fixed amount;
};

struct resets {
    const struct total_reset *items; /* sorted by actor, one for each */
    uint32_t count;
};

/* The values are stored. */
enum version_role { VERSION_VALUE = 0, VERSION_TOTAL = 1, VERSION_HIDDEN = 2, VERSION_TTL = 3 };

struct version {
    struct dot dot;
    struct hybrid_time time;
    /* The writer's wall clock, which decides expiry. `time` cannot, because it runs ahead after a restart. It is never
     * later than `time`. */
    struct wall_time born;
    enum version_role role;
    enum merge_rule rule; /* VALUE of a score, and TTL */
    uint32_t folded;      /* TOTAL: how many other totals were folded into it */
    struct view bytes;    /* VALUE */
    struct resets resets; /* VALUE and HIDDEN */
    union {
        struct fixed amount;           /* TOTAL; the whole part wraps */
        struct dot target;             /* TTL */
        struct wall_time needs_cutoff; /* HIDDEN: unless 0, it counts only after an expiry with at least this cutoff */
    };
    uint64_t began;              /* TOTAL: the number of its first dot. An older reset belongs to an earlier total. */
    struct wall_time expires_at; /* VALUE and TTL of a field; 0: never */
};

static inline bool version_is_expiry_reset(const struct version *version) {
    return version->role == VERSION_HIDDEN && version->needs_cutoff.ms != 0;
}

struct cell {
    const struct version *versions; /* sorted by dot */
    uint32_t count;
};

/* What clients see of a cell. */
struct shown_element {
    struct view bytes;       /* a score is the eight bytes of a double */
    struct hybrid_time time; /* of the latest visible version */
    struct dot dot;          /* the least of the visible versions */
    double set_score;        /* a score is this plus `added` */
    struct fixed added;
    bool has_siblings;
    struct wall_time expires_at; /* 0: never */
};

/* Everything that a client saw of one element, so that its write can replace just that. Increments that it saw stay if
 * their total has since been folded into another. */
struct cell_past {
    struct dot_set dots; /* without the totals, which only the resets name */
    struct resets resets;
};

/* Who writes, and which other writers are closed. */
struct cell_writer {
    uint64_t actor;
    struct dot_set closed;
    struct dot_set known; /* a writer that has no dots here was closed and then forgotten */
    bool is_alone;        /* no write is concurrent with this one, so no total needs a reset */
};

/* A cell stays visible when it has expired. orset/read.h hides it then. */
bool cell_is_visible(struct cell cell);
bool cell_has_writer(struct cell cell, uint64_t actor);
/* 0 if the cell has no TTL or is not visible. */
struct wall_time cell_expires_at(struct cell cell);
/* The expiry time of one VALUE of the cell, shown or not. */
struct wall_time cell_value_expires_at(struct cell cell, const struct version *value);
/* Covers the dots, and the amounts of folded totals. Any other version is determined by its dot. */
uint64_t cell_digest(struct cell cell);
/* False if the cell is not visible. */
bool cell_show(struct cell cell, enum value_type kind, struct view name, struct arena *arena,
               struct shown_element *ret_element);
/* One value for each concurrent write that has not expired, with the increments added to each number. */
const struct view *cell_siblings(struct cell cell, struct wall_time now, struct arena *arena, uint32_t *ret_count);
struct cell_past cell_past_of(struct cell cell, struct arena *arena);

/* Keeps each version that both sides have, or that one has and the other has not seen. */
struct cell cell_merge(struct cell a, struct dot_set seen_by_a, struct cell b, struct dot_set seen_by_b,
                       struct arena *arena);

struct cell cell_union(struct cell a, struct cell b, struct arena *arena);

/* The resets that must outlive the cell's versions. */
struct resets cell_resets_for_removal(struct cell cell, struct cell_writer writer, struct arena *arena);
/* Adds a version beside the others. */
struct cell cell_with(struct cell cell, const struct version *version, struct arena *arena);
/* Replaces all versions with a VALUE, or with a HIDDEN one, which is left out if it needs no resets. */
struct cell cell_replace(struct cell cell, struct version version, struct cell_writer writer, struct arena *arena);
/* Replaces only what the client saw. */
struct cell cell_replace_past(struct cell cell, struct version version, const struct cell_past *past,
                              struct arena *arena);
/* Adds the TOTAL `version` to its writer's total, and folds the totals of closed writers into one. */
struct cell cell_increment(struct cell cell, struct version version, struct cell_writer writer, struct arena *arena);
/* Bounds what one writer leaves among a key's expired versions, when it starts a new total: drops its expiry resets,
 * and folds its two oldest totals if it has many. */
struct cell cell_compact_expired(struct cell expired, uint64_t actor, struct arena *arena);
/* Makes `version` the TTL of a visible cell. */
struct cell cell_expire(struct cell cell, struct version version, struct arena *arena);

#endif
