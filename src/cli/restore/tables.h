/* Restores DynamoDB tables as a client would: it creates each table again, and writes its items. A backup is no
 * snapshot, so its indexes may disagree with its items. They are therefore not copied, but rebuilt by those writes. */
#ifndef GRAMME_CLI_RESTORE_TABLES_H
#define GRAMME_CLI_RESTORE_TABLES_H

#include "cli/restore/run.h"

/* Restores the table that the options name, or else all. Returns false if the cluster stopped answering. */
bool restore_tables(struct restore_run *run);

#endif
