/* Checks that the members' disks have room for a restore, before it writes or deletes anything
 * (base/load/copy_space.h). */
#ifndef GRAMME_CLI_RESTORE_ADMISSION_H
#define GRAMME_CLI_RESTORE_ADMISSION_H

#include "cli/restore/run.h"

/* Returns false after it has added the reason to the report, or has failed the job. */
bool restore_admit(struct restore_run *run);

#endif
