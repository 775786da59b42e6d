/* Finds the records of release 0.2.0 that no node can serve: pages, their roots, and counters of elements. They can be
 * converted only from the merged copies of all nodes, which `gramme migrate` does (cli/migrate/migration.h). */
#ifndef GRAMME_SERVER_STORAGE_OLD_DATA_H
#define GRAMME_SERVER_STORAGE_OLD_DATA_H

#include "rocksdb/rocksdb_leaf.h"

/* A metadata record that exists while a migration of the folder is unfinished. */
#define OLD_DATA_MIGRATING_KEY VIEW("migrating")

/* Visits the name of each such object and hint, until `visit` returns false. It reads no tree nodes. */
enum leaf_status old_data_scan(struct leaf_port *port, bool (*visit)(void *self, struct view name), void *self);

/* Sets `*ret_is_needed` if the store has such records, or is in the middle of a migration. `leaf` is NULL
 * for a store in memory. */
enum leaf_status old_data_needs_migration(const struct rocksdb_leaf *leaf, struct leaf_port *port, bool *ret_is_needed);

#endif
