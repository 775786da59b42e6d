#include "sim/features/feature_run.h"

#include "base/heap.h"
#include "regions/shipping.h"
#include "sim/checkers/divergence.h"
#include "sim/features/majority_loss.h"
#include "sim/faults/planned_work.h"
#include "sim/regions/disk_loss.h"
#include "sim/world/trace_line.h"
#include "wire/log/vote_message.h"

#include <stdarg.h>
#include <stdio.h>

enum { HALF = 500000, BEFORE_WIPE_MS_MAX = 1500 };

/* ---- for the features ---- */

void feature_run_report(struct feature_run *run, const char *violation) {
    if (violation[0] != '\0') {
        (void)snprintf(run->result->violation, sizeof(run->result->violation), "%s", violation);
    }
}

void feature_run_fail(struct feature_run *run, const char *problem) {
    if (problem != NULL && !run->world.failed) {
        feature_run_report(run, problem);
        run->world.failed = true;
    }
}

void feature_run_describe(struct feature_run *run, const char *format, ...) {
    const size_t used = strlen(run->result->plan);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(run->result->plan + used, sizeof(run->result->plan) - used, format, arguments);
    va_end(arguments);
}

void feature_run_pass_s(struct feature_run *run, uint64_t seconds) {
    world_run(&run->world, instant_after_ms(run->world.now, seconds * 1000));
}

struct keyspace *feature_run_add_keyspace(struct feature_run *run, struct view prefix) {
    ENSURE(run->keyspaces.count < LIMIT_KEYSPACES);
    struct keyspace *keyspace = &run->keyspaces.keyspaces[run->keyspaces.count++];
    *keyspace = run->keyspaces.keyspaces[0];
    memcpy(keyspace->prefix, prefix.data, prefix.size);
    keyspace->prefix_bytes = (uint8_t)prefix.size;
    return keyspace;
}

struct keyspace *feature_run_add_cache(struct feature_run *run, struct view prefix) {
    struct keyspace *keyspace = feature_run_add_keyspace(run, prefix);
    struct rng *rng = &run->rng;
    keyspace->conflict = rng_chance(rng, HALF) ? CONFLICT_SIBLINGS : CONFLICT_LWW;
    keyspace->policy = (enum eviction_policy)rng_between(rng, EVICT_ALLKEYS_LRU, EVICT_VOLATILE_TTL);
    keyspace->max_bytes = rng_between(rng, 3000, 12000) * (policy_is_volatile(keyspace->policy) ? 2 : 1);
    return keyspace;
}

static bool shard_has_backlog(const struct shard *shard, struct instant before) {
    for (struct region region = {0}; region.value < (uint8_t)ring_region_count(shard->ring); region.value++) {
        const uint64_t since_ns = shipping_progress_to(shard, region).unshipped_since.ns;
        if (since_ns != 0 && since_ns < before.ns) {
            return true;
        }
    }
    return false;
}

static bool has_backlog(const struct cluster *cluster, struct instant before) {
    bool has_backlog = false;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            has_backlog = has_backlog || shard_has_backlog(node->shards[i].shard, before);
        }
    }
    return has_backlog;
}

/* The clients of another feature may be writing, so some write can always be in flight. */
void feature_run_await_shipping(struct feature_run *run) {
    enum { MARGIN_MS = 10000 };
    const struct instant before = instant_after_ms(run->world.now, MARGIN_MS);
    for (uint32_t waited = 0; waited < FEATURE_RUN_SETTLE_S_MAX && has_backlog(&run->cluster, before); waited++) {
        feature_run_pass_s(run, 1);
    }
    feature_run_fail(run, has_backlog(&run->cluster, before) ? "liveness: a node does not deliver its backlog" : NULL);
}

void feature_run_await_equal_replicas(struct feature_run *run) {
    uint32_t waited = 0;
    do {
        feature_run_pass_s(run, 1);
    } while (++waited < FEATURE_RUN_SETTLE_S_MAX && !run->world.failed && cluster_divergence(&run->cluster) != NULL);
    feature_run_fail(run, run->world.failed ? NULL : cluster_divergence(&run->cluster));
}

/* ---- setting up ---- */

void feature_run_enter(struct feature_run *run, enum feature_phase phase) {
    for (uint32_t i = 0; i < run->feature_count && !(phase == FEATURE_CHECK && run->world.failed); i++) {
        if (run->features[i]->phases[phase] != NULL) {
            run->features[i]->phases[phase](run, run->states[i]);
        }
    }
}

