/* A *freed* value is an expired string without its bytes: a tombstone with the string's dot, timestamp and TTL. In a
 * merge with the string itself, the copy whose TTL wins is kept, and the freed one if the TTLs are equal. A renewal
 * that arrives late therefore brings the bytes back. */
#ifndef GRAMME_VERSION_FREED_H
#define GRAMME_VERSION_FREED_H

#include "version/object.h"

/* The tombstone of a deletion has no TTL. */
static inline bool value_is_freed(const struct value *value) {
    return value->type == VALUE_TOMBSTONE && value->expiry.at.ms != 0;
}

/* Frees the strings that have expired by `until`. Returns whether there were any. */
bool object_free_expired(const struct object *object, struct wall_time until, struct arena *arena,
                         struct object *ret_object);

#endif
