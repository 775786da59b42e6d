/* The runs in which the simulator looks for each planted bug (sim/mutants.h). */
#ifndef GRAMME_SIM_MUTANT_RUNS_H
#define GRAMME_SIM_MUTANT_RUNS_H

#include "sim/run.h"

/* A small, busy cluster with only the workload and the faults that the bug needs. */
struct run_options mutant_run_options(const struct run_options *given, enum mutant mutant, uint64_t seed);
/* The seed that found the bug last, with --time 30s. If a change to the core spoils it, the search takes longer. */
uint64_t mutant_first_seed(enum mutant mutant);

#endif
