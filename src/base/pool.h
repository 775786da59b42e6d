/* Objects of one size, from slabs with free lists. A steady load needs no malloc. After a peak, the pool frees the
 * slabs that have become empty, or the peaks of all pools and shards would add up beyond `memory-limit`. */
#ifndef GRAMME_BASE_POOL_H
#define GRAMME_BASE_POOL_H

#include <stddef.h>
#include <stdint.h>

struct pool_slab;

struct pool {
    size_t object_bytes;
    size_t slab_bytes; /* a power of two */
    uint32_t objects_per_slab;
    uint32_t in_use;
    uint32_t slab_count;
    struct pool_slab *open; /* the slabs that have a free object */
    struct pool_slab *full;
};

/* `objects_per_slab` is only a hint. */
void pool_init(struct pool *pool, size_t object_bytes, uint32_t objects_per_slab);
void pool_release(struct pool *pool);
void *pool_take(struct pool *pool); /* zeroed, 16-byte aligned, never NULL */
/* Only the first bytes are zeroed: for what ends in an array of which little is used. */
void *pool_take_begun(struct pool *pool, size_t zeroed_bytes);
void pool_give(struct pool *pool, void *object);

#endif
