/* Tells whether a repository's newer backups can lack data that its older ones have, although no client deleted it. */
#ifndef GRAMME_CLI_BACKUP_HISTORY_H
#define GRAMME_CLI_BACKUP_HISTORY_H

#include "cli/backup/reader.h"
#include "cli/backup/repository.h"

struct manifest_values {
    struct view *items;
    size_t count;
};

/* That value of each node's manifest. A folder that another program has named after its time has none. */
struct manifest_values history_read_manifests(const struct stored_backup *backup, const char *name,
                                              struct arena *arena);
bool manifest_values_have(struct manifest_values values, struct view wanted);

/* A cluster that was created again can have its old ids, but every data folder gets a random store id. Adds a backup's
 * stores to those of the later backups. Returns false instead if they have none in common. */
bool history_extend(struct manifest_values *later, struct manifest_values stores, struct arena *arena);
bool history_reports_lost_data(const struct backup_reader *reader);

/* `reader` has the newest complete backup of the repository. Adds a finding if an older one may be the better choice.
 */
void history_check_newest(const char *path, const struct backup_reader *reader, struct restore_report *report,
                          struct job *job);

#endif
