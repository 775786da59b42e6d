/* What clients are shown of an object: a counter as a decimal, a string as it is; of elements here only that they are
 * there (types/collection.h has them). */
#ifndef GRAMME_VERSION_SHOWN_H
#define GRAMME_VERSION_SHOWN_H

#include "version/object.h"

/* The value that a plain GET shows at `now`, or NULL: the latest, if it is live. Where counters are, their sum in
 * decimal, on top of that value if it is a number; a live value that is none hides them. Never of type counter.
 * HyperLogLogs that stand side by side are shown as one that has seen what any of them has (base/values/hyperloglog.h).
 * Concurrent writes of bits are shown as one string (bit_history.h), which keeps the hash of one stored value.
 *
 * A key with live elements has the type of what was written last: then it is a value of their kind without bytes, which
 * has their latest time and their hour. A tombstone hides no elements: whoever deleted did not see them. */
const struct value *object_shown(const struct object *object, struct wall_time now, struct arena *arena);
/* What GRAMME.GET shows: all live values but elements, the counters added to each that is a number; on their own,
 * where none is. */
struct object object_siblings(const struct object *object, struct wall_time now, struct arena *arena);

#endif
