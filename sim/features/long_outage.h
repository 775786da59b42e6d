/* Clients renew TTLs on both sides of a network partition. Some members then stay away until the others have freed the
 * expired values (repair/purge/expired_values.h). After healing, each key with an acknowledged renewal must be
 * complete. */
#ifndef GRAMME_SIM_FEATURES_LONG_OUTAGE_H
#define GRAMME_SIM_FEATURES_LONG_OUTAGE_H

#include "sim/features/feature_run.h"

/* The cluster must be healthy. The prefix names a keyspace with R=1 and sloppy quorums. */
void long_outage_run(struct feature_run *run, const char *prefix);

#endif
