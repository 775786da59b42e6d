/* Converts the pages and counters of release 0.2.0 in the data folders of a stopped cluster.
 *
 * A page's elements get dots that come from their names. A replica that had missed a write, and converted only its own
 * copy, would therefore seem to have removed that element. So each key is converted once, from the copies, hints and
 * redo records of all folders, and all its replicas get the same result.
 *
 *      MARK      each folder gets the record "migrating", and the latest data format
 *      CONVERT   each key's new tree nodes go to its replicas, and then its new record
 *      CLEAN     the pages and the keys' hints are deleted, and redo records lose their old values
 *      UNMARK    "migrating" is deleted
 *
 * A phase begins when the one before it is durable in every folder.
 *
 * Invariants:
 * - No node starts on a folder between MARK and UNMARK (server/storage/old_data.h).
 * - A converted record supersedes every copy that it was made from: merging them gives the converted record again. So a
 *   migration that was killed can simply be repeated, and converts nothing twice. */
#ifndef GRAMME_CLI_MIGRATE_MIGRATION_H
#define GRAMME_CLI_MIGRATE_MIGRATION_H

#include "cli/migrate/folders.h"

/* Returns how many keys it has converted. A failure is the job's. The report names the keys that have lost elements to
 * damage. */
uint64_t migration_run(struct data_folders *folders, struct restore_report *report);

#endif