static void watch(void *self, struct sim_shard *shard, const struct trace_record *record) {
    struct feature_run *run = self;
    if (world_traces(&run->world)) {
        trace_line(&run->world, shard->node->index, record);
    }
    if ((record->kind == TRACE_DAMAGED || record->kind == TRACE_TREE_DIVERGED) && shard->node != run->nemesis.victim) {
        feature_run_fail(run, "G15: a node with a sound disk has found damage");
    }
    for (uint32_t i = 0; i < run->feature_count; i++) {
        if (run->features[i]->watch != NULL) {
            run->features[i]->watch(run, run->states[i], shard->node, record);
        }
    }
}

static void watch_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    struct feature_run *run = watcher;
    const struct view key = buffer_view(&record->key);
    if (buffer_size(&record->bytes) == 0) {
        world_trace(&run->world, "node %u removes %.*s", shard->node->index, (int)key.size, (const char *)key.data);
    }
}

static void report(void *watcher, const char *problem) {
    feature_run_fail(watcher, problem);
}

/* With strict quorums, no fault of a node changes what the clients expect. */
static void ignore_node(void *self, struct node *node) {
    (void)self;
    (void)node;
}

static void trace_loss(void *self, struct node *node, struct view key, enum record_loss loss) {
    world_trace(&((struct feature_run *)self)->world, "node %u loses %s of %.*s", node->index,
                loss == LOST_TREE_NODE ? "a tree node" : "the record", (int)key.size, (const char *)key.data);
}

static void on_crossing(void *self, struct node *from, struct node *to, uint8_t kind, struct view body) {
    (void)from;
    (void)body;
    link_faults_on_crossing(self, to, kind);
}

/* A replica that has silently lost data answers with older values, whether or not keys are evicted. */
static void init_faults(struct feature_run *run, const struct run_options *options, struct rng rng) {
    struct nemesis *nemesis = &run->nemesis;
    nemesis_init(nemesis, &run->world, &run->cluster, options->faults, rng);
    if (options->faults == 0 && !options->is_basic) {
        nemesis_draw_machine_faults(nemesis);
    }
    run->cluster.trusts_own_clocks = plan_trusts_own_clocks(options);
    if (plan_has_wandering_load(options)) {
        wandering_load_start(&run->wandering_load, &run->cluster, options->seed);
    }
    nemesis->enabled[FAULT_FORGET] = false;
    nemesis->enabled[FAULT_RESTORE] = false;
    /* The checker of events cannot know when a key expires on a wrong clock. */
    nemesis->enabled[FAULT_CLOCK] &= !options->checks_events;
    nemesis->enabled[FAULT_FAR_CLOCK] &= !options->checks_events;
    nemesis->interval_ns /= options->has_frequent_faults ? 8 : 1;
    nemesis->node_gone = ignore_node;
    nemesis->node_back = ignore_node;
    nemesis->node_wiped = ignore_node;
    nemesis->record_lost = trace_loss;
    nemesis->self = run;
    if (options->has_regions) {
        link_faults_init(&run->link_faults, &run->regions, nemesis);
        run->cluster.network.on_crossing = on_crossing;
        run->cluster.network.observer = &run->link_faults;
    }
}

static void add_feature(struct feature_run *run, bool is_wanted, const struct feature *feature) {
    if (is_wanted) {
        run->features[run->feature_count] = feature;
        run->states[run->feature_count++] = heap_take_zeroed(feature->state_bytes);
        feature_run_describe(run, " %s", feature->name);
    }
}

/* A majority must be left when one node loses its disk, so the home region has at least three replicas, as has each
 * region of a global table. The keyspaces of other features have quorums of two, which are too small for five. */
static bool may_have_five_replicas(const struct run_options *options) {
    return !options->has_regions && !run_has_eventual_features(options) &&
           (options->node_count == 0 || options->node_count >= 5);
}

static void plan_majorities(struct feature_run *run) {
    struct region_layout *layout = &run->regions.layout;
    run->plan.reads_one = false;
    run->regions.faults &= ~REGION_FAULT_BIT(WIPE);
    if (!run->options->has_one_replica) {
        run->plan.replica_count = may_have_five_replicas(run->options) && rng_below(&run->rng, 4) == 0 ? 5 : 3;
        for (uint32_t region = 0; region < (run->options->has_global_tables ? run->regions.count : 1); region++) {
            layout->replicas[region] = 3;
            layout->nodes[region] = layout->nodes[region] < 3 ? 3 : layout->nodes[region];
        }
    }
}

