/* A restore copies keys, but not users or keyspaces. This module reports those of the backed-up cluster that the new
 * cluster lacks. Users and keyspaces that were set by command exist only in the data, so they count as missing.
 * Keyspaces from a configuration file are only noted. */
#ifndef GRAMME_CLI_RESTORE_SETTINGS_H
#define GRAMME_CLI_RESTORE_SETTINGS_H

#include "cli/backup_reader.h"
#include "cli/restore.h"

void restore_settings_compare(struct restore *restore, const struct backup_reader *reader,
                              struct restore_report *report);

#endif
