/* The state of one simulation run, shared by its phases (run.c) and its observers (run_watch.c). */
#ifndef GRAMME_SIM_RUN_STATE_H
#define GRAMME_SIM_RUN_STATE_H

#include "sim/checkers/account.h"
#include "sim/faults/ambush.h"
#include "sim/clients/bank_backups.h"
#include "sim/checkers/bank_check.h"
#include "sim/clients/client.h"
#include "sim/checkers/convergence.h"
#include "sim/checkers/element_account.h"
#include "sim/clients/guests.h"
#include "sim/checkers/isolation.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/wandering_load.h"
#include "sim/overload/peaks.h"
#include "sim/plan.h"
#include "sim/checkers/redo_check.h"
#include "sim/regions/region_run.h"
#include "sim/faults/upgrades.h"

struct run {
    struct run_plan plan;
    struct region_plan region_plan;
    struct region_run *regions; /* NULL without regions */
    struct world world;
    struct cluster cluster;
    struct history history;
    struct account account;
    struct instant cut_off_at[SIM_NODES_MOST]; /* when a cluster-wide change last went ahead without the node */
    struct element_account elements;
    struct nemesis nemesis;
    struct wandering_load wandering_load;
    struct workload workload;
    struct convergence convergence;
    struct guests guests;
    struct upgrades upgrades;
    struct bank bank;
    struct bank_backups backups;
    struct groups groups;
    struct peaks peaks;
    struct ambush ambush;
    struct redo_check redo_check;
    struct rng rng;
    uint64_t repairs;
    uint64_t fastest_clock_ms; /* the latest time of any clock when a freed value was stored */
    bool has_converged;        /* the final check has found all replicas equal */
    uint64_t reaped;           /* by reads */
    uint64_t hints;            /* writes that a fallback took for an owner */
    uint64_t version;          /* of the membership log: the greatest that was adopted */
};

#endif
