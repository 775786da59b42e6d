#include "sim/cache_run.h"

#include "replica/cache_index.h"
#include "replica/tree_nodes.h"
#include "shared/shard_state.h"
#include "sim/cache_clients.h"
#include "sim/final.h"
#include "sim/separate_run.h"
#include "sim/tracking_run.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"
#include "regions/shipping.h"

#include <stdio.h>
#include <stdlib.h>

enum { HALF = 500000 };

struct cache_run {
    struct separate_run base;
    struct cache_clients clients;
};

/* ---- setting up ---- */

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct cache_run *run = watcher;
    separate_run_watch(&run->base, shard, record);
    cache_clients_watch(&run->clients, shard->node, record);
}

static void watch_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    struct cache_run *run = watcher;
    const struct view key = buffer_view(&record->key);
    if (buffer_size(&record->bytes) == 0) {
        world_trace(&run->base.world, "node %u removes %.*s", shard->node->index, (int)key.size,
                    (const char *)key.data);
    }
}

static struct keyspace *add_cache(struct keyspace_table *table, struct view prefix, struct rng *rng) {
    struct keyspace *keyspace = &table->keyspaces[table->count++];
    *keyspace = table->keyspaces[0];
    memcpy(keyspace->prefix, prefix.data, prefix.size);
    keyspace->prefix_bytes = (uint8_t)prefix.size;
    keyspace->conflict = rng_chance(rng, HALF) ? CONFLICT_SIBLINGS : CONFLICT_LWW;
    keyspace->policy = (enum eviction_policy)rng_between(rng, EVICT_ALLKEYS_LRU, EVICT_VOLATILE_TTL);
    keyspace->max_bytes = rng_between(rng, 3000, 12000) * (policy_is_volatile(keyspace->policy) ? 2 : 1);
    return keyspace;
}

static void init_cluster(struct cache_run *run, const struct run_options *options, struct rng *rng) {
    struct run_plan plan = plan_draw(options);
    struct keyspace_table table;
    run->base.regions = region_plan_draw(options, &plan);
    plan.has_strict_quorums = plan.has_strict_quorums || !options->has_client_caches;
    plan_keyspaces(&plan, rng, &table);
    const struct keyspace *cache = add_cache(&table, VIEW("cache:"), rng);
    struct keyspace *shared = add_cache(&table, VIEW("shared:"), rng);
    shared->policy = EVICT_ALLKEYS_LRU;
    shared->max_bytes = 3000;
    shared->primary_read_quorum = 0;
    shared->primary_write_quorum = 0;
    separate_run_init(&run->base, &plan, &table, rng);
    run->base.cluster.watch = watch;
    run->base.cluster.watch_record = watch_record;
    (void)snprintf(run->base.result->plan, sizeof(run->base.result->plan), "N=%u R=%u cache %s %s", plan.replica_count,
                   cache->read_quorum, policy_names[cache->policy], conflict_names[cache->conflict]);
    region_plan_describe(&run->base.regions, run->base.result->plan, sizeof(run->base.result->plan));
}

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

static bool has_backlog(const struct cluster *cluster) {
    bool has_backlog = false;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            has_backlog = has_backlog || shipping_has_backlog(node->shards[i].shard);
        }
    }
    return has_backlog;
}

/* Once no node reports a lag, each client must find its keys in the next region as it has left them. */
static void move_clients(struct cache_run *run) {
    cache_clients_stop(&run->clients);
    for (uint32_t waited = 0; waited < SEPARATE_RUN_SETTLE_S_MAX && has_backlog(&run->base.cluster); waited++) {
        separate_run_pass_s(&run->base, 1);
    }
    separate_run_fail(&run->base,
                      has_backlog(&run->base.cluster) ? "liveness: a node does not deliver its backlog" : NULL);
    world_trace(&run->base.world, "the clients move to the next region");
    cache_clients_resume_in_next_region(&run->clients);
}

static void run_outage(struct cache_run *run) {
    struct node *node = cluster_node_of_member(&run->base.cluster, ring_nth_by_id(run->base.cluster.ring, 0));
    node_crash(node, 0);
    separate_run_pass_s(&run->base, 5);
    cache_clients_stop(&run->clients);
    separate_run_pass_s(&run->base, 5);
    separate_run_fail(&run->base, budget_problem(&run->base.cluster, false));
    node_start(node);
    const char *problem = "";
    for (uint32_t waited = 0; waited < SEPARATE_RUN_SETTLE_S_MAX && problem != NULL && !run->base.world.failed;
         waited += 3) {
        separate_run_pass_s(&run->base, 3);
        problem = cluster_divergence(&run->base.cluster);
        problem = problem != NULL ? problem : budget_problem(&run->base.cluster, true);
    }
    separate_run_fail(&run->base, problem);
}

static void collect(const struct cache_run *run, struct run_result *result) {
    const struct cache_clients *clients = &run->clients;
    size_t used = strlen(result->plan);
    (void)snprintf(result->plan + used, sizeof(result->plan) - used, ", %llu hits, %llu misses",
                   (unsigned long long)clients->hits, (unsigned long long)clients->misses);
    if (clients->violation[0] != 0) {
        (void)snprintf(result->violation, sizeof(result->violation), "%s", clients->violation);
    }
    result->excuses.granted[EXCUSE_OTHER_REGION] = result->excuses.excused_operations = clients->excused;
    result->ok = clients->ok;
    result->failed = clients->failed;
    result->in_doubt = clients->in_doubt;
}

static void run_clients(struct cache_run *run, const struct run_options *options, struct rng rng) {
    cache_clients_start(&run->clients, &run->base.cluster, rng);
    run->clients.evicts_silently = !options->is_quiet_network;
    separate_run_inject_faults(&run->base);
    run->clients.evicts_silently = false;
    separate_run_heal(&run->base);
    if (options->has_regions) {
        move_clients(run);
    }
    if (run->base.world.failed) {
        cache_clients_stop(&run->clients);
    } else {
        run_outage(run);
    }
    collect(run, run->base.result);
}

void cache_run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct cache_run *run = calloc(1, sizeof(*run));
    struct rng rng;
    ENSURE(run != NULL);
    run->base.options = options;
    run->base.result = ret_result;
    rng_init(&rng, options->seed);
    init_cluster(run, options, &rng);
    separate_run_start_nodes(&run->base);
    if (options->has_client_caches) {
        tracking_run(&run->base.nemesis, options, rng_split(&rng), ret_result);
    } else {
        run_clients(run, options, rng_split(&rng));
    }
    separate_run_release(&run->base);
    free(run);
}
