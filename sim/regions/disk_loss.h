/* REGION_FAULT_WIPE. After a run has converged, regions lose most or all of their disks, each as soon as the previous
 * one is ready again. Links fail and nodes crash while a region is refilled.
 *
 * The other regions have every write, so nothing is excused: no node may report a key as missing, no node may report
 * lost data, and the region must become ready. The caller then checks the disks again. */
#ifndef GRAMME_SIM_REGIONS_DISK_LOSS_H
#define GRAMME_SIM_REGIONS_DISK_LOSS_H

#include <stdbool.h>

struct region_run;

/* Returns false if the run has no such fault, or no second region is left. */
bool disk_loss_run(struct region_run *run);

#endif
