/* Turns the journal's volumes into tables, one after the other: sorted once, written as a finished file for each family
 * of records, and taken in by RocksDB. Large values go through RocksDB's own memory, which puts them into files of
 * their own. Done twice it gives the same, so a volume that a crash interrupts is read and flushed again. */
#ifndef GRAMME_ROCKSDB_FLUSH_H
#define GRAMME_ROCKSDB_FLUSH_H

#include "rocksdb/internal.h"

/* All volumes that are ended, on the caller's thread; false after a failure of the leaf. While the disk has no room it
 * waits for some, until rocksdb_leaf_give_up(). */
bool flush_waiting(struct rocksdb_leaf *leaf);
/* The body of the thread that does so while the leaf is open. */
void *flush_main(void *leaf);

/* Moves a finished table into the database. Returns NULL, or an error to be freed. */
char *flush_ingest_file(struct rocksdb_leaf *leaf, enum leaf_family family, const char *path);
/* Likewise for a batch, which goes through RocksDB's memtable. */
char *flush_write_batch(struct rocksdb_leaf *leaf, enum leaf_family family, rocksdb_writebatch_t *batch);
/* The caller has locked `memtable_mutex` and written to RocksDB's memtable, with the result `error`. */
char *flush_and_unlock_memtable(struct rocksdb_leaf *leaf, enum leaf_family family, char *error);
/* About the size of the tables that this segment and all older ones would become if they were flushed together. */
uint64_t flush_table_bytes(const struct journal_volume *newest);
/* Asks for a restart if RocksDB has stopped for lack of space (room.h). */
void flush_halt_if_there_is_room(struct rocksdb_leaf *leaf);

#endif
