/* A simulation run of features that bring their own clients and checkers. Any set of them shares one cluster and its
 * faults, with or without regions and an upgrade. They run apart from the workloads of sim/run_state.h, whose checkers
 * rightly take every eviction for a lost write. */
#ifndef GRAMME_SIM_FEATURES_FEATURE_RUN_H
#define GRAMME_SIM_FEATURES_FEATURE_RUN_H

#include "sim/faults/wandering_load.h"
#include "sim/features/low_disks.h"
#include "sim/plan.h"
#include "sim/regions/link_faults.h"
#include "sim/faults/upgrades.h"

enum { FEATURE_RUN_SETTLE_S_MAX = 180, FEATURES_MAX = 12 };

struct feature_run;

/* Each phase ends for all features before the next one begins. */
enum feature_phase {
    FEATURE_CONFIGURE,     /* add keyspaces; the cluster does not exist yet */
    FEATURE_BEFORE_FAULTS, /* the cluster is healthy, and time may pass */
    FEATURE_START,         /* the faults are about to begin */
    FEATURE_HEALING,       /* the faults are about to end */
    FEATURE_STOP,          /* all nodes are up again; stop writing */
    FEATURE_RESUME,        /* only before a loss of disks: write again, until another HEALING and STOP */
    FEATURE_CHECK,         /* time may pass; leave all nodes up and the clients stopped */
    FEATURE_BEFORE_LOSS,   /* only if a lost majority follows (majority_loss.h); time may pass */
    FEATURE_LOSS,          /* the victims lose their disks now */
    FEATURE_AFTER_LOSS,    /* the cluster serves again; time may pass */
    FEATURE_RELEASE,       /* also report totals and violations; it runs after a failure too, unlike FEATURE_CHECK */
    FEATURE_PHASES
};

/* The state starts zeroed. Any function may be NULL. */
struct feature {
    const char *name;
    size_t state_bytes;
    void (*phases[FEATURE_PHASES])(struct feature_run *run, void *state);
    void (*watch)(struct feature_run *run, void *state, struct node *node, const struct trace_record *record);
};

extern const struct feature bad_machines_feature;
extern const struct feature cache_feature;
extern const struct feature client_caches_feature;
extern const struct feature dynamodb_feature;
extern const struct feature events_feature;
extern const struct feature field_ttls_feature;
extern const struct feature functions_feature;
extern const struct feature global_tables_feature;
extern const struct feature linearizable_feature;
extern const struct feature overload_feature;
extern const struct feature peaks_feature;
extern const struct feature recovery_feature;
extern const struct feature serial_order_feature;
extern const struct feature small_disks_feature;

struct feature_run {
    const struct run_options *options;
    struct run_result *result;
    struct rng rng;
    struct run_plan plan;
    struct region_plan regions;
    struct keyspace_table keyspaces;
    struct cluster_options cluster_options;
    struct world world;
    struct cluster cluster;
    struct nemesis nemesis;
    struct wandering_load wandering_load;
    struct link_faults link_faults;
    struct low_disks low_disks;
    struct upgrades upgrades;
    const struct feature *features[FEATURES_MAX];
    void *states[FEATURES_MAX];
    uint32_t feature_count;
};

void feature_run_seed(const struct run_options *options, struct run_result *ret_result);

void feature_run_enter(struct feature_run *run, enum feature_phase phase);

/* The new keyspace has strict quorums, like the default one. */
struct keyspace *feature_run_add_keyspace(struct feature_run *run, struct view prefix);
/* Adds a keyspace with a tiny budget and a random policy. */
struct keyspace *feature_run_add_cache(struct feature_run *run, struct view prefix);
/* Does nothing if `problem` is NULL, or the run has already failed. */
void feature_run_fail(struct feature_run *run, const char *problem);
/* Takes over the text of a checker that has ended the run by itself. Does nothing if the text is empty. */
void feature_run_report(struct feature_run *run, const char *violation);
/* Adds to the line that describes the workload. */
void feature_run_describe(struct feature_run *run, const char *format, ...) __attribute__((format(printf, 2, 3)));
void feature_run_pass_s(struct feature_run *run, uint64_t seconds);
/* Waits until no node has writes left to send to another region. */
void feature_run_await_shipping(struct feature_run *run);
void feature_run_await_equal_replicas(struct feature_run *run);

#endif
