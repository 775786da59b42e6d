#include "store/record_cache.h"

#include "base/heap.h"

enum {
    ALIGNMENT = 8,
    OFFSET_BITS = 15,
    NUMBER_BITS = 22,
    HASH_SHIFT = OFFSET_BITS + NUMBER_BITS,
    CHUNK_BYTES_MIN = 256,
    CHUNK_BYTES_MAX = ALIGNMENT << OFFSET_BITS,
    CHUNKS_MIN = 32,       /* in a full cache, so that an eviction takes only a small part of it */
    OWN_CHUNK_DIVISOR = 4, /* a record above this part of a chunk gets a chunk of its own size */
    INDEXES_MAX = 1024,
    SLOTS_MIN = 8,
    LINE_BYTES = 64,
};

enum cached_state { CACHED_UNUSED, CACHED_USED, CACHED_GARBAGE };

struct cached {
    uint32_t hash;
    uint32_t key_bytes;
    uint32_t record_bytes;
    struct partition partition;
    uint8_t family;  /* enum leaf_family */
    uint8_t state;   /* enum cached_state */
    uint8_t bytes[]; /* the key, then the record */
};

struct cache_chunk {
    struct list_node link;
    uint8_t *data;
    uint64_t turn; /* the last one that borrowed a record from it */
    uint32_t number;
    uint32_t capacity;
    uint32_t end;
    uint32_t live_bytes;
};

/* Open addressing with linear probing. A slot is 0 if it is free, so chunk numbers start at 1. */
struct cache_index {
    uint64_t *slots;
    uint32_t mask;
    uint32_t count;
};

/* ---- the index ---- */

static struct cache_index *index_of(const struct record_cache *cache, struct partition partition) {
    return &cache->indexes[partition.value & (cache->index_count - 1)];
}

static uint32_t home_of(const struct cache_index *index, uint64_t slot) {
    return (uint32_t)(slot >> HASH_SHIFT) & index->mask;
}

static struct cache_chunk *chunk_of(const struct record_cache *cache, uint64_t slot) {
    struct cache_chunk **chunks = (struct cache_chunk **)(void *)cache->chunks.data;
    return chunks[(slot >> OFFSET_BITS) % (1U << NUMBER_BITS) - 1];
}

static struct cached *cached_at(const struct cache_chunk *chunk, size_t offset) {
    return (struct cached *)(void *)(chunk->data + offset);
}

static struct cached *cached_of(const struct record_cache *cache, uint64_t slot) {
    return cached_at(chunk_of(cache, slot), slot % (1U << OFFSET_BITS) * ALIGNMENT);
}

static uint64_t slot_for(uint32_t hash, const struct cache_chunk *chunk, uint32_t offset) {
    return (uint64_t)hash << HASH_SHIFT | (uint64_t)chunk->number << OFFSET_BITS | offset / ALIGNMENT;
}

/* The first slot with the value `wanted` on the probe sequence of `slot`. There must be one. */
static uint64_t *probe_for(const struct cache_index *index, uint64_t slot, uint64_t wanted) {
    uint32_t at = home_of(index, slot);
    while (index->slots[at] != wanted) {
        at = (at + 1) & index->mask;
    }
    return &index->slots[at];
}

static size_t slot_count(const struct cache_index *index) {
    return index->slots == NULL ? 0 : (size_t)index->mask + 1;
}

static void resize_index(struct record_cache *cache, struct cache_index *index, size_t slots) {
    struct cache_index old = *index;
    index->slots = slots == 0 ? NULL : heap_take_zeroed(slots * sizeof(uint64_t));
    index->mask = (uint32_t)(slots - 1);
    for (size_t i = 0; slots > 0 && i < slot_count(&old); i++) {
        if (old.slots[i] != 0) {
            *probe_for(index, old.slots[i], 0) = old.slots[i];
        }
    }
    cache->bytes = cache->bytes + slots * sizeof(uint64_t) - slot_count(&old) * sizeof(uint64_t);
    heap_give(old.slots);
}

static void add_slot(struct record_cache *cache, struct cache_index *index, uint64_t slot) {
    if (index->slots == NULL || index->count >= slot_count(index) / 4 * 3) {
        resize_index(cache, index, index->slots == NULL ? SLOTS_MIN : 2 * slot_count(index));
    }
    *probe_for(index, slot, 0) = slot;
    index->count++;
    cache->count++;
}

