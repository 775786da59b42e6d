/* Compares what a node knows without reading its data (shared/summary.h, replica/due.h) with its disk. A scrub repairs
 * most such mistakes, so the final checks alone would miss them. The checks return NULL or a description. */
#ifndef GRAMME_SIM_CHECKERS_SUMMARY_CHECK_H
#define GRAMME_SIM_CHECKERS_SUMMARY_CHECK_H

#include "sim/world/cluster.h"

/* While the node is down: compacts its summary log, cuts it short or leaves it alone, depending on its next run id. */
void summary_disturb_log(struct node *node);
/* Just after the node's shards have been created. */
const char *summary_check_start(struct node *node);
/* When everything that the node has written is on its disk. */
const char *summary_check_expired_counts(struct node *node);
const char *summary_check_unflushed_counts(struct node *node);

#endif
