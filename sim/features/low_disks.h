/* Lets disks run low at random times, so that the checkers of tables see copies that are refused, paused and cancelled
 * (base/load/copy_space.h). A low disk excuses no failure of any other request. */
#ifndef GRAMME_SIM_FEATURES_LOW_DISKS_H
#define GRAMME_SIM_FEATURES_LOW_DISKS_H

#include "sim/world/cluster.h"

struct low_disks {
    struct cluster *cluster; /* NULL unless it has started */
    struct rng rng;
    struct world_event next;
    bool are_low; /* about two in three, since a minority stops no copy */
};

/* Starts for half of all seeds, and returns whether it has. */
bool low_disks_start(struct low_disks *disks, struct cluster *cluster, uint64_t seed);
void low_disks_stop(struct low_disks *disks);

#endif
