/* A print is a hash of what a key holds, which WATCH keeps and EXEC compares. It stays the same while the key does not
 * change, whichever replicas are read. */
#ifndef GRAMME_ORSET_PRINT_H
#define GRAMME_ORSET_PRINT_H

#include "orset/header.h"

/* Covers each value's dot, its expiry time and whether it is live at `now`, and the collection part. The print is 0 if
 * nothing is live, so a key that is created and deleted again has its old print, and a key that expires gets a new one.
 * A value that is not live counts beside a live one, because it may hide that (version/shown.h). */
uint64_t object_print(const struct object *object, struct wall_time now);

/* The print that WATCH uses, which is 0 if object_print() is. It also covers when each expiry was set, so a TTL that
 * is changed and changed back counts as a change. It covers the sum of the counters instead of each one, so a fold
 * (version/fold.h) does not. */
uint64_t object_exact_print(const struct object *object, struct wall_time now);

/* When a value, a tombstone or an element was last written. This reveals that an absent key has come and gone. Unlike
 * the object's greatest timestamp, it never grows through background work. */
struct hybrid_time object_last_write(const struct object *object);

/* Gives the state `after` the print of the state `before`. Any further write or merge that changes `after` ends this.
 */
void print_carry_over(const struct orset_state *before, struct orset_state *after);

#endif
