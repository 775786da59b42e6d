/* Compares the replicas of a whole cluster by the records on their disks. Equal Merkle trees prove nothing, because a
 * node computes its own. Reading the disks changes nothing in the cluster. */
#ifndef GRAMME_SIM_CHECKERS_DIVERGENCE_H
#define GRAMME_SIM_CHECKERS_DIVERGENCE_H

#include "sim/world/cluster.h"

/* Returns NULL if all replicas have the same keys and elements, and no hint is left. All members must be running. */
const char *cluster_divergence(struct cluster *cluster);
/* Whether the node stores a hint, a redo record, or a log with entries. */
/* With `counts_log_records`, also any log record. Those go on for a while after the last write, as receipts expire. */
bool node_keeps_pending_writes(struct node *node, bool counts_log_records);

#endif
