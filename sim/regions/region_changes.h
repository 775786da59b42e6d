/* The operator adds a region, removes one, and removes a destroyed one by force, in that order and as far as the plan
 * asks for it. Each command is repeated until the ring shows its effect. */
#ifndef GRAMME_SIM_REGIONS_REGION_CHANGES_H
#define GRAMME_SIM_REGIONS_REGION_CHANGES_H

#include "base/timers.h"

struct region_run;

struct region_changes {
    uint32_t pending; /* a bit for each enum region_fault */
    uint32_t leaving; /* the set of regions that the current step removes */
    uint32_t lost;
    struct instant next_try;
    struct instant removed_at; /* 0: no region has been removed */
};

void region_changes_start(struct region_run *run, uint64_t time_ns);
void region_changes_tick(struct region_run *run);

#endif
