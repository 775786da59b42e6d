/* What the modules of this folder share. Sets of regions have a bit for each of the simulator's region numbers. */
#ifndef GRAMME_SIM_REGIONS_REGION_STATE_H
#define GRAMME_SIM_REGIONS_REGION_STATE_H

#include "sim/regions/link_faults.h"
#include "sim/regions/locality.h"
#include "sim/regions/region_changes.h"
#include "sim/regions/region_run.h"
#include "sim/regions/shipping_check.h"

struct region_run {
    struct region_plan plan;
    struct world *world;
    struct cluster *cluster;
    struct history *history;
    struct nemesis *nemesis;
    struct workload *workload;
    struct element_account *elements;
    struct link_faults faults;
    struct region_changes changes;
    struct locality locality;
    struct shipping_check shipping;
    uint32_t refilling; /* the regions that have lost their disks, and are not ready yet */
    struct world_event tick;
};

static inline bool regions_have(uint32_t regions, uint32_t region) {
    return (regions >> region & 1) != 0;
}

#endif
