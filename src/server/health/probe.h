/* Explains a node's readiness, for /health/ready, the log and the service manager. */
#ifndef GRAMME_SERVER_HEALTH_PROBE_H
#define GRAMME_SERVER_HEALTH_PROBE_H

#include "shared/readiness_state.h"

/* A clause that follows the node's name: "is joining the cluster and ...". */
const char *probe_explanation(enum readiness_state state);

#endif
