/* The next expiry of keys under a BCAST prefix. A client can cache only what it has read or written, so only those keys
 * need a timer, and nothing is scanned. When there are too many, the first ones are reported early.
 *
 * Invariant: a read that this shard has coordinated is followed by a report of its key, by the time it expires. */
#ifndef GRAMME_CORE_TRACKING_EXPIRIES_H
#define GRAMME_CORE_TRACKING_EXPIRIES_H

#include "tracking/tracking_state.h"

/* A node's clock may be this much further behind than its last heartbeat showed. */
enum { CLOCK_MARGIN_MS = 1000 };

void tracking_expiries_init(struct tracking_expiries *expiries);
void tracking_expiries_release(struct tracking_expiries *expiries);

void tracking_expiries_on_read(struct shard *shard, struct view key, const struct object *object);
/* The key's change has just been reported. The object is NULL if it was evicted. `is_cached`: its writer may cache it.
 */
void tracking_expiries_on_write(struct shard *shard, struct view key, const struct object *object, bool is_cached);
/* Takes a key that must be reported now, into scratch memory. */
bool tracking_expiries_take(struct shard *shard, struct view *ret_key);

#endif
