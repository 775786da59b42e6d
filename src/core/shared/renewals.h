/* A write that found a collection alive can be held up for any time, by a long script or a frozen process. Other
 * members may free the collection meanwhile (repair/purge/expired_values.h), so a renewal that is stored too long after
 * the old TTL has ended is not acknowledged. */
#ifndef GRAMME_CORE_SHARED_RENEWALS_H
#define GRAMME_CORE_SHARED_RENEWALS_H

#include "version/object.h"

enum { RENEWAL_GRACE_MS = 60000 };

/* The time by which a write that ran at `now` must be acknowledged, or 0 if it renews no collection. */
static inline struct wall_time renewal_deadline(const struct object *before, const struct object *after,
                                                struct wall_time now) {
    if (before->collection == NULL || after->collection == NULL || after->collection->kind == VALUE_TOMBSTONE) {
        return (struct wall_time){0};
    }
    const struct wall_time expiry = before->collection->expires_at;
    const bool renews = expiry.ms > now.ms && !expiry_is_due(after->collection->expires_at, expiry);
    return (struct wall_time){renews ? expiry.ms + RENEWAL_GRACE_MS : 0};
}

#endif