/* Events must survive the crash of a node in the first region, which takes three replicas and quorums of two. */
static void draw_plan(struct feature_run *run) {
    const struct run_options *options = run->options;
    struct region_layout *layout = &run->regions.layout;
    run->plan = plan_draw(options);
    run->plan.has_strict_quorums = true;
    run->regions = region_plan_draw(options, &run->plan);
    if (run_has_linearizable_keys(options)) {
        plan_majorities(run);
    }
    if (options->checks_events) {
        run->plan.reads_one = false;
        run->plan.replica_count = layout->replicas[0] = 3;
        layout->nodes[0] = layout->nodes[0] < 3 ? 3 : layout->nodes[0];
    }
    plan_keyspaces(&run->plan, &run->rng, &run->keyspaces);
    feature_run_describe(run, "N=%u R=%u%s%s", run->plan.replica_count, run->keyspaces.keyspaces[0].read_quorum,
                         options->has_upgrade ? " upgrade" : "", options->reconfigures ? " reconfigure" : "");
    region_plan_describe(&run->regions, run->result->plan, sizeof(run->result->plan));
}

static struct cluster_options draw_cluster(struct feature_run *run) {
    const struct run_options *options = run->options;
    const struct run_plan *plan = &run->plan;
    struct rng *rng = &run->rng;
    struct cluster_options cluster = {.spare_count = 3,
                                      .ordering = options->ordering,
                                      .replica_count = plan->replica_count,
                                      .partition_count = 16,
                                      .deadline_ms = 350,
                                      .scan_records = 4,
                                      .max_requests = 4096};
    const uint32_t nodes_min = plan->replica_count > 3 ? plan->replica_count : 3;
    cluster.node_count =
        options->node_count != 0 ? options->node_count : (uint32_t)rng_between(rng, nodes_min, nodes_min + 2);
    cluster.shard_count = options->shard_count != 0 ? options->shard_count : (uint32_t)rng_between(rng, 1, 2);
    cluster.buffer_bytes = rng_chance(rng, HALF) ? 0 : 4096;
    cluster.exchange_period_ms = (uint32_t)rng_between(rng, 1000, 12000);
    cluster.outline_bytes = rng_chance(rng, HALF) ? 1 : 4096;
    cluster.slow_reads = rng_chance(rng, HALF);
    plan_trees(plan, &cluster);
    if (options->has_regions) {
        region_plan_cluster(&run->regions, options, &cluster, &run->keyspaces);
    }
    return cluster;
}

static void set_up(struct feature_run *run) {
    const struct run_options *options = run->options;
    rng_init(&run->rng, options->seed);
    world_init(&run->world);
    world_open_trace(&run->world, options->trace_path);
    draw_plan(run);
    run->cluster_options = draw_cluster(run);
    /* The other checks need room on the disks, and that restores have ended. That of the cache crashes a node, and that
     * of global tables can destroy a region. */
    add_feature(run, options->has_small_disks, &small_disks_feature);
    add_feature(run, options->has_recovery, &recovery_feature);
    add_feature(run, options->checks_overload, &overload_feature);
    add_feature(run, options->has_peaks, &peaks_feature);
    add_feature(run, options->has_client_caches, &client_caches_feature);
    add_feature(run, options->checks_events, &events_feature);
    add_feature(run, options->has_functions, &functions_feature);
    add_feature(run, options->has_field_ttls, &field_ttls_feature);
    add_feature(run, options->serial_workloads != 0, &serial_order_feature);
    add_feature(run, options->is_linearizable && options->serial_workloads == 0, &linearizable_feature);
    add_feature(run, options->has_tables, &dynamodb_feature);
    add_feature(run, options->has_bad_machines, &bad_machines_feature);
    add_feature(run, options->is_cache, &cache_feature);
    add_feature(run, options->has_global_tables, &global_tables_feature);
    feature_run_enter(run, FEATURE_CONFIGURE);
    cluster_init(&run->cluster, &run->world, run->cluster_options, &run->keyspaces, rng_split(&run->rng));
    run->cluster.mixes_protocols = false;
    run->cluster.reconfigures = options->reconfigures;
    if (run_has_linearizable_keys(options)) {
        run->cluster.replicas_min = 3;
        run->cluster.replicas_max = may_have_five_replicas(options) ? 5 : 3;
    }
    run->cluster.watch = watch;
    run->cluster.watch_record = watch_record;
    run->cluster.report = report;
    run->cluster.watcher = run;
    init_faults(run, options, rng_split(&run->rng));
}

