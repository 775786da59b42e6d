/* Faults between regions. They have their own schedule, and combine with those of sim/nemesis.h. */
#ifndef GRAMME_SIM_REGIONS_LINK_FAULTS_H
#define GRAMME_SIM_REGIONS_LINK_FAULTS_H

#include "sim/cluster.h"

struct region_run;

struct link_faults {
    struct world_event next;
    struct world_event relay_crash;
    uint64_t interval_ms;
    bool awaits_shipment; /* its receiver will crash */
    struct node *relay;
};

void link_faults_start(struct region_run *run);
void link_faults_heal(struct region_run *run);
void link_faults_on_crossing(struct region_run *run, struct node *to, uint8_t kind);

#endif
