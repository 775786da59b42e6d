/* Does for a simulated node what server/health/self_check.c and server/health/condition.c do for a real one, so that
 * its findings include those that depend on its counters, its links and its disk. */
#ifndef GRAMME_SIM_WORLD_SELF_CHECKS_H
#define GRAMME_SIM_WORLD_SELF_CHECKS_H

#include "core/trends.h"
#include "sim/world/cluster.h"

/* It starts zeroed. */
struct self_checks {
    uint64_t run; /* of the process that the trends belong to */
    struct trends trends;
};

/* Call it once a second. It does nothing while the node is down or paused. */
void self_checks_run(struct self_checks *checks, struct node *node);

#endif
