/* Merges concurrent writes of different bits of a string (SETBIT, BITFIELD, SETRANGE).
 *
 * Such a write stores the whole string and replaces the values that it has seen, so concurrent ones become siblings,
 * and objects merge as usual. The string is followed by a *history*, with which a read or the next write joins the
 * siblings into one string:
 *
 *  - A string's *origin* is what its first edit found: a string that a SET made, or none. Of the edited siblings, the
 *    one with the newest origin *leads*. If the latest one led, two regions that keep writing would each keep their
 * own.
 *  - The leader is joined with the siblings that have an equal origin, unless a SET, a DEL or an expiry lies between
 *    their first edits. The other siblings lose.
 *  - The history has an *entry* with a timestamp for each range that a write has changed. A bit has the value that the
 *    latest entry over it gave it, so a field is never a mixture of two concurrent writes.
 *  - A bit without an entry is set if any sibling has it set. Setting such a bit therefore needs no entry, and a bitmap
 *    that only gains bits has none. Once a range wider than a bit has been written, all changes get entries.
 *
 *      both, before    1100
 *      A: SETBIT 0 0   0100    entry for bit 0
 *      B: SETBIT 3 1   1101
 *      joined          0101
 *
 * A history keeps its latest BIT_HISTORY_ENTRIES entries, one more for every 256 bytes of the string, and up to
 * BIT_HISTORY_BURST more that are less than ten seconds old. It remembers the timestamp up to which it has forgotten
 * entries, and a join ignores all entries up to the greatest such timestamp. After a wide entry has been forgotten,
 * bits without an entry come from the sibling that has forgotten most, because a union could mix two values of a field.
 *
 * Invariant: if no sibling has forgotten an entry that is later than a write which one of them has missed, the joined
 * string has every write, except where a concurrent one has changed the same bit. In any case, the result depends only
 * on the set of siblings, so replicas with equal objects show equal strings. */
#ifndef GRAMME_VERSION_BIT_HISTORY_H
#define GRAMME_VERSION_BIT_HISTORY_H

#include "base/values/bits.h"
#include "version/object.h"

enum { BIT_HISTORY_ENTRIES = 1024, BIT_HISTORY_BURST = 15 * 1024 };

static inline bool value_has_bit_history(const struct value *value) {
    return value->format == VALUE_FORMAT_EXTENDED && value->type == VALUE_STRING;
}

/* The bytes of any value, without its history if it has one. */
struct view bit_history_strip(const struct value *value);
bool bit_history_is_whole(const struct value *value);

/* NULL unless the object's latest value is live and has a history. */
const struct value *bit_history_leader(const struct object *object, struct wall_time now);
/* Whether `sibling` is live and is joined with the leader. */
bool bit_history_joins(const struct value *leader, const struct value *sibling, struct wall_time now);
/* The leader's string, joined with those of its siblings. It has no history. */
struct view bit_history_join(const struct object *object, const struct value *leader, struct wall_time now,
                             struct arena *arena);

struct bit_write {
    const struct value *before; /* what the object showed, or NULL */
    struct view after;
    struct bit_range *ranges; /* of `after`, in any order; they include every changed bit, and are overwritten */
    size_t range_count;
};

/* The history that must follow `after` in a string of the extended format, which replaces all of the object. */
struct view bit_history_after(const struct object *object, struct bit_write write, struct wall_time now,
                              struct arena *arena);

#endif
