/* Saves what can still be read of a damaged table, so that the table can be removed (rocksdb/repair.h).
 *
 * The salvage compares two views of a key range: the database itself, and the "remainder", a read-only snapshot of it
 * without the damaged table. Wherever they differ, it writes the database's answer again as a new record. After that
 * the table contributes nothing. These writes change no answer, so a salvage that was interrupted can be repeated.
 *
 * A key that cannot be read is deleted. Otherwise an older value, or one whose deletion was in the damaged block, would
 * pass for the newest. Each loss is noted on disk before it happens (rocksdb/damage.h). */
#ifndef GRAMME_ROCKSDB_SALVAGE_H
#define GRAMME_ROCKSDB_SALVAGE_H

#include "rocksdb/tables.h"

/* A column family of a read-only database. */
struct snapshot {
    rocksdb_t *database;
    rocksdb_column_family_handle_t *family;
};

/* Both calls return NULL once their writes are durable, or an error to be freed. */
char *salvage_table(struct rocksdb_leaf *leaf, const struct table *table, struct snapshot remainder);
/* For damage that RocksDB reported without naming a table, as it does for large values: reads up to `records_max`
 * records from `from` on, and deletes those that cannot be read. */
char *salvage_values(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from, uint64_t records_max);

#endif
