/* The interface between the commands and whatever stores a collection. A source gives read-only access to the visible
 * elements of one key that have one kind. It does not change while a command runs; collection.h adds the command's
 * changes on top of it. Commands assume that each function costs O(log n), plus the elements that it returns.
 *
 * A source may need data that is not in memory. It then returns "not found", any rank, or fewer elements than it was
 * asked for, and records the miss. The caller of type_run() discards the reply and the changes of such a run, and runs
 * the command again later. So a command must terminate, and must not crash, whatever a source returns. */
#ifndef GRAMME_TYPES_ELEMENT_SOURCE_H
#define GRAMME_TYPES_ELEMENT_SOURCE_H

#include "version/element.h"

/* An element as clients see it. Its name and bytes stay valid until the command's changes have been written.
 *
 * If an element has siblings, `bytes` comes from the latest one. The exception is the element of a stream that has an
 * empty name and holds the stream's last id: there `bytes` is the greatest sibling, because ids must never go back. */
struct item {
    struct view name;            /* a field, a member, a list position or a stream id */
    struct view bytes;           /* the value, with all increments added; a score is the eight bytes of a double */
    struct hybrid_time time;     /* of the latest live value */
    struct dot dot;              /* the least dot of the live values; a whole hash or set is listed in this order */
    double set_score;            /* sorted sets: the score that was last set */
    struct fixed added_score;    /* sorted sets: the sum of the increments on top of `set_score` */
    bool has_siblings;           /* concurrent writes have left several values; see collection_siblings() */
    struct wall_time expires_at; /* hashes; 0: never */
};

enum element_order {
    ORDER_BY_NAME,      /* lists and streams */
    ORDER_BY_SCORE,     /* sorted sets: by score, then by name. Scores compare as doubles, so -0 equals 0 */
    ORDER_OF_STORAGE,   /* hashes, sets and sorted sets: any order that is the same in every call */
    ORDER_WITH_EXPIRED, /* for scans of a hash: its ranks include the expired fields, and go beyond `count` */
};

enum direction { FORWARDS, BACKWARDS };

/* The ranks from `from` up to, but not including, `to`. The first element of an order has rank 0. */
struct span {
    uint32_t from;
    uint32_t to;
};

static inline uint32_t span_count(struct span span) {
    return span.to > span.from ? span.to - span.from : 0;
}

/* At most the first `count` ranks of the span. */
static inline struct span span_start(struct span span, uint64_t count) {
    return (struct span){span.from, count < span_count(span) ? span.from + (uint32_t)count : span.to};
}

/* A place between two elements in ORDER_BY_NAME or ORDER_BY_SCORE. */
struct element_bound {
    enum {
        BOUND_BEFORE_NAME,  /* just before `name`, or before (`score`, `name`) in a sorted set */
        BOUND_AFTER_NAME,   /* just after it */
        BOUND_BEFORE_SCORE, /* before all members that have `score` */
        BOUND_AFTER_SCORE,  /* after all of them */
    } side;
    double score;
    struct view name;
};

/* One batch of HSCAN, SSCAN or ZSCAN. */
struct scan_step {
    struct span span;            /* in ORDER_OF_STORAGE */
    uint64_t next;               /* the cursor of the next batch, or 0 after the last batch */
    struct wall_time expired_by; /* not 0: the span is in ORDER_WITH_EXPIRED, and the caller drops those fields */
};

/* The effect of setting a field with a client's context (GRAMME.HSET). */
struct context_check {
    uint32_t siblings_kept; /* values of the field that the context does not cover */
    bool is_outdated;       /* the context names increments that have since been compacted */
};

struct element_source;
struct orset;

struct element_source_functions {
    bool (*find)(struct element_source *source, struct view name, struct item *ret_item);
    /* Returns the number of elements before the bound. `order` is never ORDER_OF_STORAGE. */
    uint32_t (*rank)(struct element_source *source, enum element_order order, struct element_bound bound);
    /* Copies the elements of a span to `items` and returns how many it copied. Going backwards, the first one is that
     * of rank `span.to - 1`. The span is not empty, and ends at or before `count`. */
    uint32_t (*read)(struct element_source *source, enum element_order order, struct span span,
                     enum direction direction, struct item *items);
    /* Chooses the batch at `cursor`. `wanted` is the client's COUNT, which is only a hint. */
    struct scan_step (*scan)(struct element_source *source, uint64_t cursor, uint64_t wanted);
    struct context_check (*check_context)(struct element_source *source, struct view name,
                                          const struct context *context);
};

/* A backend embeds this as the first member of its own struct. */
struct element_source {
    const struct element_source_functions *functions;
    enum value_type kind;
    uint32_t count;
    bool removes_ranges; /* the backend can write element_write.ranges; otherwise it gets one removal for each name */
    struct orset *set;   /* the versions behind the elements, for consumer groups; NULL in other backends */
};

#endif
