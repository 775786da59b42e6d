/* A simulation run of caches with tiny budgets (--cache). It is a run of its own, because the checkers of the other
 * workloads rightly take every eviction for a lost write.
 *
 * The clients (sim/cache_clients.h) work during the faults, and then with one node down. At the end of that outage,
 * each running node must be within its budgets. Once the node is back, all replicas must become equal, and each node's
 * count of used bytes must match its disk.
 *
 * With --regions, each client stays in one region during the faults, and moves to the next one before the outage. */
#ifndef GRAMME_SIM_CACHE_RUN_H
#define GRAMME_SIM_CACHE_RUN_H

#include "sim/run.h"

void cache_run_seed(const struct run_options *options, struct run_result *ret_result);

#endif
