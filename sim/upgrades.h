/* A rolling upgrade from release 0.2.0. Every first member begins with protocol 9, so collections are stored as values
 * with counters. Each node has a time from which it starts with the current protocol, and is restarted soon after that
 * unless a fault has restarted it. No node goes back, and nodes that join are upgraded already. */
#ifndef GRAMME_SIM_UPGRADES_H
#define GRAMME_SIM_UPGRADES_H

#include "sim/history.h"
#include "sim/nemesis.h"

struct upgrades {
    struct nemesis *nemesis;
    struct history *history;
    struct world_event look;
};

/* Call it before the nodes start. The upgrades happen between `from` and `until`. */
void upgrades_start(struct upgrades *upgrades, struct nemesis *nemesis, struct history *history, struct instant from,
                    struct instant until, uint64_t seed);

#endif
