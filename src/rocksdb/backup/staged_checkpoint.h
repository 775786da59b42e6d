/* A checkpoint that waits inside the data folder until a backup has found its cut (store/backup_cut.h). It consists of
 * hard links, so it is quick to make and to repeat, even if the backup then goes to another disk.
 *
 * A node has at most one. It is deleted when another replaces it, after five idle minutes, after a restart, and when
 * clients need its space (pinned_files.h). */
#ifndef GRAMME_ROCKSDB_BACKUP_STAGED_CHECKPOINT_H
#define GRAMME_ROCKSDB_BACKUP_STAGED_CHECKPOINT_H

#include "rocksdb/rocksdb_leaf.h"

#include <pthread.h>

struct staged_checkpoint {
    pthread_mutex_t mutex;
    uint64_t id;              /* 0: none */
    uint64_t cancelled_id;    /* of the last one that has yielded its space */
    struct instant delete_at; /* 0 at the start, because an earlier process may have left one */
};

/* Both block, and may be called from any thread. `id` is not 0, and `path` is a new folder. */
bool staged_checkpoint_make(struct rocksdb_leaf *leaf, uint64_t id, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]);
bool staged_checkpoint_move(struct rocksdb_leaf *leaf, uint64_t id, const char *path, bool is_on_data_disk,
                            char ret_error[ROCKSDB_LEAF_TEXT_BYTES]);
void staged_checkpoint_delete_if_idle(struct rocksdb_leaf *leaf);
void staged_checkpoint_yield(struct rocksdb_leaf *leaf);

#endif
