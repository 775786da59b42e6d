#include "rocksdb/file_calls.h"

#include "base/view.h"

#include <dlfcn.h>
#include <errno.h>
#include <linux/fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>

/* <unistd.h> and <fcntl.h> are not included, because they define pread() and open() inline in a fortified build. */
int open(const char *path, int flags, ...);
int openat(int folder, const char *path, int flags, ...);
int close(int file);
int unlink(const char *path);
int unlinkat(int folder, const char *path, int flags);
ssize_t pread(int file, void *to, size_t bytes, off_t offset);
ssize_t readahead(int file, off_t offset, size_t bytes);
long syscall(long number, ...);

/* The C library's second name for close(), and the linker's names for the bounds of this program's code. */
int library_close(int file) __asm__("__close");
extern const char program_start[] __asm__("__executable_start");
extern const char program_end[] __asm__("etext");

enum { READ_BYTES_MAX = 128 * 1024 }; /* copying and checking more would delay the shard's other clients */

static thread_local bool avoids_disk;
static thread_local struct read_trace *traced;
static thread_local bool discards_info_log;

void file_calls_avoid_disk(bool is_on) {
    avoids_disk = is_on;
}

void file_calls_trace(struct read_trace *trace) {
    traced = trace;
}

void file_calls_discard_info_log(bool is_on) {
    discards_info_log = is_on;
}

/* RocksDB is the only library that opens tables or asks for free space. */
static bool is_in_library(const void *code) {
    return (uintptr_t)code < (uintptr_t)program_start || (uintptr_t)code >= (uintptr_t)program_end;
}

static int fail_with(int error) {
    errno = error;
    return -1;
}

/* Stores the definition that this module's hides in `function`, which points to a function pointer. */
static void find_hidden(const char *name, void *function) {
    const void *address = dlsym(RTLD_NEXT, name);
    memcpy(function, (const void *)&address, sizeof(address));
}

__attribute__((noinline)) int open(const char *path, int flags, ...) {
    if ((flags & ~O_CLOEXEC) == O_RDONLY && is_in_library(__builtin_return_address(0)) &&
        file_id_of_path(path).number != 0) {
        return avoids_disk ? fail_with(EAGAIN) : descriptors_open(path);
    }
    va_list arguments;
    va_start(arguments, flags);
    const mode_t mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);
    const bool is_discarded = discards_info_log && view_ends_with(view_of_string(path), VIEW("/LOG"));
    return is_discarded ? memfd_create("LOG", MFD_CLOEXEC) : openat(AT_FDCWD, path, flags, mode);
}

int close(int file) {
    if (!descriptors_is_handle(file)) {
        return library_close(file);
    }
    descriptors_close(file);
    return 0;
}

static ssize_t read_descriptor(int descriptor, const struct iovec *vector, off_t offset) {
    if (!avoids_disk) {
        return preadv(descriptor, vector, 1, offset);
    }
    const ssize_t bytes = (ssize_t)vector->iov_len;
    return bytes <= READ_BYTES_MAX && preadv2(descriptor, vector, 1, offset, RWF_NOWAIT) == bytes ? bytes
                                                                                                  : fail_with(EAGAIN);
}

ssize_t pread(int file, void *to, size_t bytes, off_t offset) {
    const struct iovec vector = {to, bytes};
    if (!descriptors_is_handle(file)) {
        return read_descriptor(file, &vector, offset);
    }
    if (traced != NULL) {
        const struct file_id id = descriptors_file(file);
        if (id.is_blob) {
            traced->blob = id.number;
            return fail_with(EAGAIN);
        }
        traced->table = id.number;
    }
    const int descriptor = descriptors_pin(file, !avoids_disk);
    if (descriptor < 0) {
        return -1;
    }
    const ssize_t result = read_descriptor(descriptor, &vector, offset);
    descriptors_unpin(file);
    return result;
}

ssize_t readahead(int file, off_t offset, size_t bytes) {
    const int descriptor = descriptors_is_handle(file) ? descriptors_pin(file, true) : file;
    if (descriptor < 0) {
        return -1;
    }
    const ssize_t result = syscall(SYS_readahead, descriptor, offset, bytes);
    if (descriptor != file) {
        descriptors_unpin(file);
    }
    return result;
}

#if GRAMME_ROCKSDB_MAJOR >= 10
int fstat(int file, struct stat *status) {
    const int descriptor = descriptors_is_handle(file) ? descriptors_pin(file, !avoids_disk) : file;
    if (descriptor < 0) {
        return file < 0 ? fail_with(EBADF) : -1;
    }
    const int result = fstatat(descriptor, "", status, AT_EMPTY_PATH);
    if (descriptor != file) {
        descriptors_unpin(file);
    }
    return result;
}

/* A library that was built with glibc 2.32 or older calls this name instead. */
int versioned_fstat(int version, int file, struct stat *status) __asm__("__fxstat");

int versioned_fstat(int version, int file, struct stat *status) {
    (void)version;
    return fstat(file, status);
}
#endif

/* RocksDB copies a file through a stream, which needs a descriptor of its own. */
FILE *fdopen(int file, const char *mode) {
    FILE *(*hidden)(int, const char *) = NULL;
    find_hidden("fdopen", (void *)&hidden);
    if (!descriptors_is_handle(file)) {
        return hidden(file, mode);
    }
    FILE *stream = fopen(descriptors_path(file), "re");
    if (stream != NULL) {
        descriptors_close(file);
    }
    return stream;
}

int unlink(const char *path) {
    const struct file_id file = file_id_of_path(path);
    const int result = unlinkat(AT_FDCWD, path, 0);
    if (result == 0 && file.is_blob) {
        descriptors_note_deleted(file);
    }
    return result;
}

__attribute__((noinline)) int statvfs(const char *path, struct statvfs *disk) {
    int (*hidden)(const char *, struct statvfs *) = NULL;
    find_hidden("statvfs", (void *)&hidden);
    const int result = hidden(path, disk);
    if (result == 0 && disk->f_bsize > 0 && is_in_library(__builtin_return_address(0))) {
        disk->f_bavail = disk->f_bfree = INT64_MAX / disk->f_bsize;
    }
    return result;
}
