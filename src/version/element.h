/* The changes that a command makes to a collection, and the format in which release 0.2.0 stored elements.
 *
 * In that format each element is a value of the key's object, with a dot of its own. Nodes read and merge such values,
 * but write elements only to a collection part (orset/part.h). Of an element's concurrent values the latest is shown.
 * Increments are counters as in counter.h, each with an actor that adds only to the whole numbers or only to the
 * fractions of one element. Only a migration or a restore reads them (migration/elements.h).
 *
 *      bytes of an element     varint size of the name, name, contents
 *      bytes of a counter      u64 sum, u8 which part of the numbers it sums (base/values/fixed.h), name
 *
 * All elements share the key's TTL: the latest of their expiry registers applies to those that were written before its
 * deadline or before it was set. An element that had expired by the time it was set stays expired. */
#ifndef GRAMME_VERSION_ELEMENT_H
#define GRAMME_VERSION_ELEMENT_H

#include "base/values/fixed.h"
#include "version/object.h"

enum { ELEMENT_PATIENCE_MS = 2 * CLOCK_SKEW_LIMIT_MS };

/* Of a value without its bytes: empty. */
struct view element_name(const struct value *value);
/* What it holds; of a counter nothing. */
struct view element_bytes(const struct value *value);
/* What a counter adds to its element. */
struct element_sum {
    uint64_t whole;               /* modulo 2^64 */
    __extension__ __int128 parts; /* of FIXED_PARTS; may be more than one whole, or less than none */
};
void element_sum_take(struct element_sum *sum, const struct object *object, const struct value *counter);
struct fixed element_sum_on(const struct element_sum *sum, struct fixed base);
/* What the value's type asks of its bytes. */
bool element_is_whole(const struct value *value);
/* What names these values and no others. They are all that there is of one element, and sorted by dot: then a write
 * with that context replaces them, and what was added to the element until now, whatever else came to it since. */
struct context element_context(const struct value *values, uint32_t count, struct arena *arena);

/* EXPIRE changes only the TTL of a field. Only a collection part can store such TTLs. */
enum element_verb { ELEMENT_SET, ELEMENT_REMOVE, ELEMENT_ADD, ELEMENT_EXPIRE };

/* How a score or the TTL of a field competes with earlier concurrent ones (orset/cell.h). The values are stored. */
enum merge_rule { MERGE_LATEST = 0, MERGE_GREATEST = 1, MERGE_LEAST = 2 };

static inline enum merge_rule merge_rule_of(bool has_gt, bool has_lt) {
    return has_gt ? MERGE_GREATEST : has_lt ? MERGE_LEAST : MERGE_LATEST;
}

struct element_change {
    struct view name; /* of no other change */
    struct view bytes;
    struct fixed addend;
    enum element_verb verb;
    enum merge_rule rule;          /* SET of a score, and EXPIRE */
    const struct context *follows; /* SET: of that element alone (element_context()); NULL: all that there is */
    struct dot dot;                /* of its last event, once it is written */
    uint64_t expires_at_ms;        /* SET and EXPIRE of a field; 0: never */
};

/* All names from `first` to `last`, both included. */
struct name_range {
    struct view first;
    struct view last;
};

struct element_write {
    enum value_type kind;
    struct element_change *changes;
    uint32_t count;
    const struct name_range *ranges; /* removed before `changes` apply */
    uint32_t range_count;
    bool replaces_all;      /* the elements that are not among the changes too, and all of another kind */
    uint64_t expires_at_ms; /* with replaces_all: the new hour; 0: none */
};

/* The object without the values that a write to its collection part replaces. A tombstone or an expired value stays
 * for ELEMENT_PATIENCE_MS unless the write replaces all, because a concurrent value that it beats may still be
 * on its way. */
struct object elements_replace_values(const struct object *object, bool replaces_all, struct wall_time now,
                                      struct arena *arena);

#endif
