/* What `gramme cluster check` would report if it asked a simulated node. */
#ifndef GRAMME_SIM_WORLD_NODE_FINDINGS_H
#define GRAMME_SIM_WORLD_NODE_FINDINGS_H

#include "sim/world/cluster.h"
#include "wire/health/finding.h"

/* False for a node that is down. */
bool node_has_finding(const struct node *node, enum finding_kind kind);

#endif
