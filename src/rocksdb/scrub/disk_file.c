#include "rocksdb/scrub/disk_file.h"

#include "base/numbers.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ALIGNMENT = 4096, WINDOW_BYTES = 256 * 1024 };

bool disk_file_open(struct disk_file *file, const char *folder, const char *name, enum read_path path) {
    *file = (struct disk_file){0};
    journal_file_path(file->path, folder, name, "");
    file->descriptor = open(file->path, O_RDONLY | O_CLOEXEC);
    if (file->descriptor < 0) {
        file->error = errno;
        return false;
    }
    file->evicts = path == READ_FROM_DISK && fcntl(file->descriptor, F_SETFL, O_DIRECT) != 0;
    return true;
}

void disk_file_close(struct disk_file *file) {
    if (file->descriptor >= 0) {
        close(file->descriptor);
    }
    buffer_release(&file->memory);
}

uint64_t disk_file_size(const struct disk_file *file) {
    struct stat status;
    return file->descriptor >= 0 && fstat(file->descriptor, &status) == 0 ? (uint64_t)status.st_size : 0;
}

bool disk_file_is_deleted(const struct disk_file *file) {
    return access(file->path, F_OK) != 0 && errno == ENOENT;
}

static uint64_t round_up(uint64_t number) {
    return (number + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

/* Returns 0 or an errno. */
static int fill_window(struct disk_file *file, uint64_t offset, size_t bytes) {
    uint8_t *memory = buffer_reserve(&file->memory, bytes + ALIGNMENT);
    memory += round_up((uintptr_t)memory) - (uintptr_t)memory;
    if (file->evicts) {
        (void)posix_fadvise(file->descriptor, (off_t)offset, (off_t)bytes, POSIX_FADV_DONTNEED);
    }
    file->window = view_of(memory, 0);
    file->window_offset = offset;
    /* A read can stop short of a bad sector, and only the next one reports it. */
    while (file->window.size < bytes && offset + file->window.size < disk_file_size(file)) {
        const size_t done = file->window.size;
        const ssize_t got = pread(file->descriptor, memory + done, bytes - done, (off_t)(offset + done));
        if (got <= 0) {
            return got < 0 ? errno : 0;
        }
        file->window.size += (size_t)got;
    }
    return 0;
}

static bool is_in_window(const struct disk_file *file, struct extent extent) {
    return extent.offset >= file->window_offset &&
           extent.offset + extent.bytes <= file->window_offset + file->window.size;
}

static int load(struct disk_file *file, struct extent extent) {
    const uint64_t offset = extent.offset / ALIGNMENT * ALIGNMENT;
    const size_t needed = round_up(extent.offset + extent.bytes) - offset;
    if (file->pace != NULL && (!file->pace(file->pace_self, file->window.size) || disk_file_is_deleted(file))) {
        return ECANCELED;
    }
    const int error = fill_window(file, offset, max_u64(needed, WINDOW_BYTES));
    if (error == EINVAL) {
        file->evicts = fcntl(file->descriptor, F_SETFL, 0) == 0; /* direct I/O needs another alignment here */
    }
    return error == 0 ? 0 : fill_window(file, offset, needed);
}

struct view disk_file_read(struct disk_file *file, struct extent extent) {
    if (extent.bytes == 0 || file->descriptor < 0) {
        return (struct view){0};
    }
    const int error = is_in_window(file, extent) ? 0 : load(file, extent);
    if (!is_in_window(file, extent)) {
        file->error = error != 0 ? error : file->error;
        return (struct view){0};
    }
    return view_slice(file->window, extent.offset - file->window_offset, extent.bytes);
}

struct view disk_file_read_all(struct disk_file *file) {
    return disk_file_read(file, (struct extent){0, disk_file_size(file)});
}

static struct view read_for_check(void *self, struct extent extent) {
    return disk_file_read(self, extent);
}

struct file_source disk_file_source(struct disk_file *file) {
    return (struct file_source){file, read_for_check};
}

bool disk_file_has(struct disk_file *file, uint64_t offset, struct view bytes) {
    for (size_t at = 0; at < bytes.size; at += WINDOW_BYTES) {
        const struct view piece = view_slice(bytes, at, min_u64(bytes.size - at, WINDOW_BYTES));
        if (!view_equal(disk_file_read(file, (struct extent){offset + at, piece.size}), piece)) {
            return false;
        }
    }
    return true;
}

bool disk_file_overwrite(struct disk_file *file, uint64_t offset, struct view bytes) {
    const int writer = open(file->path, O_WRONLY | O_CLOEXEC);
    if (writer < 0) {
        return false;
    }
    const bool is_written =
        pwrite(writer, bytes.data, bytes.size, (off_t)offset) == (ssize_t)bytes.size && fdatasync(writer) == 0;
    close(writer);
    file->window.size = 0;
    return is_written;
}
