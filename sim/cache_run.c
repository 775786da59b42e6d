#include "sim/cache_run.h"

#include "replica/cache_index.h"
#include "replica/tree_nodes.h"
#include "replica/trees.h"
#include "shared/shard_state.h"
#include "sim/cache_clients.h"
#include "sim/final.h"
#include "sim/plan.h"
#include "sim/trace_line.h"
#include "sim/tracking_run.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"

#include <stdio.h>
#include <stdlib.h>

enum { HALF = 500000, SETTLE_S_MAX = 180 };

struct cache_run {
    struct world world;
    struct cluster cluster;
    struct nemesis nemesis;
    struct cache_clients clients;
    struct run_result *result;
};

static void fail(struct cache_run *run, const char *problem) {
    if (problem != NULL && !run->world.failed) {
        (void)snprintf(run->result->violation, sizeof(run->result->violation), "%s", problem);
        run->world.failed = true;
    }
}

static void pass_s(struct cache_run *run, uint64_t seconds) {
    world_run(&run->world, instant_after_ms(run->world.now, seconds * 1000));
}

/* ---- setting up ---- */

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct cache_run *run = watcher;
    if (world_traces(&run->world)) {
        trace_line(&run->world, shard->node->index, record);
    }
    if ((record->kind == TRACE_DAMAGED || record->kind == TRACE_TREE_DIVERGED) && shard->node != run->nemesis.victim) {
        fail(run, "G15: a node with a sound disk has found damage");
    }
    cache_clients_watch(&run->clients, record);
}

static void watch_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    struct cache_run *run = watcher;
    const struct view key = buffer_view(&record->key);
    if (buffer_size(&record->bytes) == 0) {
        world_trace(&run->world, "node %u removes %.*s", shard->node->index, (int)key.size, (const char *)key.data);
    }
}

/* With strict quorums, no fault of a node changes what the clients expect. */
static void ignore_node(void *self, struct node *node) {
    (void)self;
    (void)node;
}

static void trace_loss(void *self, struct node *node, struct view key, enum record_loss loss) {
    world_trace(&((struct cache_run *)self)->world, "node %u loses %s of %.*s", node->index,
                loss == LOST_TREE_NODE ? "a tree node" : "the record", (int)key.size, (const char *)key.data);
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
    plan.has_strict_quorums = plan.has_strict_quorums || !options->has_client_caches;
    plan_keyspaces(&plan, rng, &table);
    const struct keyspace *cache = add_cache(&table, VIEW("cache:"), rng);
    struct keyspace *shared = add_cache(&table, VIEW("shared:"), rng);
    shared->policy = EVICT_ALLKEYS_LRU;
    shared->max_bytes = 3000;
    shared->primary_read_quorum = 0;
    shared->primary_write_quorum = 0;
    struct cluster_options cluster = {.spare_count = 3,
                                      .replica_count = plan.replica_count,
                                      .partition_count = 16,
                                      .deadline_ms = 350,
                                      .scan_records = 4,
                                      .max_requests = 4096};
    cluster.node_count = options->node_count != 0 ? options->node_count : (uint32_t)rng_between(rng, 3, 5);
    cluster.shard_count = options->shard_count != 0 ? options->shard_count : (uint32_t)rng_between(rng, 1, 2);
    cluster.buffer_bytes = rng_chance(rng, HALF) ? 0 : 4096;
    cluster.exchange_period_ms = (uint32_t)rng_between(rng, 1000, 12000);
    cluster.outline_bytes = rng_chance(rng, HALF) ? 1 : 4096;
    cluster.slow_reads = rng_chance(rng, HALF);
    plan_trees(&plan, &cluster);
    cluster_init(&run->cluster, &run->world, cluster, &table, rng_split(rng));
    run->cluster.mixes_protocols = false;
    run->cluster.watch = watch;
    run->cluster.watch_record = watch_record;
    run->cluster.watcher = run;
    (void)snprintf(run->result->plan, sizeof(run->result->plan), "N=%u R=%u cache %s %s", plan.replica_count,
                   cache->read_quorum, policy_names[cache->policy], conflict_names[cache->conflict]);
}

