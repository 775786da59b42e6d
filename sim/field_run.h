/* A simulation run of hashes with field TTLs (--field-ttls). The clients of sim/field_owner.h and sim/field_races.h
 * work during the faults. Afterwards the replicas must become equal, and expired fields must leave the disks. The
 * owners then go on for a while, which shows that nothing else has left. */
#ifndef GRAMME_SIM_FIELD_RUN_H
#define GRAMME_SIM_FIELD_RUN_H

#include "sim/run.h"

void field_run_seed(const struct run_options *options, struct run_result *ret_result);

#endif
