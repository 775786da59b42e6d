#include "replica/cache/cache_index.h"

#include "base/mutant.h"
#include "replica/cache/cache_usage.h"
#include "shared/shard_state.h"

enum { NODES_DELETED_AT_ONCE = 4096 };

/* The nodes of one generation. They can be stored before their header, and can outlast it. */
struct cache_tree {
    struct map_node node; /* by generation */
    struct list nodes;
    struct cache_entry *entry; /* or NULL */
    uint64_t bytes;
};

struct cache_node {
    struct map_node node; /* by a hash of the generation and the id */
    struct list_node in_tree;
    struct tree_node_id id;
    size_t bytes;
};

static void *take(struct cache_index *index, size_t size) {
    return memset(blob_take(&index->memory, size).data, 0, size);
}

static void give(struct cache_index *index, void *memory, size_t size) {
    struct blob blob = blob_lying_at(memory, size);
    blob_give(&index->memory, &blob);
}

/* ---- budgets ---- */

static void make_empty(struct cache_index *index) {
    memset(index->budgets, 0, sizeof(index->budgets));
    map_init(&index->entries, 0);
    map_init(&index->trees, 0);
    map_init(&index->nodes, 0);
    blobs_init(&index->memory);
    index->scan.state = CACHE_SCAN_WANTED;
}

void cache_index_init(struct shard *shard) {
    struct cache_index *index = shard->cache_index;
    make_empty(index);
    index->table = shard->options.keyspaces;
    rng_init(&index->rng, hash64(VIEW("eviction"), shard->options.seed));
    cache_index_follow_table(shard);
}

void cache_index_release(struct shard *shard) {
    struct cache_index *index = shard->cache_index;
    for (size_t i = 0; i < LIMIT_KEYSPACES; i++) {
        buffer_release(&index->budgets[i].candidates);
        buffer_release(&index->budgets[i].queued);
    }
    map_release(&index->entries);
    map_release(&index->trees);
    map_release(&index->nodes);
    blobs_release(&index->memory);
}

static bool have_same_candidates(const struct keyspace_table *a, const struct keyspace_table *b) {
    bool are_same = a->count == b->count;
    for (size_t i = 0; are_same && i < a->count; i++) {
        const struct keyspace *one = &a->keyspaces[i];
        const struct keyspace *other = &b->keyspaces[i];
        are_same = view_equal(keyspace_prefix(one), keyspace_prefix(other)) &&
                   (one->max_bytes == 0) == (other->max_bytes == 0) &&
                   keyspace_is_cache(one) == keyspace_is_cache(other) &&
                   policy_is_volatile(one->policy) == policy_is_volatile(other->policy);
    }
    return are_same;
}

void cache_index_follow_table(struct shard *shard) {
    struct cache_index *index = shard->cache_index;
    if (!have_same_candidates(index->table, shard->options.keyspaces)) {
        cache_index_release(shard);
        make_empty(index);
    }
    index->table = shard->options.keyspaces;
    index->has_budgets = false;
    for (size_t i = 0; i < index->table->count; i++) {
        const struct keyspace *keyspace = &index->table->keyspaces[i];
        index->budgets[i].policy = keyspace->policy;
        index->budgets[i].gate = (struct gate){.state = GATE_OPEN};
        index->budgets[i].max_bytes =
            keyspace->max_bytes == 0 ? 0 : (keyspace->max_bytes - 1) / shard->options.shard_count + 1;
        index->budgets[i].is_implicit =
            keyspace->max_bytes == 0 && keyspace_is_cache(keyspace) && shard->options.budget.record_bytes != 0;
        if (index->budgets[i].is_implicit) {
            index->budgets[i].max_bytes = shard->options.budget.record_bytes;
        }
        index->has_budgets = index->has_budgets || index->budgets[i].max_bytes != 0;
    }
    index->scan.state = index->has_budgets ? index->scan.state : CACHE_SCAN_DONE;
}

void cache_index_rebuild(struct shard *shard) {
    cache_index_release(shard);
    make_empty(shard->cache_index);
    cache_index_follow_table(shard);
    shard_wake_for_versions(shard); /* the gates have opened */
}

static uint64_t left_after(uint64_t bytes, uint64_t taken, uint64_t least) {
    return bytes > taken + least ? bytes - taken : least;
}

