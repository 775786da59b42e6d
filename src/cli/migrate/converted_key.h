/* Builds the new record and tree of one key, and writes them to its replicas. Memory is bounded by one step. */
#ifndef GRAMME_CLI_MIGRATE_CONVERTED_KEY_H
#define GRAMME_CLI_MIGRATE_CONVERTED_KEY_H

#include "cli/migrate/folders.h"
#include "cli/restore/pages.h"

/* `key` has all copies, and lives in the arena. The tree has a new generation, so the old records stay valid until the
 * new one replaces them. A node deletes the tree nodes that no record names when it next starts. */
void converted_key_write(struct data_folders *folders, struct backup_key *key, struct page_places orphans,
                         struct arena *arena);

#endif
