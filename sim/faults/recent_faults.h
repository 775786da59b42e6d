/* Whether the simulator has given the nodes a reason to misjudge each other.
 *
 * Some excuses follow from what a node says, such as that a peer is unreachable. A bug that makes the node say so would
 * excuse its own results. Such an excuse therefore also needs a recent fault. A membership change or a planned
 * restart (sim/faults/planned_work.h) is none. The fault class `stop` is one, because its stops overlap and are cut
 * short. */
#ifndef GRAMME_SIM_FAULTS_RECENT_FAULTS_H
#define GRAMME_SIM_FAULTS_RECENT_FAULTS_H

#include "sim/world/cluster.h"
#include "sim/checkers/history.h"

/* Long enough to give up a silent connection and to dial again. */
enum { FAULT_RECOVERY_MS = 7000 };

/* True during a fault and for FAULT_RECOVERY_MS after it. Each call records the present faults in the history, so a run
 * must call this regularly, as sim/checkers/convergence.c does. */
bool faults_are_recent(const struct cluster *cluster, struct history *history);

/* Records which nodes may be unable to hear which others now. A run must call this regularly too. */
void silences_record(const struct cluster *cluster, struct history *history);
/* True while the speaker is paused or the network between the two nodes is faulty, and for FAULT_RECOVERY_MS after. */
bool silence_is_recent(const struct cluster *cluster, struct history *history, const struct node *listener,
                       const struct node *speaker);

/* Returns the range of the machines' clocks. When most clocks jump at once, a node keeps their former time until it
 * hears from its peers (links/clocks.h). So in a run with such jumps, the range includes the corrected clocks. */
struct clock_range corrected_clocks(const struct cluster *cluster);
/* Returns corrected_clocks() while faults are recent, and otherwise only the range of the machines' clocks. */
struct clock_range clocks_in_use(const struct cluster *cluster, struct history *history);

#endif
