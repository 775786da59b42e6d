/* The part of a string that a command needs, so that a STRLEN or a GETBIT does not move a long string between nodes.
 *
 * A READ with `omits_string` may have an encoded range as its context. Its coordinator may then cut the string:
 *
 *      result.object  = the object, whose string has only the bytes of the range, or none without a range
 *      result.context = varint size of the whole string
 *
 * A result without a context has the whole string. */
#ifndef GRAMME_WIRE_OPERATIONS_STRING_RANGE_H
#define GRAMME_WIRE_OPERATIONS_STRING_RANGE_H

#include "base/codec.h"

/* As in GETRANGE: both ends are included, and a negative one counts from the end of the string. */
struct string_range {
    int64_t first;
    int64_t last;
};

enum { STRING_RANGE_BYTES = 2 * sizeof(uint64_t) };

/* Returns a view of `memory`. */
struct view string_range_encode(struct string_range range, uint8_t memory[STRING_RANGE_BYTES]);
/* The bytes of `string` that lie in an encoded range. Anything else selects none. */
struct view string_range_select(struct view encoded, struct view string);

#endif
