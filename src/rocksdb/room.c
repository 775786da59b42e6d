#include "rocksdb/room.h"

#include "base/numbers.h"
#include "rocksdb/wal/journal_files.h"
#include "rocksdb/space/compaction.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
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

void room_take_error(struct rocksdb_leaf *leaf, char *error) {
    if (error != NULL && !room_is_lacking(leaf->path, error)) {
        rocksdb_leaf_fail(leaf, error);
    } else {
        rocksdb_free(error);
    }
}

/* A compaction then takes at most a sixteenth of the disk. */
void room_fit_options(const char *folder, struct rocksdb_leaf_options *options) {
    enum { DISK_PARTS = 160, WRITE_BUFFER_BYTES_MIN = 512 * 1024 };
    char path[ROCKSDB_LEAF_PATH_BYTES];
    struct statvfs disk;
    (void)snprintf(path, sizeof(path), "%s", folder);
    if ((statvfs(folder, &disk) == 0 || statvfs(dirname(path), &disk) == 0) && disk.f_blocks > 0) {
        const uint64_t share = (uint64_t)disk.f_blocks * disk.f_frsize / DISK_PARTS;
        options->write_buffer_bytes = min_u64(options->write_buffer_bytes, max_u64(share, WRITE_BUFFER_BYTES_MIN));
    }
}

/* A file system that does not report its size counts as unlimited. */
static uint64_t free_bytes(const char *folder) {
    struct statvfs disk;
    return statvfs(folder, &disk) == 0 && disk.f_blocks > 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : INT64_MAX;
}

bool room_is_scarce(const char *folder) {
    enum { START_BYTES = 16 * 1024 * 1024 };
    return free_bytes(folder) < START_BYTES;
}

uint64_t room_for_tables(const struct rocksdb_leaf *leaf) {
    return max_u64(free_bytes(leaf->path), ROOM_MARGIN_BYTES) - ROOM_MARGIN_BYTES;
}

uint64_t room_for_rewrites(const struct rocksdb_leaf *leaf) {
    enum { BLOB_PARTS = 40 };
    const uint64_t bytes = rocksdb_leaf_sum(leaf, "rocksdb.live-blob-file-size");
    return min_u64(bytes, 2 * leaf->options.write_buffer_bytes + bytes / BLOB_PARTS);
}

bool room_pauses_compactions(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->compactions_lack_room[LEAF_OBJECTS]);
}

void room_note_failed_compaction(struct rocksdb_leaf *leaf) {
    enum { RETRY_MS = 15000 };
    leaf->compactions_retry_at = instant_after_ms(instant_now(), RETRY_MS);
}

/* RocksDB applies an option even if it cannot save it. A pause must not wait for space, because the compaction that
 * has failed may be holding all of it. */
static void switch_compactions(struct rocksdb_leaf *leaf) {
    static const char *const name = "disable_auto_compactions";
    if (pthread_mutex_trylock(&leaf->compactions_mutex) != 0) {
        return;
    }
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        const bool is_off = atomic_load(&leaf->compactions_lack_room[family]) ||
                            (family == LEAF_OBJECTS && atomic_load(&leaf->defers_compactions));
        const char *value = is_off ? "true" : "false";
        char *error = NULL;
        if (is_off != leaf->compactions_are_off[family] && !atomic_load(&leaf->failed) &&
            !atomic_load(&leaf->must_reopen) &&
            (is_off || room_is_available(leaf->path, 8 * (uint64_t)ROOM_MARGIN_BYTES))) {
            rocksdb_set_options_cf(leaf->database, leaf->families[family], 1, &name, &value, &error);
            leaf->compactions_are_off[family] = is_off;
            rocksdb_free(error);
        }
    }
    pthread_mutex_unlock(&leaf->compactions_mutex);
}

void rocksdb_leaf_resume_compactions(struct rocksdb_leaf *leaf) {
    atomic_store(&leaf->defers_compactions, false);
    switch_compactions(leaf);
}

