#include "base/pool.h"

#include "base/ensure.h"
#include "base/poison.h"

#include <stdlib.h>
#include <string.h>

enum { ALIGNMENT = 16, USUAL_SLAB_BYTES_MAX = 64 * 1024, SPARE_BYTES_MAX = 512 * 1024 };

struct pool_free {
    struct pool_free *next;
};

/* A slab is aligned to its size, so an object's address gives its slab. */
struct pool_slab {
    struct pool_slab *next;
    struct pool_slab *previous;
    struct pool_free *free;
    uint32_t in_use;
    alignas(ALIGNMENT) uint8_t data[];
};

void pool_init(struct pool *pool, size_t object_bytes, uint32_t objects_per_slab) {
    ENSURE(object_bytes > 0 && objects_per_slab > 0);
    const size_t bytes = (object_bytes + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    size_t slab_bytes = 2 * sizeof(struct pool_slab);
    while (slab_bytes < sizeof(struct pool_slab) + bytes ||
           (slab_bytes < bytes * objects_per_slab && slab_bytes < USUAL_SLAB_BYTES_MAX)) {
        slab_bytes *= 2;
    }
    *pool = (struct pool){.object_bytes = bytes,
                          .slab_bytes = slab_bytes,
                          .objects_per_slab = (uint32_t)((slab_bytes - sizeof(struct pool_slab)) / bytes)};
}

static void push_slab(struct pool_slab **list, struct pool_slab *slab) {
    slab->previous = NULL;
    slab->next = *list;
    if (slab->next != NULL) {
        slab->next->previous = slab;
    }
    *list = slab;
}

static void remove_slab(struct pool_slab **list, const struct pool_slab *slab) {
    *(slab->previous != NULL ? &slab->previous->next : list) = slab->next;
    if (slab->next != NULL) {
        slab->next->previous = slab->previous;
    }
}

static void free_slab(struct pool *pool, struct pool_slab *slab) {
    memory_unpoison(slab, pool->slab_bytes);
    free(slab);
    pool->slab_count--;
}

static void free_slabs(struct pool *pool, struct pool_slab *first) {
    for (struct pool_slab *slab = first, *next = NULL; slab != NULL; slab = next) {
        next = slab->next;
        free_slab(pool, slab);
    }
}

void pool_release(struct pool *pool) {
    free_slabs(pool, pool->open);
    free_slabs(pool, pool->full);
    pool->open = pool->full = NULL;
    pool->in_use = 0;
}

static void add_slab(struct pool *pool) {
    struct pool_slab *slab = aligned_alloc(pool->slab_bytes, pool->slab_bytes);
    ENSURE(slab != NULL);
    *slab = (struct pool_slab){0};
    /* Backwards, so that objects are lent in the order of their addresses. */
    for (size_t i = pool->objects_per_slab; i > 0; i--) {
        struct pool_free *object = (void *)(slab->data + (i - 1) * pool->object_bytes);
        object->next = slab->free;
        slab->free = object;
    }
    memory_poison(slab->data, pool->slab_bytes - sizeof(*slab));
    push_slab(&pool->open, slab);
    pool->slab_count++;
}

void *pool_take_begun(struct pool *pool, size_t zeroed_bytes) {
    ENSURE(zeroed_bytes <= pool->object_bytes);
    if (pool->open == NULL) {
        add_slab(pool);
    }
    struct pool_slab *slab = pool->open;
    struct pool_free *object = slab->free;
    memory_unpoison(object, pool->object_bytes);
    slab->free = object->next;
    __builtin_prefetch(slab->free, 1); /* the next call reads it, and it may have been free for long */
    slab->in_use++;
    pool->in_use++;
    if (slab->free == NULL) {
        remove_slab(&pool->open, slab);
        push_slab(&pool->full, slab);
    }
    memset(object, 0, zeroed_bytes);
    return object;
}

void *pool_take(struct pool *pool) {
    return pool_take_begun(pool, pool->object_bytes);
}

/* A load that only varies a little must not allocate. */
static bool can_spare_slab(const struct pool *pool) {
    const size_t free_in_others = (size_t)(pool->slab_count - 1) * pool->objects_per_slab - pool->in_use;
    return free_in_others * pool->object_bytes >= SPARE_BYTES_MAX;
}

void pool_give(struct pool *pool, void *object) {
    ENSURE(object != NULL && pool->in_use > 0);
    struct pool_slab *slab = (void *)((uint8_t *)object - ((uintptr_t)object & (pool->slab_bytes - 1)));
    struct pool_free *given = object;
    if (slab->free == NULL) {
        remove_slab(&pool->full, slab);
        push_slab(&pool->open, slab);
    }
    given->next = slab->free;
    slab->free = given;
    pool->in_use--;
    memory_poison(object, pool->object_bytes);
    if (--slab->in_use == 0 && can_spare_slab(pool)) {
        remove_slab(&pool->open, slab);
        free_slab(pool, slab);
    }
}
