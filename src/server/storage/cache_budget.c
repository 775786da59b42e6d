#include "server/storage/cache_budget.h"

#include "server/system/memory.h"
#include "store/store.h"

enum {
    STEADY_DIVISOR = 32, /* within this part of the limit below the target, the cache neither grows nor shrinks */
    MACHINE_RESERVE_DIVISOR = 8,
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

size_t cache_budget_promised_bytes(const struct memory_budget *budget) {
    const size_t granted = memory_budget_used(budget, MEMORY_FOR_WRITES);
    return granted > budget->write_bytes ? granted - budget->write_bytes : 0;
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

void cache_budget_end_turn(struct allocation_watch *watch, struct store *store, uint64_t memory_limit,
                           size_t promised_bytes) {
    if (watch->allocated == NULL) {
        watch->allocated = memory_thread_allocated_bytes();
    }
    if (*watch->allocated - watch->allocated_seen > memory_limit / STEADY_DIVISOR ||
        promised_bytes > watch->promised_seen) {
        cache_budget_make_room(store, memory_limit, promised_bytes);
        watch->allocated_seen = *watch->allocated;
    }
    watch->promised_seen = promised_bytes;
}
