#include "rocksdb/room.h"

#include "rocksdb/journal_files.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum { TRY_AGAIN_MS = 100 };

void room_pause(void) {
    const struct timespec pause = {.tv_nsec = TRY_AGAIN_MS * 1000 * 1000};
    (void)nanosleep(&pause, NULL);
}

bool room_is_exhausted(int number) {
    return number == ENOSPC || number == EDQUOT;
}

static bool ends_with_reason(struct view error, int number) {
    return view_ends_with(error, view_of_string(strerrordesc_np(number)));
}

/* RocksDB's C interface has only text: "IO error: While OPERATION: PATH: REASON". The path may contain any words, so
 * the operation is looked for before it, and the reason at the very end. */
bool room_is_lacking(const char *folder, const char *error) {
    struct view text = view_of_string(error);
    const char *path = strstr(error, folder);
    size_t operation_bytes = path == NULL ? text.size : (size_t)(path - error);
    return (ends_with_reason(text, ENOSPC) || ends_with_reason(text, EDQUOT)) &&
           memmem(error, operation_bytes, "sync", strlen("sync")) == NULL;
}

/* Some file systems allocate nothing until data is written, so the probe does both. */
bool room_is_available(const char *folder, uint64_t bytes) {
    static const uint8_t block[8192] = {1};
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, "space-probe", "");
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0) {
        return false;
    }
    (void)unlink(path);
    bool is_available = write(file, block, sizeof(block)) == sizeof(block) &&
                        !room_is_exhausted(posix_fallocate(file, 0, (off_t)bytes));
    close(file);
    return is_available;
}

struct disk_space rocksdb_leaf_space(struct rocksdb_leaf *leaf) {
    pthread_mutex_lock(&leaf->space_mutex);
    struct disk_space space = leaf->space;
    pthread_mutex_unlock(&leaf->space_mutex);
    if (atomic_load(&leaf->lacks_room) || atomic_load(&leaf->flush_lacks_room)) {
        space.level = SPACE_EXHAUSTED;
    }
    return space;
}

void rocksdb_leaf_look_for_room(struct rocksdb_leaf *leaf, bool memory_is_short) {
    struct statvfs disk;
    if (statvfs(leaf->path, &disk) != 0) {
        return;
    }
    struct disk_space space = {
        .total_bytes = (uint64_t)disk.f_blocks * disk.f_frsize,
        .free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize,
        .data_bytes = rocksdb_leaf_file_bytes(leaf),
        .engine_bytes =
            rocksdb_leaf_sum(leaf, "rocksdb.cur-size-all-mem-tables") + atomic_load(&leaf->journal.memory_bytes),
    };
    pthread_mutex_lock(&leaf->space_mutex);
    space.level = leaf->space.level;
    space.level = disk_space_level(&space);
    leaf->space = space;
    pthread_mutex_unlock(&leaf->space_mutex);
    const bool is_full = space.level >= SPACE_FULL;
    atomic_store(&leaf->is_full, is_full);
    /* Held segments must never be the reason for refusing writes. Each needs room for itself and for its tables. */
    if (memory_is_short || disk_space_until(&space, SPACE_FULL) <=
                               (uint64_t)leaf->options.held_segments * leaf->options.write_buffer_bytes) {
        journal_hold_flushes(&leaf->journal, (struct instant){0});
    }
    /* A disk that has become full gets one flush, because a segment's tables are smaller than the segment. */
    leaf->has_flushed_for_room = is_full && (leaf->has_flushed_for_room || journal_try_end_volume(&leaf->journal));
}
