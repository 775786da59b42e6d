#include "sim/field_run.h"

#include "base/heap.h"
#include "sim/field_owner.h"
#include "sim/field_races.h"
#include "sim/final.h"
#include "sim/parts.h"

#include <stdio.h>

enum { OWNERS = 6, RECLAIM_S_MAX = 600, LOOK_S = 10 };

struct field_run {
    struct separate_run base;
    struct rng rng;
    struct field_owner owners[OWNERS];
    struct field_races races;
    struct wall_time stopped_at;
    const char *problem; /* of the last look at the disks */
};

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct field_run *run = watcher;
    const struct clock_range clocks = cluster_clocks(&run->base.cluster);
    separate_run_watch(&run->base, shard, record);
    for (uint32_t i = 0; i < OWNERS; i++) {
        field_owner_note_clocks(&run->owners[i], clocks);
        field_owner_watch(&run->owners[i], record);
    }
}

static void ignore_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    (void)watcher;
    (void)shard;
    (void)record;
}

/* With R=1, any side of a network partition that has a replica can change TTLs. */
static void init_cluster(struct field_run *run) {
    struct run_plan plan = plan_draw(run->base.options);
    struct keyspace_table table;
    plan.has_strict_quorums = true;
    plan_keyspaces(&plan, &run->rng, &table);
    struct keyspace *raced = &table.keyspaces[table.count++];
    *raced = table.keyspaces[0];
    raced->prefix_bytes = sizeof(RACED_PREFIX) - 1;
    memcpy(raced->prefix, RACED_PREFIX, raced->prefix_bytes);
    raced->read_quorum = 1;
    raced->primary_read_quorum = raced->primary_write_quorum = 0;
    separate_run_init(&run->base, &plan, &table, &run->rng);
    run->base.cluster.watch = watch;
    run->base.cluster.watch_record = ignore_record;
    (void)snprintf(run->base.result->plan, sizeof(run->base.result->plan), "N=%u field-ttls", plan.replica_count);
}

static void each_owner(struct field_run *run, void (*action)(struct line_client *client)) {
    for (uint32_t i = 0; i < OWNERS; i++) {
        action(&run->owners[i].client);
    }
}

static void look_for_expired(void *self, struct node *node, bool is_hint, struct view key,
                             const struct object *object) {
    struct field_run *run = self;
    if (is_hint || object->collection == NULL) {
        return;
    }
    if (expiry_is_due(object->collection->field_expiries.first, run->stopped_at)) {
        run->problem = "G27: an expired field still takes space";
    } else if (run->problem == NULL && !parts_survey(node, key, object).is_intact) {
        run->problem = "G15: a hash stays damaged";
    }
}

static void look_at_disks(struct field_run *run) {
    struct cluster *cluster = &run->base.cluster;
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node)) {
            final_each_object(node, &run->base.world.scratch, look_for_expired, run);
        }
    }
}

static void settle(struct field_run *run) {
    run->stopped_at.ms = cluster_clocks(&run->base.cluster).slowest_ms;
    uint32_t waited_s = 0;
    do {
        separate_run_pass_s(&run->base, LOOK_S);
        run->problem = run->base.world.failed ? NULL : cluster_divergence(&run->base.cluster);
        look_at_disks(run);
        waited_s += LOOK_S;
    } while (run->problem != NULL && waited_s < RECLAIM_S_MAX && !run->base.world.failed);
    separate_run_fail(&run->base, run->problem);
    field_races_check(&run->races);
}

void field_run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct field_run *run = heap_take_zeroed(sizeof(*run));
    run->base.options = options;
    run->base.result = ret_result;
    rng_init(&run->rng, options->seed);
    init_cluster(run);
    separate_run_start_nodes(&run->base);
    for (uint32_t i = 0; i < OWNERS; i++) {
        field_owner_init(&run->owners[i], &run->base, &run->rng, i);
    }
    each_owner(run, line_client_start);
    field_races_start(&run->races, &run->base, &run->rng);
    separate_run_inject_faults(&run->base);
    field_races_stop(&run->races);
    separate_run_heal(&run->base);
    each_owner(run, line_client_stop);
    settle(run);
    each_owner(run, line_client_start);
    separate_run_pass_s(&run->base, 2);
    each_owner(run, line_client_stop);
    field_races_release(&run->races);
    separate_run_release(&run->base);
    heap_give(run);
}
