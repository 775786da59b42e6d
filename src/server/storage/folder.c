#include "server/storage/folder.h"

#include "server/config/config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <ftw.h>

enum { PATH_SIZE = CONFIG_PATH_SIZE + 512 };

/* A colon alone proves nothing, because people name folders after the time of day. */
bool path_is_remote(struct view path) {
    static const char *const schemes[] = {"s3", "sftp", "rest", "b2", "gs", "azure", "swift", "rclone"};
    const size_t colon = view_find(path, ':');
    if (colon == 0 || colon >= view_find(path, '/')) {
        return false;
    }
    const struct view scheme = view_trimmed(view_truncated(path, colon));
    bool is_remote = view_starts_with(view_from(path, colon), VIEW(":/")) || view_find(scheme, '@') < scheme.size;
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        is_remote = is_remote || view_equal_ignoring_case(scheme, view_of_string(schemes[i]));
    }
    return is_remote;
}

bool folder_make(const char *path) {
    char part[CONFIG_PATH_SIZE];
    size_t size = strlen(path);
    if (size == 0 || size >= sizeof(part)) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(part, path, size + 1);
    for (size_t index = 1; index <= size; index++) {
        if (path[index] == '/' || path[index] == '\0') {
            part[index] = '\0';
            if (mkdir(part, 0700) != 0 && errno != EEXIST) {
                return false;
            }
            part[index] = path[index];
        }
    }
    return true;
}

/* The parent of a plain name is ".". False with errno if the path is too long. */
static bool parent_of(const char *path, char ret_parent[PATH_SIZE]) {
    char copy[PATH_SIZE];
    if (snprintf(copy, sizeof(copy), "%s", path) >= PATH_SIZE) {
        errno = ENAMETOOLONG;
        return false;
    }
    (void)snprintf(ret_parent, PATH_SIZE, "%s", dirname(copy));
    return true;
}

bool folder_make_parent(const char *path) {
    char parent[PATH_SIZE];
    return parent_of(path, parent) && folder_make(parent);
}

bool folder_has_entries(const char *path) {
    DIR *folder = opendir(path);
    const struct dirent *entry;
    bool has_any = false;
    while (folder != NULL && !has_any && (entry = readdir(folder)) != NULL) {
        const char *name = entry->d_name;
        has_any = strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0;
    }
    if (folder != NULL) {
        closedir(folder);
    }
    return has_any;
}

static bool sync_one(int folder, const char *path, int flags) {
    int descriptor = openat(folder, path, flags | O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    bool is_synced = fsync(descriptor) == 0;
    int error = errno;
    close(descriptor);
    errno = error;
    return is_synced;
}

bool folder_sync(const char *path) {
    DIR *folder = opendir(path);
    if (folder == NULL) {
        return false;
    }
    bool is_synced = true;
    for (const struct dirent *entry; is_synced && (entry = readdir(folder)) != NULL;) {
        struct stat about;
        is_synced = fstatat(dirfd(folder), entry->d_name, &about, 0) == 0 &&
                    (!S_ISREG(about.st_mode) || sync_one(dirfd(folder), entry->d_name, 0));
    }
    is_synced = is_synced && fsync(dirfd(folder)) == 0;
    int error = errno;
    closedir(folder);
    errno = error;
    return is_synced;
}

bool folder_sync_parent(const char *path) {
    char parent[PATH_SIZE];
    return parent_of(path, parent) && sync_one(AT_FDCWD, parent, O_DIRECTORY);
}

bool folder_write_file(const char *path, struct view bytes) {
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (descriptor < 0) {
        return false;
    }
    bool is_written = true;
    while (is_written && bytes.size > 0) {
        ssize_t count = write(descriptor, bytes.data, bytes.size);
        is_written = count > 0 || (count < 0 && errno == EINTR);
        bytes = count > 0 ? view_slice(bytes, (size_t)count, bytes.size - (size_t)count) : bytes;
    }
    is_written = is_written && fsync(descriptor) == 0;
    int error = errno;
    close(descriptor);
    errno = error;
    return is_written;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *position) {
    (void)status;
    (void)kind;
    (void)position;
    return remove(path);
}

bool folder_remove(const char *path) {
    enum { OPEN_FOLDERS_MAX = 8 };
    return nftw(path, remove_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS) == 0;
}

/* Not every file system knows how not to replace (rename(2): EINVAL; NFS, for one). But a folder takes the place of an
 * empty one, and who could make that has the name. */
bool folder_rename(const char *from, const char *to) {
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) {
        return true;
    }
    if ((errno != EINVAL && errno != ENOSYS) || mkdir(to, 0700) != 0) {
        return false;
    }
    if (rename(from, to) == 0) {
        return true;
    }
    int error = errno;
    (void)rmdir(to);
    errno = error;
    return false;
}
