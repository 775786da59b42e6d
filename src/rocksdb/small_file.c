#include "rocksdb/small_file.h"

#include "rocksdb/wal/journal_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { READ_BYTES = 64 * 1024 };

int small_file_read(const char *folder, const char *name, struct buffer *contents) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, name, "");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return errno;
    }
    ssize_t got;
    while ((got = read(file, buffer_reserve(contents, READ_BYTES), READ_BYTES)) > 0) {
        buffer_commit(contents, (size_t)got);
    }
    int error = got < 0 ? errno : 0;
    close(file);
    return error;
}

static int write_and_sync(int file, struct view contents) {
    for (size_t at = 0; at < contents.size;) {
        ssize_t written = write(file, contents.data + at, contents.size - at);
        if (written < 0) {
            return errno;
        }
        at += (size_t)written;
    }
    return fsync(file) == 0 ? 0 : errno;
}

int small_file_replace(const char *folder, const char *name, struct view contents) {
    char path[JOURNAL_FILE_PATH_BYTES];
    char temporary[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, name, "");
    journal_file_path(temporary, folder, name, ".new");
    int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0) {
        return errno;
    }
    int error = write_and_sync(file, contents);
    close(file);
    if (error == 0 && rename(temporary, path) != 0) {
        error = errno;
    }
    if (error != 0) {
        (void)unlink(temporary);
        return error;
    }
    return journal_sync_folder(folder);
}

int small_file_write_at(const char *folder, const char *name, size_t offset, struct view contents) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, name, "");
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0) {
        return errno;
    }
    int error = lseek(file, (off_t)offset, SEEK_SET) < 0 ? errno : write_and_sync(file, contents);
    close(file);
    return error;
}

int small_file_remove(const char *folder, const char *name) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, folder, name, "");
    if (unlink(path) != 0) {
        return errno == ENOENT ? 0 : errno;
    }
    return journal_sync_folder(folder);
}
