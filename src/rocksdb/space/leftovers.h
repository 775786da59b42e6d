/* Lets a node start on a disk that is full to the last byte. RocksDB writes a new MANIFEST before it opens, and only a
 * running node can delete data. */
#ifndef GRAMME_ROCKSDB_SPACE_LEFTOVERS_H
#define GRAMME_ROCKSDB_SPACE_LEFTOVERS_H

/* Deletes the files of a closed database that no start needs. Without its summaries, the node has to scan its data.
 * Does nothing if another process has the database open. */
void leftovers_delete(const char *folder, bool includes_summaries);

/* Makes room for deletions in the WAL of an open database. */
void leftovers_delete_summaries(const char *folder);
/* Sets a little space aside for the MANIFEST of an open database. Deleting a table needs an entry there. */
void leftovers_reserve_manifest(const char *folder);

#endif
