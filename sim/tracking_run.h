/* The phases of a run with --client-caches (sim/tracking_clients.h). It uses the cluster of a cache run, so that keys
 * are evicted too. */
#ifndef GRAMME_SIM_TRACKING_RUN_H
#define GRAMME_SIM_TRACKING_RUN_H

#include "sim/nemesis.h"
#include "sim/run.h"

/* The nodes must have started. */
void tracking_run(struct nemesis *nemesis, const struct run_options *options, struct rng rng,
                  struct run_result *result);

#endif
