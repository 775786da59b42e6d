/* Ends excuses (sim/checkers/excuses.h). A few times each simulated second it looks at the disks, and closes the
 * windows of each key that has converged:
 *
 *   - all owners hold the same records of the key, durably, and no other node holds a copy or a hint;
 *   - no change of members is under way, and no client is writing the key;
 *   - no log has a write of it, and no write in doubt can still arrive or be replayed;
 *   - every node that is up knows of the latest flush.
 *
 * The clients' expectations then restart from what the replicas agreed on. Whether that state is a rightful one is for
 * the account to judge (sim/checkers/account.h). Looking changes nothing in the cluster, so it leaves a seed's trace as
 * it is.
 */
#ifndef GRAMME_SIM_CHECKERS_CONVERGENCE_H
#define GRAMME_SIM_CHECKERS_CONVERGENCE_H

#include "sim/checkers/account.h"

struct convergence {
    struct cluster *cluster;
    struct history *history;
    struct account *account;
    struct world_event look;
};

void convergence_init(struct convergence *convergence, struct cluster *cluster, struct history *history,
                      struct account *account);
void convergence_release(struct convergence *convergence);

#endif
