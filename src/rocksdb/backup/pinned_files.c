#include "rocksdb/backup/pinned_files.h"

#include "rocksdb/internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

bool pinned_files_share_disk(const struct rocksdb_leaf *leaf, const char *folder) {
    struct stat store;
    struct stat other;
    return stat(leaf->path, &store) == 0 && stat(folder, &other) == 0 && store.st_dev == other.st_dev;
}

/* Earlier backups need no room of their own, because all that they can still pin is among the present files. */
bool pinned_files_admit(struct rocksdb_leaf *leaf, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    const struct disk_space space = rocksdb_leaf_space(leaf);
    const uint64_t room = disk_space_until(&space, SPACE_LOW);
    (void)snprintf(ret_error, ROCKSDB_LEAF_TEXT_BYTES,
                   "a backup on the data disk can grow to %" PRIu64 " MiB, and copies may use %" PRIu64
                   " MiB; choose another disk, or use 'gramme backup --to'",
                   space.data_bytes >> 20, room >> 20);
    return space.data_bytes < room;
}

/* A backup that pins little goes on, because an operator wants one before deleting anything from a full node. */
bool pinned_files_must_yield(struct rocksdb_leaf *leaf, uint64_t (*measure)(struct rocksdb_leaf *leaf)) {
    enum { CLIENTS_ROOM_DIVISOR = 4, BYTES_MIN = 1024 * 1024 };
    const struct disk_space space = rocksdb_leaf_space(leaf);
    return space.level >= SPACE_LOW &&
           measure(leaf) > BYTES_MIN + disk_space_until(&space, SPACE_FULL) / CLIENTS_ROOM_DIVISOR;
}

void pinned_files_yield(struct rocksdb_leaf *leaf) {
    snapshots_yield(leaf);
    staged_checkpoint_yield(leaf);
}