/* Each cache may take what the others leave, and at least an equal part. Until the scan has ended, a cache's own
 * records would be mistaken for other data. */
void cache_index_share_memory(struct shard *shard) {
    enum { LEAST_DIVISOR = 16 };
    struct cache_index *index = shard->cache_index;
    const struct storage *storage = &shard->options.storage;
    uint64_t cached = 0;
    uint64_t count = 0;
    for (size_t i = 0; i < index->table->count; i++) {
        cached += index->budgets[i].is_implicit ? index->budgets[i].used_bytes : 0;
        count += index->budgets[i].is_implicit ? 1 : 0;
    }
    if (count == 0 || index->scan.state != CACHE_SCAN_DONE) {
        return;
    }
    const uint64_t all = shard->options.budget.record_bytes;
    const uint64_t other = left_after(storage->memory_bytes(storage->self), cached, 0);
    const uint64_t shared = left_after(all, other, all / LEAST_DIVISOR);
    for (size_t i = 0; i < index->table->count; i++) {
        struct key_budget *budget = &index->budgets[i];
        if (budget->is_implicit) {
            budget->max_bytes = left_after(shared, cached - budget->used_bytes, shared / count + 1);
        }
    }
}

struct key_budget *cache_index_budget_of(const struct shard *shard, struct view key) {
    struct cache_index *index = shard->cache_index;
    if (!index->has_budgets) {
        return NULL;
    }
    struct key_budget *budget = &index->budgets[keyspace_of_key(index->table, key) - index->table->keyspaces];
    return budget->max_bytes != 0 ? budget : NULL;
}

bool cache_index_is_full(const struct shard *shard, struct view key) {
    const struct key_budget *budget = cache_index_budget_of(shard, key);
    return budget != NULL && key_budget_is_full(budget);
}

void cache_index_wake(struct shard *shard) {
    struct timer *timer = &shard->cache_index->pressure.timer;
    if (!timer_is_scheduled(timer)) {
        timers_schedule(&shard->timers, timer, instant_after_ns(shard_now(shard), 1));
    }
}

bool cache_index_delays(struct shard *shard, struct view key) {
    struct key_budget *budget = cache_index_budget_of(shard, key);
    if (budget != NULL && budget->gate.state == GATE_OPEN && key_budget_is_exceeded(budget)) {
        budget->gate.state = GATE_CLOSED;
        cache_index_wake(shard);
    }
    bool is_closed = budget != NULL && budget->gate.state == GATE_CLOSED;
    shard->cache_index->delayed_writes += is_closed ? 1 : 0;
    return is_closed;
}

/* ---- entries ---- */

static uint64_t bytes_of(const struct cache_entry *entry) {
    return entry->record_bytes + (entry->tree != NULL ? entry->tree->bytes : 0);
}

/* A decrease wraps around. */
static void charge(struct cache_index *index, const struct cache_entry *entry, uint64_t bytes) {
    struct key_budget *budget = &index->budgets[entry->keyspace];
    budget->used_bytes += bytes;
    budget->leaving_bytes += entry->state == ENTRY_LEAVING || entry->state == ENTRY_QUEUED ? bytes : 0;
}

static struct cache_entry **entries_of(const struct buffer *array) {
    return (struct cache_entry **)(void *)array->data;
}

static uint32_t count_entries(const struct buffer *array) {
    return (uint32_t)(buffer_size(array) / sizeof(struct cache_entry *));
}

static struct buffer *array_for(struct key_budget *budget, enum entry_state state) {
    return state == ENTRY_CANDIDATE ? &budget->candidates : state == ENTRY_QUEUED ? &budget->queued : NULL;
}

static void set_state(struct cache_index *index, struct cache_entry *entry, enum entry_state state) {
    struct buffer *from = array_for(&index->budgets[entry->keyspace], (enum entry_state)entry->state);
    struct buffer *to = array_for(&index->budgets[entry->keyspace], state);
    if (from != NULL && from != to) {
        struct cache_entry *last = entries_of(from)[count_entries(from) - 1];
        last->position = entry->position;
        entries_of(from)[entry->position] = last;
        buffer_truncate(from, buffer_size(from) - sizeof(struct cache_entry *));
    }
    if (to != NULL && from != to) {
        entry->position = count_entries(to);
        buffer_append(to, (const void *)&entry, sizeof(struct cache_entry *));
    }
    charge(index, entry, -bytes_of(entry));
    entry->state = (uint8_t)state;
    charge(index, entry, bytes_of(entry));
}