/* ---- phases ---- */

static void run_without_faults(struct feature_run *run) {
    struct cluster *cluster = &run->cluster;
    const struct network_faults network = cluster->network.faults;
    const struct disk_faults disk = cluster->disk;
    feature_run_pass_s(run, 1); /* the core reads instant 0 as never */
    if (run->options->has_upgrade) {
        upgrades_prepare(cluster);
    }
    nemesis_heal(&run->nemesis); /* starts the nodes */
    feature_run_pass_s(run, 3);
    feature_run_enter(run, FEATURE_BEFORE_FAULTS);
    if (!run->options->is_quiet_network) {
        cluster->network.faults = network;
        cluster->disk = disk;
        run->nemesis.steward.is_resting = false;
    }
}

static void inject_faults(struct feature_run *run) {
    if (run->options->has_planned_work) {
        feature_run_fail(run, planned_work_run(&run->nemesis, run->options->time_ns, true));
        return;
    }
    if (run->options->has_upgrade) {
        upgrades_start(&run->upgrades, &run->nemesis, run->options->time_ns, run->options->seed);
    }
    if (!run->options->is_quiet_network) {
        nemesis_start(&run->nemesis);
    }
    if (run->options->has_regions) {
        link_faults_start(&run->link_faults);
    }
    if ((run->options->has_tables || run->options->has_recovery) && !run->options->is_quiet_network &&
        low_disks_start(&run->low_disks, &run->cluster, run->options->seed)) {
        feature_run_describe(run, " low-disks");
    }
    world_run(&run->world, instant_after_ns(run->world.now, run->options->time_ns));
    low_disks_stop(&run->low_disks);
    if (run->options->has_regions) {
        link_faults_heal(&run->link_faults);
    }
}

static void heal(struct feature_run *run) {
    nemesis_heal(&run->nemesis);
    feature_run_pass_s(run, 5);
    for (uint32_t waited = 0; waited < FEATURE_RUN_SETTLE_S_MAX && !steward_is_done(&run->nemesis.steward); waited++) {
        feature_run_pass_s(run, 1);
    }
    feature_run_fail(run,
                     steward_is_done(&run->nemesis.steward) ? NULL : "liveness: a change of the members does not end");
}

static void refuse_clients(struct cluster *cluster, uint32_t regions) {
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        node->refuses_clients = (regions >> node->region & 1) != 0;
    }
}

/* A region loses its disks while the other regions ship writes to it, and has clients while it is refilled. Its own
 * writes have all been shipped before, so the checkers need no excuse. */
static void lose_disks(struct feature_run *run) {
    const uint32_t region = region_draw(&run->regions, cluster_serving_regions(&run->cluster));
    feature_run_await_equal_replicas(run);
    feature_run_fail(run, disk_loss_await_ready(&run->cluster));
    refuse_clients(&run->cluster, 1U << region);
    feature_run_enter(run, FEATURE_RESUME);
    world_run(&run->world, instant_after_ms(run->world.now, rng_below(&run->rng, BEFORE_WIPE_MS_MAX)));
    refuse_clients(&run->cluster, 0);
    disk_loss_strike(&run->link_faults, region);
    feature_run_enter(run, FEATURE_HEALING);
    heal(run);
    feature_run_enter(run, FEATURE_STOP);
    feature_run_fail(run, disk_loss_await_ready(&run->cluster));
}

void feature_run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct feature_run *run = heap_take_zeroed(sizeof(*run));
    run->options = options;
    run->result = ret_result;
    set_up(run);
    run_without_faults(run);
    feature_run_enter(run, FEATURE_START);
    inject_faults(run);
    feature_run_enter(run, FEATURE_HEALING);
    heal(run);
    feature_run_enter(run, FEATURE_STOP);
    if ((run->regions.faults & REGION_FAULT_BIT(WIPE)) != 0 && !run->world.failed) {
        lose_disks(run);
    }
    feature_run_enter(run, FEATURE_CHECK);
    majority_loss_run(run);
    feature_run_enter(run, FEATURE_RELEASE);
    run_collect_totals(&run->nemesis, run->result);
    world_close_trace(&run->world);
    nemesis_release(&run->nemesis);
    cluster_release(&run->cluster);
    world_release(&run->world);
    for (uint32_t i = 0; i < run->feature_count; i++) {
        heap_give(run->states[i]);
    }
    heap_give(run);
}
