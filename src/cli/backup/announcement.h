/* Tells the cluster that it has been backed up, for its metrics and the finding `backup-overdue`. */
#ifndef GRAMME_CLI_BACKUP_ANNOUNCEMENT_H
#define GRAMME_CLI_BACKUP_ANNOUNCEMENT_H

#include "cli/address.h"
#include "cli/remote/job.h"
#include "wire/health/backup_report.h"

/* `command` is the one that made the backup, because a backup's user may run no other. `cut_at_ms` is monotonic. A
 * failure is only a warning, because the backup is good anyway. */
void backup_announce(struct job *job, const struct address *address, struct view command, enum backup_outcome outcome,
                     int64_t cut_at_ms);

#endif
