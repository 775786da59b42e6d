#include "sim/separate_run.h"

#include "replica/trees.h"
#include "sim/trace_line.h"

#include <stdio.h>

enum { HALF = 500000 };

void separate_run_fail(struct separate_run *run, const char *problem) {
    if (problem != NULL && !run->world.failed) {
        (void)snprintf(run->result->violation, sizeof(run->result->violation), "%s", problem);
        run->world.failed = true;
    }
}

void separate_run_pass_s(struct separate_run *run, uint64_t seconds) {
    world_run(&run->world, instant_after_ms(run->world.now, seconds * 1000));
}

void separate_run_watch(struct separate_run *run, const struct sim_shard *shard, const struct trace_record *record) {
    if (world_traces(&run->world)) {
        trace_line(&run->world, shard->node->index, record);
    }
    if ((record->kind == TRACE_DAMAGED || record->kind == TRACE_TREE_DIVERGED) && shard->node != run->nemesis.victim) {
        separate_run_fail(run, "G15: a node with a sound disk has found damage");
    }
}

/* With strict quorums, no fault of a node changes what the clients expect. */
static void ignore_node(void *self, struct node *node) {
    (void)self;
    (void)node;
}

static void trace_loss(void *self, struct node *node, struct view key, enum record_loss loss) {
    world_trace(&((struct separate_run *)self)->world, "node %u loses %s of %.*s", node->index,
                loss == LOST_TREE_NODE ? "a tree node" : "the record", (int)key.size, (const char *)key.data);
}

static void on_crossing(void *self, struct node *from, struct node *to, uint8_t kind, struct view body) {
    (void)from;
    (void)body;
    link_faults_on_crossing(self, to, kind);
}

/* A replica that has silently lost data answers with older values, whether or not keys are evicted. */
static void init_faults(struct separate_run *run, const struct run_options *options, struct rng rng) {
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
    if (options->has_regions) {
        link_faults_init(&run->link_faults, &run->regions, nemesis);
        run->cluster.network.on_crossing = on_crossing;
        run->cluster.network.observer = &run->link_faults;
    }
}

void separate_run_init(struct separate_run *run, const struct run_plan *plan, struct keyspace_table *keyspaces,
                       struct rng *rng) {
    const struct run_options *options = run->options;
    world_init(&run->world);
    world_open_trace(&run->world, options->trace_path);
    struct cluster_options cluster = {.spare_count = 3,
                                      .replica_count = plan->replica_count,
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
    plan_trees(plan, &cluster);
    if (options->has_regions) {
        region_plan_cluster(&run->regions, options, &cluster, keyspaces);
    }
    cluster_init(&run->cluster, &run->world, cluster, keyspaces, rng_split(rng));
    run->cluster.mixes_protocols = false;
    run->cluster.watcher = run;
    init_faults(run, options, rng_split(rng));
}

void separate_run_release(struct separate_run *run) {
    run_collect_totals(&run->nemesis, run->result);
    world_close_trace(&run->world);
    nemesis_release(&run->nemesis);
    cluster_release(&run->cluster);
    world_release(&run->world);
}

void separate_run_start_nodes(struct separate_run *run) {
    separate_run_pass_s(run, 1); /* the core reads instant 0 as never */
    for (uint32_t index = 0; index < run->cluster.options.node_count; index++) {
        node_start(&run->cluster.nodes[index]);
    }
    separate_run_pass_s(run, 3);
}

void separate_run_inject_faults(struct separate_run *run) {
    if (run->options->is_quiet_network) {
        nemesis_heal(&run->nemesis);
    } else {
        nemesis_start(&run->nemesis);
    }
    if (run->options->has_regions) {
        link_faults_start(&run->link_faults);
    }
    world_run(&run->world, instant_after_ns(run->world.now, run->options->time_ns));
    if (run->options->has_regions) {
        link_faults_heal(&run->link_faults);
    }
}

void separate_run_heal(struct separate_run *run) {
    nemesis_heal(&run->nemesis);
    separate_run_pass_s(run, 5);
    for (uint32_t waited = 0; waited < SEPARATE_RUN_SETTLE_S_MAX && !steward_is_done(&run->nemesis.steward); waited++) {
        separate_run_pass_s(run, 1);
    }
    separate_run_fail(run,
                      steward_is_done(&run->nemesis.steward) ? NULL : "liveness: a change of the members does not end");
}

static const struct hash_tree *tree_at(struct cluster *cluster, struct partition partition,
                                       struct member_index member) {
    struct node *node = cluster_node_of_member(cluster, member);
    return trees_known(node->shards[partition_shard(partition, node->shard_count)].shard, partition);
}

const char *cluster_divergence(struct cluster *cluster) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(cluster->ring); partition.value++) {
        struct member_index replicas[ALL_REPLICAS_MAX];
        const uint32_t count = ring_all_replicas(cluster->ring, partition, replicas);
        for (uint32_t place = 0; place < count; place++) {
            const struct hash_tree *tree = tree_at(cluster, partition, replicas[place]);
            if (tree == NULL || !digest_equal(tree->sum, tree_at(cluster, partition, replicas[0])->sum)) {
                return "G5: the replicas of a partition stay different";
            }
        }
    }
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && memory_leaf_record_count(node->leaf, LEAF_HINTS) > 0) {
            return "G9: a fallback still keeps a hint";
        }
    }
    return NULL;
}