/* Later slots move into the gap if that is on their probe sequence. */
static void remove_slot(struct record_cache *cache, struct cache_index *index, const uint64_t *slot) {
    uint32_t gap = (uint32_t)(slot - index->slots);
    for (uint32_t at = (gap + 1) & index->mask; index->slots[at] != 0; at = (at + 1) & index->mask) {
        if (((at - home_of(index, index->slots[at])) & index->mask) >= ((at - gap) & index->mask)) {
            index->slots[gap] = index->slots[at];
            gap = at;
        }
    }
    index->slots[gap] = 0;
    index->count--;
    cache->count--;
    if (index->count < slot_count(index) / SLOTS_MIN) {
        resize_index(cache, index, index->count == 0 ? 0 : slot_count(index) / 2);
    }
}

/* The next slot from `*at` on that has these hash bits, or NULL. */
static uint64_t *next_candidate(const struct cache_index *index, uint64_t hash, uint32_t *at) {
    while (index->slots != NULL && index->slots[*at] != 0) {
        uint64_t *slot = &index->slots[*at];
        *at = (*at + 1) & index->mask;
        if ((*slot ^ hash << HASH_SHIFT) >> HASH_SHIFT == 0) {
            return slot;
        }
    }
    return NULL;
}

static uint64_t *find_slot(const struct record_cache *cache, const struct record_name *name) {
    const struct cache_index *index = index_of(cache, name->partition);
    uint32_t at = home_of(index, name->hash << HASH_SHIFT);
    uint64_t *slot;
    while ((slot = next_candidate(index, name->hash, &at)) != NULL) {
        const struct cached *cached = cached_of(cache, *slot);
        if (cached->family == name->family && cached->partition.value == name->partition.value &&
            view_equal(view_of(cached->bytes, cached->key_bytes), name->key)) {
            break;
        }
    }
    return slot;
}

/* ---- chunks ---- */

static uint32_t size_for(size_t key_bytes, size_t record_bytes) {
    size_t size = (sizeof(struct cached) + key_bytes + record_bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    ENSURE(size <= UINT32_MAX);
    return (uint32_t)size;
}

static uint32_t size_of(const struct cached *cached) {
    return size_for(cached->key_bytes, cached->record_bytes);
}

static struct cache_chunk *linked_chunk(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct cache_chunk, link);
}

static struct cache_chunk *new_chunk(struct record_cache *cache, size_t capacity) {
    struct cache_chunk *chunk = linked_chunk(list_take_first(&cache->unused));
    if (chunk == NULL) {
        chunk = pool_take(&cache->chunk_pool);
        buffer_append(&cache->chunks, (const void *)&chunk, sizeof(struct cache_chunk *));
        chunk->number = (uint32_t)(buffer_size(&cache->chunks) / sizeof(struct cache_chunk *));
        ENSURE(chunk->number < 1U << NUMBER_BITS); /* usable_budget() leaves half of the numbers for one turn */
    }
    *chunk = (struct cache_chunk){.data = heap_take(capacity), .number = chunk->number, .capacity = (uint32_t)capacity};
    cache->bytes += capacity;
    return chunk;
}

static bool is_sparse(const struct cache_chunk *chunk) {
    return chunk->live_bytes < chunk->end / 2;
}

static void close_open_chunk(struct record_cache *cache) {
    if (cache->open != NULL) {
        list_push_back(is_sparse(cache->open) ? &cache->sparse : &cache->full, &cache->open->link);
        cache->open = NULL;
    }
}

/* Returns the slot value of `size` new bytes. */
static uint64_t allocate(struct record_cache *cache, uint32_t hash, uint32_t size) {
    struct cache_chunk *chunk = cache->open;
    if (size > cache->chunk_bytes / OWN_CHUNK_DIVISOR) {
        chunk = new_chunk(cache, size);
        list_push_back(&cache->full, &chunk->link);
    } else if (chunk == NULL || chunk->capacity - chunk->end < size) {
        close_open_chunk(cache);
        chunk = new_chunk(cache, cache->chunk_bytes);
        cache->open = chunk;
    }
    chunk->end += size;
    chunk->live_bytes += size;
    return slot_for(hash, chunk, chunk->end - size);
}

static void make_garbage(struct record_cache *cache, uint64_t slot) {
    struct cache_chunk *chunk = chunk_of(cache, slot);
    struct cached *cached = cached_of(cache, slot);
    cached->state = CACHED_GARBAGE;
    chunk->live_bytes -= size_of(cached);
    if (chunk != cache->open && is_sparse(chunk)) {
        list_remove(&chunk->link);
        list_push_back(&cache->sparse, &chunk->link);
    }
}

