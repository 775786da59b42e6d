#include "server/cache_budget.h"

#include "server/memory.h"
#include "store/store.h"

enum {
    STEADY_DIVISOR = 32, /* within this part of the limit below the target, the cache neither grows nor shrinks */
    MACHINE_RESERVE_DIVISOR = 8,
    LARGE_FREE_DIVISOR = 8,
    SHRINK_BYTES_MAX = 16 * 1024 * 1024,
    CACHE_BYTES_MIN = 1024 * 1024,
};

static uint64_t target_of(uint64_t memory_limit) {
    return memory_limit / 4 * 3;
}

size_t cache_budget_max(const struct config *config) {
    uint64_t target = target_of(config->memory_limit_bytes);
    return config->object_buffer_bytes != 0 && config->object_buffer_bytes < target ? config->object_buffer_bytes
                                                                                    : target;
}

int64_t cache_budget_room(struct memory_state memory) {
    int64_t room = (int64_t)target_of(memory.limit) - (int64_t)memory.resident;
    int64_t steady = (int64_t)(memory.limit / STEADY_DIVISOR);
    int64_t spare = (int64_t)memory.machine_available - (int64_t)(memory.machine_total / MACHINE_RESERVE_DIVISOR);
    if (room > 0) {
        room = room > steady ? room - steady : 0;
    }
    return memory.machine_total != 0 && spare < room ? spare : room;
}

/* Returns whether the cache has freed anything. */
static bool resize(struct store *store, int64_t room) {
    size_t before = store_cache_bytes(store);
    int64_t budget = (int64_t)before + room;
    store_limit_cache(store, budget > CACHE_BYTES_MIN ? (size_t)budget : CACHE_BYTES_MIN);
    return store_cache_bytes(store) < before;
}

void cache_budget_adjust(struct store *store, int64_t room) {
    if (resize(store, room < -SHRINK_BYTES_MAX ? -SHRINK_BYTES_MAX : room)) {
        memory_give_back();
    }
}

/* The allocator may still hold what the previous command freed, so it is purged even if there is no cache. */
void cache_budget_make_room(struct store *store, uint64_t memory_limit, size_t bytes) {
    int64_t room =
        cache_budget_room((struct memory_state){.limit = memory_limit, .resident = memory_resident_bytes() + bytes});
    if (room < 0) {
        (void)resize(store, room);
        memory_give_back();
    }
}

/* The allocator keeps freed pages for seconds, and the next large command may need pieces of other sizes. */
void cache_budget_end_turn(struct allocation_watch *watch, struct store *store, uint64_t memory_limit) {
    if (watch->allocated == NULL) {
        memory_thread_counters(&watch->allocated, &watch->freed);
    }
    if (*watch->freed - watch->freed_seen > memory_limit / LARGE_FREE_DIVISOR) {
        memory_give_back();
    }
    if (*watch->allocated - watch->allocated_seen > memory_limit / STEADY_DIVISOR) {
        cache_budget_make_room(store, memory_limit, 0);
        watch->allocated_seen = *watch->allocated;
    }
    watch->freed_seen = *watch->freed;
}
