/* Sizes the record cache. The cache takes the memory that the rest of the node leaves, until the node's resident memory
 * is three quarters of `memory-limit`. The last quarter is for replies and writes (shared/budget.h). The cache
 * also shrinks when the machine runs short, because several nodes on one machine may each have the default limit. */
#ifndef GRAMME_SERVER_STORAGE_CACHE_BUDGET_H
#define GRAMME_SERVER_STORAGE_CACHE_BUDGET_H

#include "base/load/memory_budget.h"
#include "server/config/config.h"

struct store;

struct memory_state {
    uint64_t limit;
    uint64_t resident;
    uint64_t machine_total; /* 0: unknown */
    uint64_t machine_available;
};

/* The most that the caches of all shards may ever take. */
size_t cache_budget_max(const struct config *config);
/* The bytes by which the node's caches may grow, or must shrink if the result is negative. */
int64_t cache_budget_room(struct memory_state memory);
/* What a write that runs alone has been granted beyond the last quarter. It must count as resident in advance. */
size_t cache_budget_promised_bytes(const struct memory_budget *budget);
/* Gives a shard its part of cache_budget_room(). The cache shrinks only by a few megabytes a call, so that no client
 * waits long.
 */
void cache_budget_adjust(struct store *store, int64_t room);
/* Called within a step that is about to allocate `bytes` more: shrinks the cache at once by as much as is needed. */
void cache_budget_make_room(struct store *store, uint64_t memory_limit, size_t bytes);

/* What a shard's thread has allocated. All zeros is a valid start. */
struct allocation_watch {
    const uint64_t *allocated;
    uint64_t allocated_seen;
    size_t promised_seen;
};

/* Called after every turn. A command can take all free memory between two adjustments, so this makes room whenever the
 * thread has allocated another few percent of the limit, or more has been promised. It costs almost nothing otherwise.
 */
void cache_budget_end_turn(struct allocation_watch *watch, struct store *store, uint64_t memory_limit,
                           size_t promised_bytes);

#endif
