/* The regions of a run, and the faults between them. */
#ifndef GRAMME_SIM_REGIONS_REGION_PLAN_H
#define GRAMME_SIM_REGIONS_REGION_PLAN_H

#include "sim/plan.h"

enum region_fault {
    REGION_FAULT_DOWN,   /* all nodes of a region crash */
    REGION_FAULT_LINK,   /* nothing passes between two regions, in one direction or both */
    REGION_FAULT_NARROW, /* the link is slow, and carries only some kilobytes a second */
    REGION_FAULT_RELAY,  /* the receiver of a shipment crashes before all its neighbours have it */
    REGION_FAULT_LATE,   /* a copy of a shipment arrives many seconds late */
    REGION_FAULT_ADD,
    REGION_FAULT_REMOVE,
    REGION_FAULT_LOSE, /* a region is destroyed, and removed by force */
    REGION_FAULT_WIPE, /* a region loses its disks, and is refilled from the others */
    REGION_FAULTS
};

#define REGION_FAULT_BIT(name) (UINT32_C(1) << REGION_FAULT_##name)

struct region_plan {
    struct rng rng;
    struct region_layout layout;
    uint32_t count;  /* including a region that is added later; 0: the run has no regions */
    uint32_t faults; /* a bit for each enum region_fault */
    bool has_local_faults;
    bool has_stronger_keyspaces;
    uint64_t delay_ns; /* one way */
};

const char *region_fault_name(enum region_fault fault);

/* Also takes out of `run` what cannot be combined with these regions. */
struct region_plan region_plan_draw(const struct run_options *options, struct run_plan *run);
void region_plan_cluster(struct region_plan *plan, const struct run_options *options, struct cluster_options *cluster,
                         struct keyspace_table *keyspaces);
/* One of a set of regions. */
uint32_t region_draw(struct region_plan *plan, uint32_t regions);
/* Appends to the text. */
void region_plan_describe(const struct region_plan *plan, char *text, size_t text_bytes);

#endif
