/* A simulation run of keyspace notifications (--events). It has four phases: no faults, one node that crashes and
 * returns, the seed's faults, and no faults again. In half of the seeds, an expiry queue holds only a few keys. */
#ifndef GRAMME_SIM_EVENT_RUN_H
#define GRAMME_SIM_EVENT_RUN_H

#include "sim/run.h"

void event_run_seed(const struct run_options *options, struct run_result *ret_result);

#endif
