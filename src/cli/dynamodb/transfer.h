/* `gramme import --table` and `gramme export --table`. Both report to the user, and leave the exit code in the job. */
#ifndef GRAMME_CLI_DYNAMODB_TRANSFER_H
#define GRAMME_CLI_DYNAMODB_TRANSFER_H

#include "cli/copy/losses.h"
#include "cli/remote/remote.h"

/* The table must exist. With `only_checks`, the items are read and validated, but not written. `losses` decides
 * whether the items that the table has may be deleted or overwritten. */
void table_import(struct remote *remote, struct losses *losses, const char *table, const char *source,
                  bool only_checks);
/* Writes a new export below the folder, which stands for the prefix in S3. A time of 0 is the present. */
void table_export(struct remote *remote, const char *table, const char *folder, uint64_t time_s);

#endif
