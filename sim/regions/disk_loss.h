/* REGION_FAULT_WIPE. After a run has converged, regions lose most or all of their disks, each as soon as the previous
 * one is ready again. Links fail and nodes crash while a region is refilled.
 *
 * The other regions have every write, so nothing is excused: no node may report a key as missing, no node may report
 * lost data, and the region must become ready. The caller then checks the disks again. */
#ifndef GRAMME_SIM_REGIONS_DISK_LOSS_H
#define GRAMME_SIM_REGIONS_DISK_LOSS_H

#include "sim/regions/link_faults.h"

struct region_run;

/* Returns false if the run has no such fault, or no second region is left. */
bool disk_loss_run(struct region_run *run);

/* Empties most or all disks of the region, and injects faults between regions for a few seconds. */
void disk_loss_strike(struct link_faults *faults, uint32_t region);
/* Lets time pass until all nodes have caught up. Returns a violation, or NULL. */
const char *disk_loss_await_ready(struct cluster *cluster);

#endif
