#include "rocksdb/backup/staged_checkpoint.h"

#include "rocksdb/backup/files.h"
#include "rocksdb/backup/pinned_files.h"
#include "rocksdb/internal.h"

#include <stdio.h>

enum { IDLE_MS_MAX = 5 * 60 * 1000 };

struct staged_path {
    char text[ROCKSDB_LEAF_PATH_BYTES + 32];
};

static struct staged_path path_of(const struct rocksdb_leaf *leaf, const char *suffix) {
    struct staged_path path;
    (void)snprintf(path.text, sizeof(path.text), "%s/staged-backup%s", leaf->path, suffix);
    return path;
}

static void discard(struct rocksdb_leaf *leaf) {
    files_remove_folder(path_of(leaf, "").text);
    files_remove_folder(path_of(leaf, ".tmp").text); /* where RocksDB builds it */
    leaf->staged.id = 0;
    leaf->staged.delete_at.ns = UINT64_MAX;
}

bool staged_checkpoint_make(struct rocksdb_leaf *leaf, uint64_t id, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    pthread_mutex_lock(&leaf->staged.mutex);
    discard(leaf);
    const bool is_made = rocksdb_leaf_checkpoint(leaf, path_of(leaf, "").text, ret_error);
    leaf->staged.id = is_made ? id : 0;
    leaf->staged.delete_at = instant_after_ms(instant_now(), IDLE_MS_MAX);
    pthread_mutex_unlock(&leaf->staged.mutex);
    return is_made;
}

static uint64_t replaced_bytes(struct rocksdb_leaf *leaf) {
    return files_measure(path_of(leaf, "").text).unshared_bytes;
}

/* Returns whether there still is a checkpoint. */
static bool keep_unless(struct rocksdb_leaf *leaf, bool must_yield) {
    if (must_yield) {
        leaf->staged.cancelled_id = leaf->staged.id;
        discard(leaf);
    }
    return !must_yield;
}

static bool keep_or_cancel(void *self) {
    struct rocksdb_leaf *leaf = self;
    return leaf->staged.id != 0 && keep_unless(leaf, pinned_files_must_yield(leaf, replaced_bytes));
}

static bool keep_while_ample(void *self) {
    struct rocksdb_leaf *leaf = self;
    return keep_unless(leaf, rocksdb_leaf_space(leaf).level >= SPACE_LOW);
}

void staged_checkpoint_yield(struct rocksdb_leaf *leaf) {
    if (pthread_mutex_trylock(&leaf->staged.mutex) == 0) {
        (void)keep_or_cancel(leaf);
        pthread_mutex_unlock(&leaf->staged.mutex);
    }
}

bool staged_checkpoint_move(struct rocksdb_leaf *leaf, uint64_t id, const char *path, bool is_on_data_disk,
                            char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    pthread_mutex_lock(&leaf->staged.mutex);
    bool (*goes_on)(void *self) = is_on_data_disk ? keep_while_ample : keep_or_cancel;
    char *error = leaf->staged.id == id ? files_move_folder(path_of(leaf, "").text, path, goes_on, leaf) : NULL;
    const bool is_moved = leaf->staged.id == id && error == NULL;
    if (leaf->staged.id == id) {
        discard(leaf);
    }
    (void)snprintf(ret_error, ROCKSDB_LEAF_TEXT_BYTES, "%s",
                   leaf->staged.cancelled_id == id ? BACKUP_CANCELLED_ERROR
                   : error != NULL                 ? error
                                                   : "its checkpoint has expired, or another backup has replaced it");
    pthread_mutex_unlock(&leaf->staged.mutex);
    rocksdb_free(error);
    return is_moved;
}

void staged_checkpoint_delete_if_idle(struct rocksdb_leaf *leaf) {
    if (pthread_mutex_trylock(&leaf->staged.mutex) != 0) {
        return;
    }
    if (leaf->staged.delete_at.ns <= instant_now().ns) {
        discard(leaf);
    }
    pthread_mutex_unlock(&leaf->staged.mutex);
}
