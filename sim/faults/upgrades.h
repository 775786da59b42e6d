/* A rolling upgrade. Every first member begins with the current protocol. Each node has a time from which it
 * starts with the next protocol, and is restarted soon after that unless a fault has restarted it. No node goes
 * back, and nodes that join are upgraded already. Meanwhile an operator keeps trying to finish the upgrade. */
#ifndef GRAMME_SIM_FAULTS_UPGRADES_H
#define GRAMME_SIM_FAULTS_UPGRADES_H

#include "sim/faults/nemesis.h"

struct upgrades {
    struct nemesis *nemesis;
    struct world_event look;
    uint32_t looks;
    struct instant ends;
    struct sim_session session;
};

/* Call it before the nodes start. */
void upgrades_prepare(struct cluster *cluster);
/* Upgrades the nodes within three quarters of `time_ns`. */
void upgrades_start(struct upgrades *upgrades, struct nemesis *nemesis, uint64_t time_ns, uint64_t seed);

#endif
