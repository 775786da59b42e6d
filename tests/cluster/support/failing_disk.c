/* A disk that fails or dawdles, for tests: preloaded into a node (LD_PRELOAD), it looks into the file that FAILING_DISK
 * names at each call that matters. That file's first word says what the disk does from now on:
 *
 *      eio          fsync and fdatasync fail
 *      enospc       what is written to files finds no space
 *      tables N     what is written to RocksDB's tables fails with errno N; the journal works
 *      only TEXT    files with TEXT in their names find no space, and so does the node's probe for space
 *      kill N       the process is killed before its Nth write to a WAL segment
 *      full         it says that it has no room
 *      tight        it says that 1 GiB of its 10 GiB is free
 *      free N       it says that N KiB of its 10 GiB are free
 *      free N mount ... and no link or rename leads into an unfinished backup, as if that were on another mount
 *      slow         fsync and fdatasync take 50 ms longer
 *      crawl        ... and half a second
 *      free N slow  it is slow, and says that N KiB are free
 *
 * Anything else, or no file: it works. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { SLOW_NS = 50 * 1000 * 1000, CRAWL_NS = 500 * 1000 * 1000 };

#define REAL(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))

enum { STATE_BYTES = 32 };

static void read_state(char state[STATE_BYTES]) {
    const char *path = getenv("FAILING_DISK");
    int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    memset(state, 0, STATE_BYTES);
    if (file >= 0) {
        (void)!read(file, state, STATE_BYTES - 1);
        close(file);
    }
}

static bool starts_with(const char *state, const char *how) {
    return strncmp(state, how, strlen(how)) == 0;
}

static bool is_table(const char *path) {
    const char *name = strrchr(path, '/');
    return strstr(name, ".sst") || strstr(name, ".blob") || strstr(name, "flushed.") || strstr(name, "space-probe");
}

/* The errno of a write, or 0. Sockets, pipes and event descriptors have no path, and the log on the standard streams is
 * to be read. */
static int write_error(int file) {
    char link[32];
    char path[512] = {0};
    char state[STATE_BYTES];
    int number = 0;
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
    bool has_path = file > STDERR_FILENO && readlink(link, path, sizeof(path) - 1) > 0 && path[0] == '/';
    if (!has_path || (strncmp(path, "/dev/", 5) == 0 && strncmp(path, "/dev/shm/", 9) != 0)) {
        return 0;
    }
    read_state(state);
    if (sscanf(state, "tables %d", &number) == 1) {
        return is_table(path) ? number : 0;
    }
    static _Atomic int wal_writes;
    if (sscanf(state, "kill %d", &number) == 1 && strstr(path, ".journal") != NULL && ++wal_writes >= number) {
        kill(getpid(), SIGKILL);
    }
    if (strncmp(state, "only ", 5) == 0) {
        const char *name = strrchr(path, '/');
        return strstr(name, state + 5) || strstr(name, "space-probe") ? ENOSPC : 0;
    }
    return strncmp(state, "enospc", 6) == 0 ? ENOSPC : 0;
}

static int sync_by(int (*sync)(int), int file) {
    char state[STATE_BYTES];
    read_state(state);
    if (starts_with(state, "eio")) {
        errno = EIO;
        return -1;
    }
    if (starts_with(state, "slow") || (starts_with(state, "free ") && strstr(state, " slow") != NULL)) {
        nanosleep(&(struct timespec){.tv_nsec = SLOW_NS}, NULL);
    }
    if (starts_with(state, "crawl")) {
        nanosleep(&(struct timespec){.tv_nsec = CRAWL_NS}, NULL);
    }
    return sync(file);
}

int fsync(int file) {
    return sync_by(REAL(fsync), file);
}

int fdatasync(int file) {
    return sync_by(REAL(fdatasync), file);
}

#define UNLESS_FULL(file, call)                                                                                        \
    int error = write_error(file);                                                                                     \
    if (error != 0) {                                                                                                  \
        errno = error;                                                                                                 \
        return -1;                                                                                                     \
    }                                                                                                                  \
    return call

ssize_t write(int file, const void *bytes, size_t size) {
    UNLESS_FULL(file, REAL(write)(file, bytes, size));
}

ssize_t pwrite(int file, const void *bytes, size_t size, off_t offset) {
    UNLESS_FULL(file, REAL(pwrite)(file, bytes, size, offset));
}

ssize_t pwrite64(int file, const void *bytes, size_t size, off64_t offset) {
    UNLESS_FULL(file, REAL(pwrite64)(file, bytes, size, offset));
}

ssize_t writev(int file, const struct iovec *parts, int count) {
    UNLESS_FULL(file, REAL(writev)(file, parts, count));
}

static bool crosses_mounts(const char *from, const char *to) {
    char state[STATE_BYTES];
    read_state(state);
    errno = EXDEV;
    return strstr(state, " mount") && strstr(to, ".partial-") && !strstr(from, ".partial-");
}

int link(const char *from, const char *to) {
    return crosses_mounts(from, to) ? -1 : REAL(link)(from, to);
}

int rename(const char *from, const char *to) {
    return crosses_mounts(from, to) ? -1 : REAL(rename)(from, to);
}

int statvfs(const char *path, struct statvfs *disk) {
    int status = REAL(statvfs)(path, disk);
    char state[STATE_BYTES];
    read_state(state);
    if (status == 0 && starts_with(state, "full")) {
        disk->f_bavail = 0;
    } else if (status == 0 && starts_with(state, "tight")) {
        disk->f_bavail = disk->f_bfree = (1UL << 30) / disk->f_frsize;
        disk->f_blocks = 10 * disk->f_bfree;
    } else if (status == 0 && starts_with(state, "free ")) {
        disk->f_bavail = disk->f_bfree = (strtoul(state + strlen("free "), NULL, 10) << 10) / disk->f_frsize;
        disk->f_blocks = (10UL << 30) / disk->f_frsize;
    }
    return status;
}