void cache_index_set_leaving(struct cache_index *index, struct cache_entry *entry, bool is_leaving) {
    enum eviction_policy policy = index->budgets[entry->keyspace].policy;
    bool is_protected = policy == EVICT_NOTHING ||
                        (policy_is_volatile(policy) && entry->expires_at_ms == 0 && !MUTANT(VOLATILE_EVICTS_ALL));
    set_state(index, entry, is_leaving ? ENTRY_LEAVING : is_protected ? ENTRY_PROTECTED : ENTRY_CANDIDATE);
}

void cache_index_set_queued(struct cache_index *index, struct cache_entry *entry) {
    set_state(index, entry, ENTRY_QUEUED);
}

static struct cache_entry *sample(struct cache_index *index, const struct buffer *array) {
    uint32_t count = count_entries(array);
    return count == 0 ? NULL : entries_of(array)[rng_below(&index->rng, count)];
}

struct cache_entry *cache_index_sample(struct cache_index *index, const struct key_budget *budget) {
    return sample(index, &budget->candidates);
}

struct cache_entry *cache_index_sample_queued(struct cache_index *index, const struct key_budget *budget) {
    return sample(index, &budget->queued);
}

static struct cache_entry *entry_of(struct map_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct cache_entry, node);
}

struct cache_entry *cache_index_find_hash(const struct shard *shard, uint64_t key_hash) {
    return entry_of(map_first(&shard->cache_index->entries, key_hash));
}

struct cache_entry *cache_index_find(const struct shard *shard, struct view key) {
    struct cache_entry *entry =
        shard->cache_index->has_budgets ? cache_index_find_hash(shard, hash64(key, shard->options.place_seed)) : NULL;
    while (entry != NULL && !view_equal(view_of(entry->key, entry->key_bytes), key)) {
        entry = entry_of(map_next(&entry->node));
    }
    return entry;
}

/* ---- trees ---- */

static struct cache_tree *find_tree(const struct cache_index *index, uint64_t generation) {
    return ITEM_OF(map_first(&index->trees, generation), struct cache_tree, node);
}

static struct cache_tree *find_or_add_tree(struct cache_index *index, uint64_t generation) {
    struct cache_tree *tree = find_tree(index, generation);
    if (tree == NULL) {
        tree = take(index, sizeof(*tree));
        list_init(&tree->nodes);
        map_insert(&index->trees, &tree->node, generation);
    }
    return tree;
}

static void free_if_unused(struct cache_index *index, struct cache_tree *tree) {
    if (tree->entry == NULL && list_empty(&tree->nodes)) {
        map_remove(&index->trees, &tree->node);
        give(index, tree, sizeof(*tree));
    }
}

/* A size of 0 removes the node. */
static void set_node(struct cache_index *index, struct cache_tree *tree, struct tree_node_id id, size_t size) {
    uint64_t hash = hash64(view_of(&id, sizeof(id)), tree->node.hash);
    struct map_node *found = map_first(&index->nodes, hash);
    struct cache_node *node = found != NULL ? CONTAINER_OF(found, struct cache_node, node) : take(index, sizeof(*node));
    size_t bytes = size == 0 || MUTANT(BUDGET_MISSES_NODES) ? 0 : size + CACHE_NODE_OVERHEAD_BYTES;
    if (found == NULL) {
        node->id = id;
        map_insert(&index->nodes, &node->node, hash);
        list_push_back(&tree->nodes, &node->in_tree);
    }
    if (tree->entry != NULL) {
        charge(index, tree->entry, (uint64_t)bytes - node->bytes);
    }
    tree->bytes += (uint64_t)bytes - node->bytes;
    node->bytes = bytes;
    if (size == 0) {
        map_remove(&index->nodes, &node->node);
        list_remove(&node->in_tree);
        give(index, node, sizeof(*node));
    }
}

