/* Caches with tiny budgets (--cache).
 *
 * The clients (sim/cache_clients.h) work during the faults, and then with one node down. At the end of that outage,
 * each running node must be within its budgets. Once the node is back, all replicas must become equal, and each node's
 * count of used bytes must match its disk.
 *
 * With regions, each client stays in one region during the faults, and moves to the next one before the outage. */
#include "replica/cache_index.h"
#include "replica/tree_nodes.h"
#include "shared/shard_state.h"
#include "sim/cache_clients.h"
#include "sim/final.h"
#include "sim/features/feature_run.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"

#include <inttypes.h>

/* ---- what the disks hold ---- */

struct disk_usage {
    struct node *node;
    uint64_t bytes[LIMIT_KEYSPACES];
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
        key = final_owner_of_node(cluster, usage->node, key);
        usage->has_orphans = usage->has_orphans || key.size == 0;
        object = key.size > 0 ? final_durable_object(cluster, usage->node, key) : object_empty();
        cost = bytes.size + CACHE_NODE_OVERHEAD_BYTES;
    } else {
        bool is_valid =
            record_decode(bytes, &record) && object_decode(record.object_bytes, &cluster->world->scratch, &object);
        ENSURE(is_valid);
        cost = bytes.size + 2 * key.size + CACHE_KEY_OVERHEAD_BYTES;
    }
    if (object_is_key(&object) || !lifetime_is_pinned(object.lifetime)) {
        usage->bytes[keyspace_of_key(&cluster->keyspaces, key) - cluster->keyspaces.keyspaces] += cost;
    }
    return true;
}

/* Under a volatile policy, the protected keys can exceed the budget, and others cannot be deleted without a quorum. */
static const char *usage_problem(struct node *node, bool is_settled) {
    const struct keyspace_table *table = &node->cluster->keyspaces;
    struct disk_usage usage = {.node = node};
    memory_leaf_sync(node->leaf);
    memory_leaf_each(node->leaf, LEAF_OBJECTS, add_record, &usage);
    for (size_t i = 0; i < table->count; i++) {
        const struct keyspace *keyspace = &table->keyspaces[i];
        bool may_exceed = policy_is_volatile(keyspace->policy) && !is_settled;
        uint64_t counted = 0;
        for (uint32_t shard = 0; shard < node->shard_count; shard++) {
            const struct key_budget *budget = &node->shards[shard].shard->cache_index->budgets[i];
            counted += budget->used_bytes;
            may_exceed = may_exceed || (policy_is_volatile(keyspace->policy) && key_budget_is_full(budget));
        }
        if (keyspace_is_cache(keyspace) && usage.bytes[i] > keyspace->max_bytes && !may_exceed) {
            return "G24: a node stores more than maxmemory";
        }
        if (keyspace_is_cache(keyspace) && is_settled && usage.bytes[i] != counted) {
            return "G24: a node has miscounted the bytes of a cache";
        }
    }
    return is_settled && usage.has_orphans ? "G5: the tree nodes of a removed key still take space" : NULL;
}

static const char *budget_problem(struct cluster *cluster, bool is_settled) {
    const char *problem = NULL;
    for (struct node *node = cluster->nodes; problem == NULL && node < cluster->nodes + cluster->node_count; node++) {
        problem = node_takes_part(node) && node->is_up ? usage_problem(node, is_settled) : NULL;
    }
    return problem;
}

/* ---- phases ---- */

static void configure(struct feature_run *run, void *state) {
    const struct keyspace *cache = feature_run_add_cache(run, VIEW("cache:"));
    struct keyspace *shared = feature_run_add_cache(run, VIEW("shared:"));
    (void)state;
    shared->policy = EVICT_ALLKEYS_LRU;
    shared->max_bytes = 3000;
    shared->primary_read_quorum = 0;
    shared->primary_write_quorum = 0;
    feature_run_describe(run, " %s %s", policy_names[cache->policy], conflict_names[cache->conflict]);
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    (void)run;
    cache_clients_watch(state, node, record);
}

static void start(struct feature_run *run, void *state) {
    struct cache_clients *clients = state;
    cache_clients_start(clients, &run->cluster, rng_split(&run->rng));
    clients->evicts_silently = !run->options->is_quiet_network;
}

static void end_silent_evictions(struct feature_run *run, void *state) {
    (void)run;
    ((struct cache_clients *)state)->evicts_silently = false;
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    cache_clients_stop(state);
}

/* Once no node reports a lag, each client must find its keys in the next region as it has left them. */
static void resume(struct feature_run *run, void *state) {
    feature_run_await_shipping(run);
    world_trace(&run->world, "the cache clients resume in the next region");
    cache_clients_resume_in_next_region(state);
}

static void run_outage(struct feature_run *run, void *state) {
    resume(run, state);
    struct node *node = cluster_node_of_member(&run->cluster, ring_nth_by_id(run->cluster.ring, 0));
    node_crash(node, 0);
    feature_run_pass_s(run, 5);
    cache_clients_stop(state);
    feature_run_pass_s(run, 5);
    feature_run_fail(run, budget_problem(&run->cluster, false));
    node_start(node);
    const char *problem = "";
    for (uint32_t waited = 0; waited < FEATURE_RUN_SETTLE_S_MAX && problem != NULL && !run->world.failed; waited += 3) {
        feature_run_pass_s(run, 3);
        problem = cluster_divergence(&run->cluster);
        problem = problem != NULL ? problem : budget_problem(&run->cluster, true);
    }
    feature_run_fail(run, problem);
}

static void release(struct feature_run *run, void *state) {
    const struct cache_clients *clients = state;
    struct run_result *result = run->result;
    feature_run_describe(run, "; %" PRIu64 " hits, %" PRIu64 " misses", clients->hits, clients->misses);
    feature_run_report(run, clients->violation);
    excuse_counts_add(&result->excuses, &clients->excuses);
    result->ok += clients->ok;
    result->failed += clients->failed;
    result->in_doubt += clients->in_doubt;
}

const struct feature cache_feature = {
    .name = "cache",
    .state_bytes = sizeof(struct cache_clients),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = end_silent_evictions,
               [FEATURE_STOP] = stop,
               [FEATURE_RESUME] = resume,
               [FEATURE_CHECK] = run_outage,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
