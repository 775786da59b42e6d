/* The interface for client-side caching between a front and its shard (docs/internals/tracking.md). The front knows
 * which client caches what. The shard finds out when that changes. */
#ifndef GRAMME_FRONT_TRACKING_PORT_H
#define GRAMME_FRONT_TRACKING_PORT_H

#include "base/prefix_table.h"
#include "front/front.h"
#include "wire/tracking_message.h"

/* These take the `self` of the front's port. None of them changes the front before it returns. */
struct tracking_port {
    /* Asks for front_key_changed() once the key has another version. Returns a stream, or 0 if no replica can watch. */
    uint64_t (*watch)(void *self, struct view key, uint64_t watch, uint64_t version);
    void (*unwatch)(void *self, uint64_t stream, uint64_t key_hash, uint64_t watch);
    /* The prefix has just been added to front_prefixes(), or is about to be removed. */
    void (*subscribe)(void *self, struct view prefix);
    void (*unsubscribe)(void *self, struct view prefix);
    /* Asks for front_redirect_lost() if there is no such client. Returns false if its shard is unreachable. */
    bool (*find_client)(void *self, uint64_t client);
    /* Leads to front_deliver_invalidation() at the client's shard. */
    void (*redirect)(void *self, uint64_t client, struct view keys);
    /* front_complete() follows when earlier calls of `subscribe` and `find_client` have taken effect, and all writes
     * that the shard has heard of have been passed to front_broadcast(). */
    void (*sync)(void *self, uint64_t token);
};

static inline uint64_t tracked_key_hash(struct view key) {
    return hash64(key, 0);
}

/* Ends the watch. Returns false if the front had cancelled it already. */
bool front_key_changed(struct front *front, uint64_t key_hash, uint64_t watch);
/* Invalidates the key for BCAST clients. `writer` is the only client that changed it, or 0. */
void front_broadcast(struct front *front, struct view key, uint64_t writer);

enum flush_scope {
    FLUSH_READERS = 1 << 0, /* clients that have tracked keys */
    FLUSH_SUBSCRIBERS = 1 << 1,
    FLUSH_ALL_TRACKING = 1 << 2,
    FLUSH_REDIRECT_TARGETS = 1 << 3,
};

/* Tells those clients to empty their caches. */
void front_flush_caches(struct front *front, unsigned scopes);

/* These two return false if there is no such client. `keys` are sized; none stands for all. */
bool front_accept_redirect(struct front *front, uint64_t client);
bool front_deliver_invalidation(struct front *front, uint64_t client, struct view keys);
/* That client of the shard cannot get invalidations any more; 0: none of its clients can. */
void front_redirect_lost(struct front *front, struct shard_address shard, uint64_t client);
bool front_has_redirects(const struct front *front);

/* NULL if there are none. */
const struct prefix_table *front_prefixes(const struct front *front);
/* Invalidates expired keys and frees unused ones. */
void front_tracking_tick(struct front *front, struct wall_time wall);
/* The functions above only queue invalidations. This sends those that need not wait for a reply. */
void front_send_invalidations(struct front *front);

#endif
