#include "rocksdb/backup/pinned_files.h"

#include "rocksdb/internal.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Only an attempt shows it, because no link crosses a mount, even within one file system. */
static bool can_link_into(const struct rocksdb_leaf *leaf, const char *folder) {
    char from[PATH_MAX];
    char to[PATH_MAX];
    (void)snprintf(from, sizeof(from), "%s/CURRENT", leaf->path);
    (void)snprintf(to, sizeof(to), "%s/link-probe", folder);
    return link(from, to) == 0 && unlink(to) == 0;
}

enum backup_place pinned_files_place(const struct rocksdb_leaf *leaf, const char *folder) {
    struct stat store;
    struct stat other;
    if (stat(leaf->path, &store) != 0 || stat(folder, &other) != 0 || store.st_dev != other.st_dev) {
        return BACKUP_ON_OTHER_DISK;
    }
    return can_link_into(leaf, folder) ? BACKUP_LINKED : BACKUP_COPIED_ON_DATA_DISK;
}

/* Links take no space, but on a low disk they would keep deletions from freeing any. */
bool pinned_files_admit(struct rocksdb_leaf *leaf, enum backup_place place, char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    const struct disk_space space = rocksdb_leaf_space(leaf);
    const uint64_t room = disk_space_until(&space, SPACE_LOW);
    if (place == BACKUP_LINKED && room == 0) {
        (void)snprintf(ret_error, ROCKSDB_LEAF_TEXT_BYTES,
                       "the data disk is low on space; delete older backups from it, or use 'gramme backup --to'");
        return false;
    }
    if (place == BACKUP_COPIED_ON_DATA_DISK && room <= space.data_bytes) {
        (void)snprintf(ret_error, ROCKSDB_LEAF_TEXT_BYTES,
                       "that folder takes no hard links, so the backup needs %" PRIu64
                       " MiB of the data disk, where copies may use %" PRIu64
                       " MiB; choose another folder, or use 'gramme backup --to'",
                       space.data_bytes >> 20, room >> 20);
        return false;
    }
    return true;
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
