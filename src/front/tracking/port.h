/* The interface for client-side caching between a front and its shard (docs/internals/tracking.md). The front knows
 * which client caches what. The shard finds out when that changes, and calls these functions through its
 * `struct cache_listener`. Their `self` is the front. */
#ifndef GRAMME_FRONT_TRACKING_PORT_H
#define GRAMME_FRONT_TRACKING_PORT_H

#include "base/prefix_table.h"
#include "front/front.h"
#include "wire/events/tracking_message.h"

/* Ends the watch. Returns false if the front had cancelled it already. */
bool front_key_changed(void *self, uint64_t key_hash, uint64_t watch);
/* The stream's watches are lost. There can be a million, so front_invalidate_lost() takes their keys in batches. It
 * returns whether more are left. */
void front_stream_failed(void *self, uint64_t stream);
bool front_invalidate_lost(void *self, uint32_t count);
/* Invalidates the key for BCAST clients. `writer` is the only client that changed it, or 0. */
void front_broadcast(void *self, struct view key, uint64_t writer);

/* Tells those clients to empty their caches. */
void front_flush_caches(void *self, unsigned scopes);

/* These two return false if there is no such client. `keys` are sized; none stands for all. */
bool front_accept_redirect(void *self, uint64_t client);
bool front_deliver_invalidation(void *self, uint64_t client, struct view keys);
/* That client of the shard cannot get invalidations any more; 0: none of its clients can. */
void front_redirect_lost(void *self, struct shard_address shard, uint64_t client);
bool front_has_redirects(void *self);

/* NULL if there are none. */
const struct prefix_table *front_prefixes(void *self);
/* Invalidates expired keys and frees unused ones. */
void front_tracking_tick(struct front *front, struct wall_time wall);
/* The functions above only queue invalidations. This sends those that need not wait for a reply. */
void front_send_invalidations(void *self);

#endif
