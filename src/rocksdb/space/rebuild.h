/* Rebuilds the tables of a family whose level 0 is too large to be compacted in the free space.
 *
 * RocksDB compacts all overlapping tables of level 0 in one step, and each flushed table spans all keys. Its C API can
 * remove only the oldest table. A rebuild therefore has two phases:
 *
 * 1. It moves the live records of each table to level 0, oldest first, and deletes the table. Each new table stays
 *    within one slice of the keys (slices.h), and so do the tables that the WAL is flushed to meanwhile.
 * 2. It merges one slice at a time into the last level.
 *
 * Invariant: a table is deleted only when its live records are durable elsewhere, and when no older table is left for
 * its deletions to hide. A rebuild can thus stop at any point, and the next one starts from the tables that it finds.
 */
#ifndef GRAMME_ROCKSDB_SPACE_REBUILD_H
#define GRAMME_ROCKSDB_SPACE_REBUILD_H

#include "rocksdb/space/store_files.h"

/* Whether compactions of these files do not fit now, but would after a rebuild. */
bool rebuild_is_useful(const struct rocksdb_leaf *leaf, const struct store_files *files);
/* Does nothing unless a rebuild is useful. Only the collector's thread calls this. */
void rebuild_run(struct rocksdb_leaf *leaf, enum leaf_family family);
/* One step of the first phase. Returns whether the records were moved; RocksDB may still refuse to delete the table. */
bool rebuild_move_table(struct rocksdb_leaf *leaf, enum leaf_family family, const struct store_file *table);

#endif
