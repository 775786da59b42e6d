/* A node's backup usually copies nothing on the data disk, but *pins* the store's files: their space stays in use after
 * a compaction has replaced them. This applies the rules of base/load/copy_space.h to that space. */
#ifndef GRAMME_ROCKSDB_BACKUP_PINNED_FILES_H
#define GRAMME_ROCKSDB_BACKUP_PINNED_FILES_H

#include "rocksdb/rocksdb_leaf.h"

#define BACKUP_CANCELLED_ERROR "the node has cancelled it, because its disk is low on space; free or add space"

enum backup_place { BACKUP_ON_OTHER_DISK, BACKUP_LINKED, BACKUP_COPIED_ON_DATA_DISK };

/* The folder is the backup's own, and is still empty. */
enum backup_place pinned_files_place(const struct rocksdb_leaf *leaf, const char *folder);
/* Whether the data disk has room for what the backup writes to it now. */
bool pinned_files_admit(struct rocksdb_leaf *leaf, enum backup_place place, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]);
/* Whether an unfinished backup must be cancelled. `measure` returns the bytes that this would free. */
bool pinned_files_must_yield(struct rocksdb_leaf *leaf, uint64_t (*measure)(struct rocksdb_leaf *leaf));
/* Cancels those that must be. It does not wait for a backup that is at work, which checks for itself. */
void pinned_files_yield(struct rocksdb_leaf *leaf);

#endif
