/* Restores users, keyspaces, functions and shared settings, and reports those that still differ from the backup. It
 * never removes any. */
#ifndef GRAMME_CLI_RESTORE_SETTINGS_H
#define GRAMME_CLI_RESTORE_SETTINGS_H

#include "cli/backup/reader.h"
#include "cli/restore/sender.h"

enum settings_mode {
    SETTINGS_IGNORE,
    SETTINGS_COMPARE, /* in the backup's own cluster, a user may have been removed on purpose */
    SETTINGS_ADD,     /* sets only what the cluster lacks */
    SETTINGS_OVERWRITE,
};

struct restore_settings {
    struct restore *sender;
    const struct backup_reader *reader;
    enum settings_mode mode;
};

/* Sets the keyspaces, whose conflict rules apply to the restored keys. */
void restore_settings_before_keys(const struct restore_settings *settings);
/* Sets the budgets, which could have evicted a collection between its steps, and the users, who include the one that
 * the restore has logged in as. */
void restore_settings_after_keys(const struct restore_settings *settings);

#endif