void cache_index_nodes_stored(struct shard *shard, struct view key, uint64_t generation,
                              const struct forest_change *changes, uint32_t count) {
    if (cache_index_budget_of(shard, key) == NULL) {
        return;
    }
    struct cache_tree *tree = find_or_add_tree(shard->cache_index, generation);
    for (uint32_t i = 0; i < count; i++) {
        set_node(shard->cache_index, tree, changes[i].id, changes[i].node.size);
    }
    free_if_unused(shard->cache_index, tree);
}

void cache_index_node_scanned(struct shard *shard, struct view record_key, size_t bytes) {
    struct reader reader = reader_of(record_key);
    struct cache_tree *tree = find_tree(shard->cache_index, read_u64(&reader));
    if (tree != NULL) {
        set_node(shard->cache_index, tree, (struct tree_node_id){read_varint(&reader)}, bytes);
        free_if_unused(shard->cache_index, tree);
    }
}

bool cache_index_list_nodes(const struct shard *shard, uint64_t generation, struct buffer *deletions) {
    const struct cache_tree *tree = find_tree(shard->cache_index, generation);
    if (tree == NULL || tree->entry == NULL) {
        return false;
    }
    const struct list_node *node = list_first(&tree->nodes);
    for (uint32_t count = 0; count < NODES_DELETED_AT_ONCE && node != NULL; count++) {
        const struct forest_change deletion = {.id = CONTAINER_OF(node, struct cache_node, in_tree)->id};
        buffer_append(deletions, &deletion, sizeof(deletion));
        node = list_next(&tree->nodes, node);
    }
    return node == NULL && shard->cache_index->scan.state == CACHE_SCAN_DONE;
}

/* ---- records ---- */

static void set_contents(struct cache_index *index, struct cache_entry *entry, size_t record_bytes,
                         uint64_t generation) {
    struct cache_tree *before = entry->tree;
    charge(index, entry, -bytes_of(entry));
    entry->record_bytes = (uint32_t)record_bytes;
    entry->tree = generation != 0 ? find_or_add_tree(index, generation) : NULL;
    if (before != NULL && before != entry->tree) {
        before->entry = NULL;
        free_if_unused(index, before);
    }
    if (entry->tree != NULL) {
        entry->tree->entry = entry;
    }
    charge(index, entry, bytes_of(entry));
}

void cache_index_remove(struct shard *shard, struct view key) {
    struct cache_index *index = shard->cache_index;
    struct cache_entry *entry = cache_index_find(shard, key);
    if (entry != NULL) {
        set_state(index, entry, ENTRY_PROTECTED);
        set_contents(index, entry, 0, 0);
        map_remove(&index->entries, &entry->node);
        give(index, entry, sizeof(*entry) + entry->key_bytes);
    }
}

static struct cache_entry *add_entry(struct shard *shard, const struct key_budget *budget, struct view key) {
    struct cache_index *index = shard->cache_index;
    struct cache_entry *entry = take(index, sizeof(*entry) + key.size);
    entry->keyspace = (uint8_t)(budget - index->budgets);
    entry->key_bytes = (uint32_t)key.size;
    view_store(entry->key, key);
    map_insert(&index->entries, &entry->node, hash64(key, shard->options.place_seed));
    return entry;
}

/* A tombstone that only a purge can remove does not count. Otherwise each eviction of a pinned key would call for more.
 */
void cache_index_stored(struct shard *shard, struct view key, const struct object *object, size_t record_bytes) {
    const struct key_budget *budget = cache_index_budget_of(shard, key);
    if (budget == NULL) {
        return;
    }
    struct key_life life = object_life(object);
    if (!life.is_key && (lifetime_is_pinned(object->lifetime) || budget->policy == EVICT_NOTHING)) {
        cache_index_remove(shard, key);
        return;
    }
    struct cache_entry *entry = cache_index_find(shard, key);
    entry = entry != NULL ? entry : add_entry(shard, budget, key);
    entry->expires_at_ms = life.is_key ? life.expires_at_ms : 1;
    entry->written = object->context.greatest;
    cache_usage_written(shard, entry, hybrid_time_wall(object->context.greatest));
    set_contents(shard->cache_index, entry, record_bytes + 2 * key.size + CACHE_KEY_OVERHEAD_BYTES,
                 object->collection != NULL ? object->collection->generation : 0);
    cache_index_set_leaving(shard->cache_index, entry, false);
    if (key_budget_needs_eviction(budget)) {
        cache_index_wake(shard);
    }
}