/* A replica that has silently lost data answers with older values, whether or not keys are evicted. */
static void init_faults(struct cache_run *run, const struct run_options *options, struct rng rng) {
    struct nemesis *nemesis = &run->nemesis;
    nemesis_init(nemesis, &run->world, &run->cluster, options->faults, rng);
    nemesis->enabled[FAULT_FORGET] = false;
    nemesis->enabled[FAULT_RESTORE] = false;
    nemesis->interval_ns /= options->has_frequent_faults ? 8 : 1;
    nemesis->node_gone = ignore_node;
    nemesis->node_back = ignore_node;
    nemesis->node_wiped = ignore_node;
    nemesis->record_lost = trace_loss;
    nemesis->self = run;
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

static const struct hash_tree *tree_at(struct cluster *cluster, struct partition partition, uint32_t place) {
    struct node *node = cluster_node_of_member(cluster, ring_preference(cluster->ring, partition)[place]);
    return trees_known(node->shards[partition_shard(partition, node->shard_count)].shard, partition);
}

static const char *final_problem(struct cluster *cluster) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(cluster->ring); partition.value++) {
        for (uint32_t place = 0; place < ring_replica_count(cluster->ring); place++) {
            const struct hash_tree *tree = tree_at(cluster, partition, place);
            if (tree == NULL || !digest_equal(tree->sum, tree_at(cluster, partition, 0)->sum)) {
                return "G5: the replicas of a partition stay different";
            }
        }
    }
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && memory_leaf_record_count(node->leaf, LEAF_HINTS) > 0) {
            return "G9: a fallback still keeps a hint";
        }
    }
    return budget_problem(cluster, true);
}

/* ---- phases ---- */

static void run_faults(struct cache_run *run, const struct run_options *options) {
    if (options->is_quiet_network) {
        nemesis_heal(&run->nemesis);
    } else {
        nemesis_start(&run->nemesis);
        run->clients.evicts_silently = true;
    }
    world_run(&run->world, instant_after_ns(run->world.now, options->time_ns));
    run->clients.evicts_silently = false;
    nemesis_heal(&run->nemesis);
    pass_s(run, 5);
    for (uint32_t waited = 0; waited < SETTLE_S_MAX && !steward_is_done(&run->nemesis.steward); waited++) {
        pass_s(run, 1);
    }
    fail(run, steward_is_done(&run->nemesis.steward) ? NULL : "liveness: a change of the members does not end");
}

static void run_outage(struct cache_run *run) {
    struct node *node = cluster_node_of_member(&run->cluster, ring_nth_by_id(run->cluster.ring, 0));
    node_crash(node, 0);
    pass_s(run, 5);
    cache_clients_stop(&run->clients);
    pass_s(run, 5);
    fail(run, budget_problem(&run->cluster, false));
    node_start(node);
    const char *problem = "";
    for (uint32_t waited = 0; waited < SETTLE_S_MAX && problem != NULL && !run->world.failed; waited += 3) {
        pass_s(run, 3);
        problem = final_problem(&run->cluster);
    }
    fail(run, problem);
}

static void collect(const struct cache_run *run, struct run_result *result) {
    const struct cache_clients *clients = &run->clients;
    size_t used = strlen(result->plan);
    (void)snprintf(result->plan + used, sizeof(result->plan) - used, ", %llu hits, %llu misses",
                   (unsigned long long)clients->hits, (unsigned long long)clients->misses);
    if (clients->violation[0] != 0) {
        (void)snprintf(result->violation, sizeof(result->violation), "%s", clients->violation);
    }
    result->ok = clients->ok;
    result->failed = clients->failed;
    result->in_doubt = clients->in_doubt;
    run_collect_totals(&run->nemesis, result);
}

static void run_clients(struct cache_run *run, const struct run_options *options, struct rng rng) {
    cache_clients_start(&run->clients, &run->cluster, rng);
    run_faults(run, options);
    if (run->world.failed) {
        cache_clients_stop(&run->clients);
    } else {
        run_outage(run);
    }
    collect(run, run->result);
}

void cache_run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct cache_run *run = calloc(1, sizeof(*run));
    struct rng rng;
    ENSURE(run != NULL);
    run->result = ret_result;
    world_init(&run->world);
    world_open_trace(&run->world, options->trace_path);
    rng_init(&rng, options->seed);
    init_cluster(run, options, &rng);
    init_faults(run, options, rng_split(&rng));
    pass_s(run, 1); /* the core reads instant 0 as never */
    for (uint32_t index = 0; index < run->cluster.options.node_count; index++) {
        node_start(&run->cluster.nodes[index]);
    }
    pass_s(run, 3);
    if (options->has_client_caches) {
        tracking_run(&run->nemesis, options, rng_split(&rng), ret_result);
    } else {
        run_clients(run, options, rng_split(&rng));
    }
    world_close_trace(&run->world);
    nemesis_release(&run->nemesis);
    cluster_release(&run->cluster);
    world_release(&run->world);
    free(run);
}
