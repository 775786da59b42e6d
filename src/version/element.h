/* Elements: values that have a name under their key. The fields of a hash, the members of a set, what a sorted set
 * scores, the items of a list and the entries of a stream are elements, each kind a type of value.
 *
 * Each element is a value of the object like any other, with a dot of its own, so merging needs no rule and does not
 * look at names: an element stays that both sides hold, or that one holds and the other has not seen. What is
 * particular is what a write covers:
 *
 *      a string, SET, DEL               all that its coordinator holds
 *      an element set or removed        what there is of that element, and nothing else: what a context covers and its
 *                                       object does not hold counts as removed, everywhere
 *      an element set with a context    what of that element the context names
 *
 * A removal is an event without a value. An object is never left without any: the last element's removal leaves a
 * tombstone. Of an element that was set on two sides at once both values stay, the later one is shown, and the next
 * write of the element replaces both. What is added to an element (HINCRBY, ZINCRBY) is kept in counters as in
 * counter.h, each of an actor that adds to that element alone; so their sums and resets are kept apart. An increment
 * always stays a counter: written as a plain value, it would compete with concurrent writes and could be lost.
 *
 * What a key holds of another kind (a string and fields, set on two sides at once) goes with the next write of an
 * element. But a tombstone, and what has expired, is left for a while: whoever wrote it may be about to stamp once
 * more, and takes it for followed when it is gone (coordinator/second_round.h). ELEMENT_PATIENCE_MS later it goes too.
 *
 * The key's hour is one for all its elements, whoever set it: of their expiry registers the latest holds, for those
 * that were written before the hour or before it was set. What had expired by the time it was set stays so.
 *
 *      bytes of an element     varint size of the name, name, what it holds
 * Each addition has a whole part and, where it is a fraction, parts of one; a sum of parts that comes to a whole is
 * carried over, so that no number of additions leaves 64 bits. The counters move into the collection part once all
 * members support it (upgrade/conversion.h).
 *
 *      bytes of a counter      u64 sum, u8 which part of the numbers it sums (base/fixed.h), name
 *
 * What holds: of any copies, however merged, each element is shown that was set or added to and that nobody who had
 * seen it replaced or removed; and no write of one element changes another. Source: Shapiro, Preguica, Baquero,
 * Zawinski: A comprehensive study of CRDTs, 3.3.5 (observed-remove sets). */
#ifndef GRAMME_VERSION_ELEMENT_H
#define GRAMME_VERSION_ELEMENT_H

#include "base/fixed.h"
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

struct element_change {
    struct view name; /* of no other change */
    struct view bytes;
    struct fixed addend;
    enum element_verb verb;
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
    const struct name_range *ranges; /* removed before `changes` apply; elements_write() takes none */
    uint32_t range_count;
    uint32_t events;   /* of the coordinator's own actor, once it is written: the stamp's dot is that of the first. What
                          is   added counts by actors of its own */
    bool is_apart;     /* likewise: others may merge the write alone with what they hold */
    bool replaces_all; /* the elements that are not among the changes too, and all of another kind */
    uint64_t expires_at_ms; /* with replaces_all: the new hour; 0: none */
};

/* The object without the values that a write to its collection part replaces. As with any write of an element, a
 * tombstone or an expired value stays for ELEMENT_PATIENCE_MS, unless the write replaces all. Counters of elements are
 * left to elements_remove_counters(). */
struct object elements_replace_values(const struct object *object, bool replaces_all, struct wall_time now,
                                      struct arena *arena);

/* The object without the counters of the elements that a write to its collection part sets or removes. */
struct object elements_remove_counters(const struct object *object, const struct element_write *write,
                                       struct arena *arena);

/* Whether a write by `key_actor` can continue this counter of a string or an element. */
bool counter_belongs_to(const struct value *counter, uint64_t key_actor);
/* The object after the changes, at least one. Dot and time as for object_put(). `ret_alone`: the write alone, if it is
 * apart. */
struct object elements_write(const struct object *object, const struct stamp *stamp, struct element_write *write,
                             struct wall_time now, struct arena *arena, struct object *ret_alone);

#endif
