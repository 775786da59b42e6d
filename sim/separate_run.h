/* The cluster and the faults of a run that has clients and checkers of its own, in place of those of sim/run.h. */
#ifndef GRAMME_SIM_SEPARATE_RUN_H
#define GRAMME_SIM_SEPARATE_RUN_H

#include "sim/plan.h"
#include "sim/regions/link_faults.h"

enum { SEPARATE_RUN_SETTLE_S_MAX = 180 };

/* The first member of the caller's struct, so that is what the cluster's watchers get. */
struct separate_run {
    struct world world;
    struct cluster cluster;
    struct nemesis nemesis;
    struct region_plan regions;
    struct link_faults link_faults;
    const struct run_options *options;
    struct run_result *result;
};

/* The caller sets `options`, `result` and any `regions` before, and the cluster's watchers afterwards. */
void separate_run_init(struct separate_run *run, const struct run_plan *plan, struct keyspace_table *keyspaces,
                       struct rng *rng);
/* Also adds the totals to the result. */
void separate_run_release(struct separate_run *run);

/* For the cluster's watcher: traces the record, and checks for damage. */
void separate_run_watch(struct separate_run *run, const struct sim_shard *shard, const struct trace_record *record);
/* Does nothing if `problem` is NULL, or the run has already failed. */
void separate_run_fail(struct separate_run *run, const char *problem);

void separate_run_pass_s(struct separate_run *run, uint64_t seconds);
void separate_run_start_nodes(struct separate_run *run);
void separate_run_inject_faults(struct separate_run *run);
/* Ends the faults, and waits for any change of the members to end. */
void separate_run_heal(struct separate_run *run);
/* NULL if all replicas are equal and no hint is left. All nodes must be up. */
const char *cluster_divergence(struct cluster *cluster);

#endif