static void prefetch_slot(const struct record_cache *cache, struct partition partition, uint64_t hash) {
    const struct cache_index *index = index_of(cache, partition);
    if (index->slots != NULL) {
        __builtin_prefetch(&index->slots[home_of(index, hash << HASH_SHIFT)]);
    }
}

enum survivors { SURVIVORS_NONE, SURVIVORS_USED, SURVIVORS_ALL };

/* Frees the chunk, and moves the survivors to the open one. An eviction keeps three quarters of a chunk at most, or a
 * cache in which every record was used would be copied whole in one turn. */
static void free_chunk(struct record_cache *cache, struct cache_chunk *chunk, enum survivors survivors) {
    uint32_t room = survivors == SURVIVORS_USED ? chunk->end / 4 * 3 : 0;
    list_remove(&chunk->link);
    for (uint32_t at = 0; at < chunk->end; at += size_of(cached_at(chunk, at))) {
        prefetch_slot(cache, cached_at(chunk, at)->partition, cached_at(chunk, at)->hash);
    }
    for (uint32_t at = 0; at < chunk->end; at += size_of(cached_at(chunk, at))) {
        struct cached *cached = cached_at(chunk, at);
        if (cached->state == CACHED_GARBAGE) {
            continue;
        }
        struct cache_index *index = index_of(cache, cached->partition);
        uint64_t value = slot_for(cached->hash, chunk, at);
        uint64_t *slot = probe_for(index, value, value);
        if (cached->state == CACHED_USED && size_of(cached) <= room) {
            room -= size_of(cached);
            cached->state = CACHED_UNUSED;
        } else if (survivors != SURVIVORS_ALL) {
            remove_slot(cache, index, slot);
            cache->evictions++;
            continue;
        }
        *slot = allocate(cache, cached->hash, size_of(cached));
        memcpy(cached_of(cache, *slot), cached, size_of(cached));
    }
    cache->bytes -= chunk->capacity;
    heap_give(chunk->data);
    chunk->data = NULL;
    list_push_back(&cache->unused, &chunk->link);
}

/* A record with a chunk of its own gets its second chance without being copied. */
static void evict_oldest(struct record_cache *cache) {
    if (list_empty(&cache->full)) {
        struct cache_chunk *last = cache->open;
        ENSURE(last != NULL);
        close_open_chunk(cache);
        free_chunk(cache, last, SURVIVORS_NONE);
        return;
    }
    struct cache_chunk *chunk = linked_chunk(list_first(&cache->full));
    struct cached *first = cached_at(chunk, 0);
    if (first->state == CACHED_USED && size_of(first) == chunk->capacity) {
        first->state = CACHED_UNUSED;
        list_remove(&chunk->link);
        list_push_back(&cache->full, &chunk->link);
    } else {
        free_chunk(cache, chunk, SURVIVORS_USED);
    }
}

static size_t usable_budget(const struct record_cache *cache, size_t bytes) {
    size_t addressable = cache->chunk_bytes / OWN_CHUNK_DIVISOR << (NUMBER_BITS - 1);
    return bytes < addressable ? bytes : addressable;
}

/* ---- the cache ---- */

void record_cache_init(struct record_cache *cache, size_t budget_bytes) {
    *cache = (struct record_cache){.chunk_bytes = CHUNK_BYTES_MIN, .turn = 1};
    while (cache->chunk_bytes < CHUNK_BYTES_MAX && 2 * cache->chunk_bytes * CHUNKS_MIN <= budget_bytes) {
        cache->chunk_bytes *= 2;
    }
    cache->budget_bytes = usable_budget(cache, budget_bytes);
    cache->index_count = (uint32_t)(INDEXES_MAX * cache->chunk_bytes / CHUNK_BYTES_MAX);
    cache->indexes = heap_take_zeroed(cache->index_count * sizeof(*cache->indexes));
    pool_init(&cache->chunk_pool, sizeof(struct cache_chunk), 64);
    list_init(&cache->full);
    list_init(&cache->sparse);
    list_init(&cache->unused);
}

void record_cache_release(struct record_cache *cache) {
    for (uint64_t number = 1; number <= buffer_size(&cache->chunks) / sizeof(struct cache_chunk *); number++) {
        heap_give(chunk_of(cache, number << OFFSET_BITS)->data);
    }
    for (uint32_t i = 0; i < cache->index_count; i++) {
        heap_give(cache->indexes[i].slots);
    }
    heap_give(cache->indexes);
    buffer_release(&cache->chunks);
    pool_release(&cache->chunk_pool);
}

static struct cached *borrow(struct record_cache *cache, uint64_t slot) {
    chunk_of(cache, slot)->turn = cache->turn;
    return cached_of(cache, slot);
}