/* The tables that a running compaction has written so far. They already occupy a part of the reserve. */
static uint64_t unfinished_bytes(const struct rocksdb_leaf *leaf) {
    uint64_t compactions = 0;
    uint64_t bytes = 0;
    rocksdb_property_int(leaf->database, "rocksdb.num-running-compactions", &compactions);
    DIR *folder = compactions == 0 ? NULL : opendir(leaf->path);
    if (folder == NULL) {
        return 0;
    }
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        const struct file_id file = file_id_of_path(entry->d_name);
        struct stat status;
        if (file.number != 0 && !file.is_blob && fstatat(dirfd(folder), entry->d_name, &status, 0) == 0) {
            bytes += (uint64_t)status.st_blocks * S_BLKSIZE;
        }
    }
    (void)closedir(folder);
    return bytes - min_u64(bytes, rocksdb_leaf_sum(leaf, "rocksdb.total-sst-files-size"));
}

static void measure_compactions(struct rocksdb_leaf *leaf) {
    const uint64_t version = rocksdb_leaf_sum(leaf, "rocksdb.current-super-version-number");
    for (int family = 0; family < LEAF_FAMILY_COUNT && version != leaf->measured_version; family++) {
        struct store_files files;
        store_files_init(&files, leaf, (enum leaf_family)family);
        leaf->compaction_bytes[family] = compaction_needed_bytes(leaf, &files);
        store_files_release(&files);
    }
    leaf->measured_version = version;
}

/* Returns the free space that compactions need, and notes whether they have it. RocksDB runs one at a time. Listing the
 * files is costly, so the usual size will do while the disk is far from full. */
static uint64_t reserve_for_compactions(struct rocksdb_leaf *leaf, const struct disk_space *space) {
    enum { FAR_GIB = 4, FAR_DATA_PARTS = 5 };
    const bool is_far =
        space->total_bytes == 0 || space->free_bytes > ((uint64_t)FAR_GIB << 30) + space->data_bytes / FAR_DATA_PARTS;
    const uint64_t unfinished = is_far ? 0 : unfinished_bytes(leaf);
    uint64_t reserve = is_far ? min_u64(space->data_bytes, compaction_usual_bytes(leaf)) : 0;
    if (!is_far) {
        measure_compactions(leaf);
    }
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        const uint64_t needed = is_far ? 0 : max_u64(leaf->compaction_bytes[family], unfinished) - unfinished;
        atomic_store(&leaf->compactions_lack_room[family],
                     needed > space->free_bytes || instant_now().ns < leaf->compactions_retry_at.ns);
        reserve = max_u64(reserve, needed);
    }
    return reserve;
}

static uint64_t engine_bytes(struct rocksdb_leaf *leaf, const struct disk_space *space) {
    const uint64_t rewrites = room_for_rewrites(leaf);
    return atomic_load(&leaf->journal.memory_bytes) + reserve_for_compactions(leaf, space) + rewrites -
           min_u64(rewrites, atomic_load(&leaf->rewritten_bytes));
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
        .data_bytes = rocksdb_leaf_file_bytes(leaf) + atomic_load(&leaf->journal.memory_bytes),
    };
    space.garbage_bytes = min_u64(space.data_bytes, atomic_load(&leaf->reclaim.garbage_bytes));
    space.engine_bytes = engine_bytes(leaf, &space);
    space.minimum_bytes =
        atomic_load(&leaf->journal.memory_bytes) + leaf->options.write_buffer_bytes + ROOM_MARGIN_BYTES;
    pthread_mutex_lock(&leaf->space_mutex);
    space.level = leaf->space.level;
    space.level = disk_space_level(&space);
    leaf->space = space;
    pthread_mutex_unlock(&leaf->space_mutex);
    const bool is_full = space.level >= SPACE_FULL;
    atomic_store(&leaf->is_full, is_full);
    if (space.level > SPACE_AMPLE) {
        atomic_store(&leaf->defers_compactions, false); /* a smaller level 0 needs a smaller reserve */
    }
    switch_compactions(leaf);
    /* Held segments must never be the reason for refusing writes. Each needs room for itself and for its tables. */
    if (memory_is_short || disk_space_until(&space, SPACE_FULL) <=
                               (uint64_t)leaf->options.held_segments * leaf->options.write_buffer_bytes) {
        journal_hold_flushes(&leaf->journal, (struct instant){0});
    }
    /* A disk that has become full gets one flush, because a segment's tables are smaller than the segment. */
    leaf->has_flushed_for_room = is_full && (leaf->has_flushed_for_room || journal_try_end_volume(&leaf->journal));
}
