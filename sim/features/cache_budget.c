#include "sim/features/cache_budget.h"

#include "replica/cache/cache_index.h"
#include "shared/shard_state.h"
#include "sim/checkers/final.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"

struct disk_usage {
    struct node *node;
    struct tree_owners owners;
    uint64_t bytes[LIMIT_KEYSPACES];
    uint64_t bytes_without_ttl[LIMIT_KEYSPACES][SIM_SHARDS_MOST];
    bool has_orphans;
};

static bool add_record(void *self, struct view leaf_key, struct view sealed) {
    struct disk_usage *usage = self;
    struct cluster *cluster = usage->node->cluster;
    struct partition partition;
    struct record record;
    struct object object;
    struct view key;
    struct view bytes;
    uint64_t place;
    uint64_t cost = 0;
    if (!object_place_read(leaf_key, &partition, &place, &key) || !seal_open(sealed, place, &bytes)) {
        return true;
    }
    if (storage_holds_nodes(partition)) {
        key = final_owner_of_node(usage->owners, key);
        usage->has_orphans = usage->has_orphans || key.size == 0;
        object = key.size > 0 ? final_durable_object(cluster, usage->node, key) : object_empty();
        cost = bytes.size + CACHE_NODE_OVERHEAD_BYTES;
    } else {
        bool is_valid =
            record_decode(bytes, &record) && object_decode(record.object_bytes, &cluster->world->scratch, &object);
        ENSURE(is_valid);
        cost = bytes.size + 2 * key.size + CACHE_KEY_OVERHEAD_BYTES;
    }
    const ptrdiff_t keyspace = keyspace_of_key(&cluster->keyspaces, key) - cluster->keyspaces.keyspaces;
    const struct key_life life = object_life(&object);
    if (object_is_key(&object) || !lifetime_is_pinned(object.lifetime)) {
        usage->bytes[keyspace] += cost;
    }
    if (life.is_key && life.expires_at_ms == 0) {
        const uint32_t shard = partition_shard(ring_partition_of_key(cluster->ring, key), usage->node->shard_count);
        usage->bytes_without_ttl[keyspace][shard] += cost;
    }
    return true;
}

/* A volatile policy never evicts keys without a TTL, and deletes the others only with a quorum. */
static uint64_t allowed_bytes(const struct disk_usage *usage, size_t index, bool is_settled) {
    const struct keyspace *keyspace = &usage->node->cluster->keyspaces.keyspaces[index];
    const uint32_t shards = usage->node->shard_count;
    const uint64_t share = (keyspace->max_bytes + shards - 1) / shards;
    uint64_t allowed = keyspace->max_bytes;
    uint64_t all_protected_bytes = 0;
    if (!policy_is_volatile(keyspace->policy)) {
        return allowed;
    }
    for (uint32_t shard = 0; shard < shards; shard++) {
        const uint64_t protected_bytes = usage->bytes_without_ttl[index][shard];
        allowed += protected_bytes > share ? protected_bytes - share : 0;
        all_protected_bytes += protected_bytes;
    }
    /* The shares are rounded up, so the sum can be too small if keys without a TTL fill every shard. */
    allowed = allowed > all_protected_bytes ? allowed : all_protected_bytes;
    return is_settled ? allowed : UINT64_MAX;
}

static uint64_t counted_bytes(const struct node *node, size_t keyspace) {
    uint64_t bytes = 0;
    for (uint32_t shard = 0; shard < node->shard_count; shard++) {
        bytes += node->shards[shard].shard->cache_index->budgets[keyspace].used_bytes;
    }
    return bytes;
}

static const char *usage_problem(struct node *node, bool is_settled) {
    const struct keyspace_table *table = &node->cluster->keyspaces;
    memory_leaf_sync(node->leaf);
    struct disk_usage usage = {.node = node, .owners = final_tree_owners(node)};
    memory_leaf_each(node->leaf, LEAF_OBJECTS, add_record, &usage);
    for (size_t i = 0; i < table->count; i++) {
        if (!keyspace_is_cache(&table->keyspaces[i])) {
            continue;
        }
        if (usage.bytes[i] > allowed_bytes(&usage, i, is_settled)) {
            return "G24: a node stores more than maxmemory";
        }
        if (is_settled && usage.bytes[i] != counted_bytes(node, i)) {
            return "G24: a node has miscounted the bytes of a cache";
        }
    }
    return is_settled && usage.has_orphans ? "G5: the tree nodes of a removed key still take space" : NULL;
}

const char *cache_budget_problem(struct cluster *cluster, bool is_settled) {
    const char *problem = NULL;
    for (struct node *node = cluster->nodes; problem == NULL && node < cluster->nodes + cluster->node_count; node++) {
        problem = node_takes_part(node) && node->is_up ? usage_problem(node, is_settled) : NULL;
    }
    return problem;
}
