/* The record cache of a shard: copies of the records that it has read or written lately.
 *
 *     index     | hash bits, chunk, offset | ... |      a hash table for each partition
 *                                |
 *     chunks    | record record record |  | record record record |  | record ...          |
 *               oldest                                              open
 *
 * Records are packed into chunks and leave a chunk at a time, so a record costs only about 30 extra bytes, and a cache
 * that shrinks frees whole pages. When the oldest chunk is evicted, the records that were used since they entered it
 * move to the open chunk (second chance). A chunk that is more than half garbage is compacted in the same way.
 *
 * A record that the cache has returned stays in place until its key is written or the turn ends. */
#ifndef GRAMME_STORE_RECORD_CACHE_H
#define GRAMME_STORE_RECORD_CACHE_H

#include "base/list.h"
#include "base/pool.h"
#include "store/leaf.h"

struct record_name {
    enum leaf_family family;
    struct partition partition;
    struct view key;
    uint64_t hash; /* of the key */
};

struct cache_chunk;
struct cache_index;

struct record_cache {
    struct cache_index *indexes;
    uint32_t index_count; /* a power of two; partitions share an index if there are more of them */
    struct pool chunk_pool;
    struct buffer chunks; /* struct cache_chunk *, by number */
    struct list full;     /* oldest first */
    struct list sparse;   /* to be compacted at the end of the turn */
    struct list unused;   /* without memory; they keep their numbers */
    struct cache_chunk *open;
    size_t chunk_bytes;
    size_t budget_bytes;
    size_t bytes; /* of chunks and indexes */
    size_t count;
    uint64_t turn;
    uint64_t evictions;
    struct partition expected_partition;
    uint64_t expected_hash;
};

void record_cache_init(struct record_cache *cache, size_t budget_bytes);
void record_cache_release(struct record_cache *cache);

bool record_cache_get(struct record_cache *cache, const struct record_name *name, struct view *ret_record);
/* Like record_cache_get(), but the record does not count as used. */
bool record_cache_peek(struct record_cache *cache, const struct record_name *name, struct view *ret_record);
/* Prefetches this key's slot in the index, and the record of the key from the previous call. */
void record_cache_expect(struct record_cache *cache, struct partition partition, uint64_t hash);
/* Returns the cached copy. `record` may be that copy itself. */
struct view record_cache_put(struct record_cache *cache, const struct record_name *name, struct view record);
void record_cache_remove(struct record_cache *cache, const struct record_name *name);

/* Appends a struct record_name for each record of the partition. Only the low 32 bits of its hash are set, which is all
 * that the cache needs. The keys are valid until the turn ends. */
void record_cache_list(struct record_cache *cache, enum leaf_family family, struct partition partition,
                       struct buffer *names);

/* Evicts at once down to the new budget, except for chunks that this turn has used. */
void record_cache_set_budget(struct record_cache *cache, size_t budget_bytes);
void record_cache_end_turn(struct record_cache *cache);

#endif
