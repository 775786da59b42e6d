/* Writes the live records of a file again, so that the whole file becomes garbage.
 *
 * RocksDB's own collector of blob files always takes the oldest ones, even if they have no garbage.
 *
 * A rewrite changes no value. Each record is read and written under `memtable_mutex`, which every change to the tables
 * holds, and an entry in the WAL counts as newer than any table. */
#ifndef GRAMME_ROCKSDB_SPACE_REWRITE_H
#define GRAMME_ROCKSDB_SPACE_REWRITE_H

#include "rocksdb/space/store_files.h"

/* Zeroed except for the first three fields. Records of several files share a new file. */
struct rewrite {
    struct rocksdb_leaf *leaf;
    enum leaf_family family;
    struct view slice_ends; /* no new table spans two slices (slices.h); may be empty */
    uint32_t slice;         /* of the current batch */
    bool is_locked;
    bool has_failed;        /* after an error, for lack of space, or because the store is closing */
    uint64_t written_bytes; /* by all batches */
    uint64_t batch_bytes;
    struct instant batch_deadline;
    uint64_t room_bytes; /* for the current batch */
};

void rewrite_blob_file(struct rewrite *rewrite, struct file_id id);
void rewrite_table(struct rewrite *rewrite, const struct store_file *table);
/* Writes the key's value again, or a deletion if the key has none. */
void rewrite_key(struct rewrite *rewrite, struct view key);
/* Returns whether all records were rewritten, and are durable. */
bool rewrite_finish(struct rewrite *rewrite);

#endif
