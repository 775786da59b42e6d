/* What a run consists of: its workloads, its keys and its quorums. The options decide, and the seed decides what they
 * leave open. Each draw is a hash of the seed with a number of its own, so adding a draw moves no other one. */
#ifndef GRAMME_SIM_PLAN_H
#define GRAMME_SIM_PLAN_H

#include "sim/checkers/history.h"
#include "sim/run.h"
#include "sim/world/cluster.h"

struct run_plan {
    uint64_t seed;
    uint32_t client_count;
    enum run_hashes hashes;
    bool has_guests;
    bool has_transactions;
    bool has_queues; /* the transacting clients work on queues instead */
    bool is_basic;
    bool may_read_slowly;
    uint32_t flush_per_million; /* if the run has flushes */
    uint32_t replica_count;
    bool reads_one;
    bool has_strict_quorums;
    bool has_all_commands; /* the clients of strings, pairs, queues and keyspaces use more than the basic commands */
    uint32_t scenarios;
    bool changes_keyspaces;
    bool has_outage;
    bool has_long_tasks;
    bool has_upgrade;
    bool has_bank;
    bool has_groups;
};

/* Adds to the options what the seed chooses for --combined. */
struct run_options plan_combine(const struct run_options *options);
struct run_plan plan_draw(const struct run_options *options);
/* For people: "N=1 hashes expiry", for example. */
void plan_describe(const struct run_plan *plan, char *text, size_t text_bytes);
/* Sets the sizes of tree nodes and steps. They are mostly tiny, so that a few elements make a deep tree. */
void plan_trees(const struct run_plan *plan, struct cluster_options *options);
/* Draws from `rng` how strict the quorums are. */
void plan_keyspaces(const struct run_plan *plan, struct rng *rng, struct keyspace_table *ret_keyspaces);
void plan_add_usual_keys(const struct run_plan *plan, struct history *history);
void plan_add_transacted_keys(const struct run_plan *plan, struct history *history);
/* Whether nodes leave a wrong clock uncorrected, as they must when they have heard too few others (links/clocks.h). */
/* Whether --linearizable checks an eventual keyspace instead. */
bool plan_checks_eventual_keys(const struct run_options *options);
bool plan_trusts_own_clocks(const struct run_options *options);
/* Whether the leaders keep moving (sim/faults/wandering_load.h). */
bool plan_has_wandering_load(const struct run_options *options);
/* Whether an operator switches the keyspace of --linearizable. */
bool plan_has_switches(const struct run_options *options);

#endif
