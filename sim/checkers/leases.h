/* Checks the invariant of consensus/lease.h at each read that relies on it. The checkers of replies would notice a
 * violation only if a write and a read of one key fell into the same few milliseconds. */
#ifndef GRAMME_SIM_CHECKERS_LEASES_H
#define GRAMME_SIM_CHECKERS_LEASES_H

#include "sim/world/cluster.h"

/* Takes a TRACE_LEASED. Ends the process like a failed assertion if another replica leads a greater term. */
void leases_ensure(const struct sim_shard *shard, const struct trace_record *record);

#endif
