/* Judges the age of the cluster's last backup (core_set_backup_times()). Each node does so by itself, and gossips
 * nothing. */
#ifndef GRAMME_CORE_ADMIN_BACKUP_AGE_H
#define GRAMME_CORE_ADMIN_BACKUP_AGE_H

#include "base/figure.h"

struct shard;

/* Returns the detail of the finding `backup-overdue`, or NULL if no backup is overdue. */
const char *backup_age_problem(const struct shard *shard);
void backup_age_figures(const struct shard *shard, const struct figure_list *list);

#endif
