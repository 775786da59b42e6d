/* The part of a run that only a cluster with regions has. It connects the modules of this folder to sim/run.c. */
#ifndef GRAMME_SIM_REGIONS_REGION_RUN_H
#define GRAMME_SIM_REGIONS_REGION_RUN_H

#include "sim/clients/client.h"
#include "sim/checkers/element_account.h"
#include "sim/checkers/isolation.h"
#include "sim/regions/region_plan.h"

struct region_run;

struct region_run *region_run_new(const struct region_plan *plan, struct nemesis *nemesis, struct workload *workload,
                                  struct element_account *elements);
void region_run_free(struct region_run *run);

/* Injects the faults of the plan for that long, while simulated time passes. */
void region_run_faults(struct region_run *run, uint64_t time_ns);
/* Lets time pass until the nodes report that all earlier writes are shipped. The run fails if that takes too long. */
void region_run_await_shipping(struct region_run *run);
/* Lets time pass until the disks are as the final check wants them, or until they should have been. */
void region_run_await_convergence(struct region_run *run);

#endif