static struct view record_of(const struct cached *cached) {
    return view_of(cached->bytes + cached->key_bytes, cached->record_bytes);
}

bool record_cache_get(struct record_cache *cache, const struct record_name *name, struct view *ret_record) {
    const uint64_t *slot = find_slot(cache, name);
    if (slot != NULL) {
        struct cached *cached = borrow(cache, *slot);
        cached->state = CACHED_USED;
        *ret_record = record_of(cached);
    }
    return slot != NULL;
}

bool record_cache_peek(struct record_cache *cache, const struct record_name *name, struct view *ret_record) {
    const uint64_t *slot = find_slot(cache, name);
    if (slot != NULL) {
        *ret_record = record_of(borrow(cache, *slot));
    }
    return slot != NULL;
}

void record_cache_expect(struct record_cache *cache, struct partition partition, uint64_t hash) {
    prefetch_slot(cache, partition, hash);
    const struct cache_index *index = index_of(cache, cache->expected_partition);
    uint32_t at = home_of(index, cache->expected_hash << HASH_SHIFT);
    const uint64_t *slot = next_candidate(index, cache->expected_hash, &at);
    for (size_t line = 0; slot != NULL && line < 3; line++) {
        __builtin_prefetch((const uint8_t *)cached_of(cache, *slot) + line * LINE_BYTES);
    }
    cache->expected_partition = partition;
    cache->expected_hash = hash;
}

static struct cached *new_cached(struct record_cache *cache, const struct record_name *name, uint64_t *slot,
                                 uint32_t size) {
    uint64_t value = allocate(cache, (uint32_t)name->hash, size);
    struct cached *cached = borrow(cache, value);
    *cached = (struct cached){.hash = (uint32_t)name->hash,
                              .key_bytes = (uint32_t)name->key.size,
                              .partition = name->partition,
                              .family = (uint8_t)name->family,
                              .state = CACHED_UNUSED};
    view_store(cached->bytes, name->key);
    if (slot == NULL) {
        add_slot(cache, index_of(cache, name->partition), value);
    } else {
        make_garbage(cache, *slot);
        *slot = value;
    }
    return cached;
}

struct view record_cache_put(struct record_cache *cache, const struct record_name *name, struct view record) {
    uint64_t *slot = find_slot(cache, name);
    uint32_t size = size_for(name->key.size, record.size);
    bool fits = slot != NULL && size_of(cached_of(cache, *slot)) == size;
    struct cached *cached = fits ? borrow(cache, *slot) : new_cached(cache, name, slot, size);
    cached->record_bytes = (uint32_t)record.size;
    if (record.size > 0) {
        memmove(cached->bytes + cached->key_bytes, record.data, record.size);
    }
    return record_of(cached);
}

void record_cache_remove(struct record_cache *cache, const struct record_name *name) {
    uint64_t *slot = find_slot(cache, name);
    if (slot != NULL) {
        make_garbage(cache, *slot);
        remove_slot(cache, index_of(cache, name->partition), slot);
    }
}

void record_cache_list(struct record_cache *cache, enum leaf_family family, struct partition partition,
                       struct buffer *names) {
    const struct cache_index *index = index_of(cache, partition);
    for (size_t i = 0; i < slot_count(index); i++) {
        const struct cached *cached = index->slots[i] == 0 ? NULL : borrow(cache, index->slots[i]);
        if (cached != NULL && cached->family == family && cached->partition.value == partition.value) {
            struct record_name name = {family, partition, view_of(cached->bytes, cached->key_bytes), cached->hash};
            buffer_append(names, &name, sizeof(name));
        }
    }
}

void record_cache_set_budget(struct record_cache *cache, size_t budget_bytes) {
    struct list_node *node = list_first(&cache->full);
    cache->budget_bytes = usable_budget(cache, budget_bytes);
    while (node != NULL && cache->bytes > cache->budget_bytes) {
        struct cache_chunk *chunk = linked_chunk(node);
        node = list_next(&cache->full, node);
        if (chunk->turn != cache->turn) {
            free_chunk(cache, chunk, SURVIVORS_NONE);
        }
    }
}

void record_cache_end_turn(struct record_cache *cache) {
    cache->turn++;
    while (!list_empty(&cache->sparse) || cache->bytes > cache->budget_bytes) {
        if (list_empty(&cache->sparse)) {
            evict_oldest(cache);
        } else {
            free_chunk(cache, linked_chunk(list_first(&cache->sparse)), SURVIVORS_ALL);
        }
    }
}
