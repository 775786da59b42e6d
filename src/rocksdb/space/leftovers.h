/* Lets a node start on a disk that is full to the last byte. RocksDB writes a new MANIFEST before it opens, and only a
 * running node can delete data. */
#ifndef GRAMME_ROCKSDB_SPACE_LEFTOVERS_H
#define GRAMME_ROCKSDB_SPACE_LEFTOVERS_H

#include <stdbool.h>

/* Deletes the files of a closed database that no start needs. Without its summaries, the node has to scan its data.
 * Does nothing if another process has the database open. */
void leftovers_delete(const char *folder, bool includes_summaries);

#endif
