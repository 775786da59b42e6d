/* Takes backups while the bank (sim/bank.h) runs. If a backup has all members, and its cut is called consistent, then
 * the accounts of each branch must add up to zero in it. */
#ifndef GRAMME_SIM_BANK_BACKUPS_H
#define GRAMME_SIM_BANK_BACKUPS_H

#include "sim/backup.h"

struct run;
struct run_options;

struct bank_backups {
    struct sim_backup backup;
    struct world_event next;
    struct rng rng;
};

/* Starts them in half of the runs that have a bank. */
void bank_backups_start(struct run *run, const struct run_options *options);
void bank_backups_stop(struct run *run);

#endif
