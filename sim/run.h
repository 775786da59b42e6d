/* One seed: draws the knobs, runs the safety phase under faults, heals everything, and demands the promises. */
#ifndef GRAMME_SIM_RUN_H
#define GRAMME_SIM_RUN_H

#include "base/mutant.h"
#include "base/view.h"
#include "sim/checkers/excuses.h"
#include "sim/mutants.h"
#include "sim/faults/nemesis.h"

/* Which keys are hashes, sets and sorted sets. Drawn from the seed: none in half of them, all in a quarter. */
enum run_hashes { HASHES_DRAWN, HASHES_NONE, HASHES_SOME, HASHES_ALONE };

/* Whether there are clients that run transactions. Drawn from the seed: in half of them. */
enum run_transactions { TRANSACTIONS_DRAWN, TRANSACTIONS_NONE, TRANSACTIONS_SOME };

/* Whether those clients work on queues instead. Drawn from the seed: in a third of their lives. */
enum run_queues { QUEUES_DRAWN, QUEUES_NONE, QUEUES_ALONE };

/* Whether there are users who come and go (sim/clients/guests.h). Drawn from the seed: in a quarter of them. */
enum run_guests { GUESTS_DRAWN, GUESTS_NONE, GUESTS_SOME };

/* Whether there is a bank (sim/clients/bank.h), and faults are aimed at commits (sim/faults/ambush.h). Drawn from the
 * seed: in a quarter of them. */
enum run_bank { BANK_DRAWN, BANK_NONE, BANK_SOME };
/* Whether clients use consumer groups (sim/clients/groups.h). The command line draws that from the seed: in a quarter.
 */
enum run_groups { GROUPS_NONE, GROUPS_DRAWN, GROUPS_SOME };
/* Whether an operator switches the linearizable keyspace off and on (sim/features/switcher.h). The command line draws
 * that from the seed: in a quarter. */
enum run_switches { SWITCHES_NONE, SWITCHES_DRAWN, SWITCHES_SOME };

struct run_options {
    uint64_t seed;
    uint32_t node_count;  /* 0: drawn */
    uint32_t shard_count; /* 0: drawn */
    uint32_t client_count;
    uint64_t operations_per_s; /* of all clients together */
    uint64_t time_ns;
    const char *trace_path; /* NULL: none; "-": standard output */
    bool is_quiet_network;  /* no faults at all */
    bool has_planned_work;  /* sim/faults/planned_work.h; implies `is_quiet_network` */
    uint32_t faults;        /* these classes and no others; 0: drawn */
    bool reads_one;         /* R is 1 and W is N: much ends within the step in which it began */
    bool has_one_replica;   /* N is 1 */
    bool has_long_tasks;    /* ordinary writes of elements run as long tasks (replica/collections/long_tasks.h) */
    bool is_combined;       /* the seed adds features, regions, an upgrade and reconfiguration */
    bool has_field_ttls;    /* these five are in sim/features */
    bool is_cache;
    bool has_client_caches;
    bool checks_events;
    bool has_functions;
    uint32_t serial_workloads; /* sim/serial/requests.h; 0: the serial order is not checked */
    bool is_linearizable;      /* the keyspace of --serial, or else the feature of that name */
    bool has_tables;           /* --dynamodb */
    bool has_recovery;
    bool has_global_tables; /* implies `has_regions` */
    bool loses_majority;    /* sim/features/majority_loss.h; otherwise the seed chooses */
    bool has_bad_machines;  /* --bad-machines */
    bool has_small_disks;   /* --small-disks */
    bool checks_overload;   /* --overload; implies `is_quiet_network` */
    bool has_peaks;         /* sim/overload/peaks.h */
    bool has_outage;        /* sim/faults/outage.h */
    bool reconfigures;      /* sim/world/cluster.h */
    bool has_regions;       /* sim/regions/region_run.h */
    uint32_t region_faults; /* sim/regions/region_plan.h; 0: drawn */
    bool has_strict_quorums;
    enum ordering ordering;
    bool has_frequent_faults;
    bool has_frequent_flushes;
    bool has_upgrade;   /* sim/faults/upgrades.h */
    uint32_t scenarios; /* a set of those in sim/clients/scenarios.h; 0: drawn */
    bool draws_no_scenarios;
    /* The seed draws no scenarios, bank, outage, upgrade, R=1 or N=1, and clients keep to their basic commands. Seeds
     * that were recorded for a basic run reproduce their history only with this. */
    bool is_basic;
    enum run_hashes hashes;
    enum run_transactions transactions;
    enum run_queues queues;
    enum run_guests guests;
    enum run_bank bank;
    enum run_groups groups;
    enum run_switches switches;
    enum mutant mutant;
    const char *scenario_path; /* a file to play in place of a seed (sim/play/play.h) */
};

static inline bool run_has_eventual_features(const struct run_options *options) {
    return options->has_field_ttls || options->is_cache || options->has_client_caches || options->checks_events ||
           options->has_functions;
}

/* Such a run needs three replicas, and a majority of them that keeps its data. */
static inline bool run_has_linearizable_keys(const struct run_options *options) {
    return options->is_linearizable || options->has_tables || options->has_recovery || options->has_bad_machines ||
           options->has_small_disks || options->checks_overload || options->has_global_tables;
}

static inline bool run_has_features(const struct run_options *options) {
    return run_has_eventual_features(options) || options->serial_workloads != 0 || run_has_linearizable_keys(options);
}

struct run_result {
    uint64_t trace_hash;
    bool passed;
    char violation[600];
    uint64_t simulated_ns;
    uint64_t operations, ok, failed, in_doubt;
    uint64_t events, deliveries, stamps, hints;
    struct excuse_counts excuses;
    uint32_t nodes, shards;
    char plan[400];
    char faults[200];
    bool has_fault[FAULT_CLASSES];
    uint64_t strikes[FAULT_CLASSES]; /* of those that come at moments, the others are there all the time */
};

void run_seed(const struct run_options *options, struct run_result *ret_result);
/* Fills in what every kind of run reports. The counts of outcomes must be there already. */
void run_collect_totals(const struct nemesis *nemesis, struct run_result *result);

#endif
