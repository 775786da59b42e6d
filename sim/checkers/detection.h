/* Verdicts of death about live nodes (G13). One is excused only if the node has just been paused, or the network
 * between the two has just been faulty. */
#ifndef GRAMME_SIM_CHECKERS_DETECTION_H
#define GRAMME_SIM_CHECKERS_DETECTION_H

#include "shared/trace.h"
#include "sim/checkers/history.h"
#include "sim/world/cluster.h"

/* False, and a sentence, when the record is a verdict that may not be. */
bool detection_holds(const struct cluster *cluster, struct history *history, const struct node *observer,
                     const struct trace_record *record, char *sentence, size_t sentence_bytes);

#endif
