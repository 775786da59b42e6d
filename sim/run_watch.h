/* Observes a run: passes each event to the checkers, and checks the guarantees that must hold at that moment. */
#ifndef GRAMME_SIM_RUN_WATCH_H
#define GRAMME_SIM_RUN_WATCH_H

#include "sim/run_state.h"

/* Each function installs the callbacks of one part of the run, which must be initialized. */
void run_watch_cluster(struct run *run);
void run_watch_faults(struct run *run);
void run_watch_workload(struct run *run);

/* Fails the run. Only the first violation is kept. */
__attribute__((format(printf, 2, 3))) void run_report(struct run *run, const char *format, ...);
/* Reports a problem that redo_check.h has found; NULL means none. */
void run_check_redo(struct run *run, const char *problem);
/* G5: no read has had to repair a replica since the run had those counts. */
void run_check_repairs(struct run *run, uint64_t repairs_before, uint64_t purges_before);

#endif
