/* Exports keys from a backup, so that the file has each transaction whole or not at all. The backup is made in a
 * folder beside the file, and is removed afterwards. */
#ifndef GRAMME_CLI_EXPORT_SNAPSHOT_KEYS_H
#define GRAMME_CLI_EXPORT_SNAPSHOT_KEYS_H

#include "cli/export/rdb_file.h"

/* Returns false, with a warning and without writing anything, if this user or this cluster can have no snapshot. Any
 * other failure fails the job. */
bool snapshot_keys_export(const struct address *address, struct rdb_file *file);

#endif
