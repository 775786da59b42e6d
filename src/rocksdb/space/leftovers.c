#include "rocksdb/space/leftovers.h"

#include "rocksdb/wal/journal_files.h"
#include "rocksdb/small_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#define SUMMARIES "summaries"

static bool is_leftover(const char *name) {
    static const char *const patterns[] = {"LOG",   "LOG.old.*", "OPTIONS-*", "*.dbtmp",
                                           "*.new", "flushed.?", "ingested"};
    for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++) {
        if (fnmatch(patterns[i], name, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* After a crash, the MANIFEST still has the space that RocksDB allocated beyond its end. */
static void trim(int folder, const char *name) {
    const int file = openat(folder, name, O_WRONLY | O_CLOEXEC);
    if (file >= 0) {
        (void)!ftruncate(file, lseek(file, 0, SEEK_END));
        (void)close(file);
    }
}

void leftovers_delete_summaries(const char *folder) {
    (void)small_file_remove(folder, SUMMARIES);
}

void leftovers_reserve_manifest(const char *folder) {
    enum { RESERVED_BYTES = 8192 };
    struct buffer current = {0};
    char path[JOURNAL_FILE_PATH_BYTES];
    if (small_file_read(folder, "CURRENT", &current) == 0) {
        buffer_truncate(&current, view_find(buffer_view(&current), '\n'));
        buffer_append_byte(&current, 0);
        journal_file_path(path, folder, (const char *)buffer_view(&current).data, "");
        const int file = open(path, O_WRONLY | O_CLOEXEC);
        if (file >= 0) {
            (void)fallocate(file, FALLOC_FL_KEEP_SIZE, lseek(file, 0, SEEK_END), RESERVED_BYTES);
            (void)close(file);
        }
    }
    buffer_release(&current);
}

void leftovers_delete(const char *folder, bool includes_summaries) {
    DIR *entries = opendir(folder);
    if (entries == NULL) {
        return;
    }
    const int lock = openat(dirfd(entries), "LOCK", O_RDWR | O_CLOEXEC);
    const bool is_locked = lock >= 0 && fcntl(lock, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0;
    for (const struct dirent *entry; is_locked && (entry = readdir(entries)) != NULL;) {
        if (is_leftover(entry->d_name) || (includes_summaries && strcmp(entry->d_name, SUMMARIES) == 0)) {
            (void)unlinkat(dirfd(entries), entry->d_name, 0);
        } else if (fnmatch("MANIFEST-*", entry->d_name, 0) == 0) {
            trim(dirfd(entries), entry->d_name);
        }
    }
    if (lock >= 0) {
        (void)close(lock);
    }
    (void)closedir(entries);
}
