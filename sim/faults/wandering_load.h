/* Moves the leaders again and again. The clients of a run use all nodes and send few requests, so by themselves they
 * never make a node the preferred leader (members/leaders/preferred_leader.h). This adds thousands of requests to the
 * counts of one node without running them, and picks another node, or two, or all, every few seconds.
 *
 * It is no fault, so it goes on until the run ends, and no checker has an excuse for it. */
#ifndef GRAMME_SIM_FAULTS_WANDERING_LOAD_H
#define GRAMME_SIM_FAULTS_WANDERING_LOAD_H

#include "sim/world/cluster.h"

struct wandering_load {
    struct world_event event;
    struct cluster *cluster;
    struct rng rng;
    uint32_t nodes; /* a bit for each that gets requests */
    struct instant moves_at;
};

void wandering_load_start(struct wandering_load *load, struct cluster *cluster, uint64_t seed);

#endif
