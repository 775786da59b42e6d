#include "cli/copy/file_window.h"

#include "base/hashing/crc64.h"

#include <errno.h>
#include <unistd.h>

enum { WINDOW_BYTES = 256 * 1024 };

static void fill(struct file_window *window, uint64_t offset, size_t bytes) {
    buffer_clear(&window->bytes);
    window->offset = offset;
    for (size_t size = 0; size < bytes; size = buffer_size(&window->bytes)) {
        ssize_t got = pread(window->descriptor, buffer_reserve(&window->bytes, bytes - size), bytes - size,
                            (off_t)(offset + size));
        if (got < 0) {
            job_fail(window->job, "cannot read %s: %s", window->path, strerror(errno));
        }
        if (got <= 0) {
            break;
        }
        buffer_commit(&window->bytes, (size_t)got);
    }
    job_tick(window->job);
}

struct view file_window_load(void *self, uint64_t offset, size_t bytes) {
    struct file_window *window = self;
    if (offset < window->offset || offset + bytes > window->offset + buffer_size(&window->bytes)) {
        fill(window, offset, bytes > WINDOW_BYTES ? bytes : WINDOW_BYTES);
    }
    size_t skipped = offset - window->offset;
    return view_slice(buffer_view(&window->bytes), skipped, buffer_size(&window->bytes) - skipped);
}

uint64_t file_window_checksum(struct file_window *window, uint64_t bytes) {
    uint64_t checksum = 0;
    for (uint64_t offset = 0; offset < bytes && job_ok(window->job); offset += WINDOW_BYTES) {
        fill(window, offset, bytes - offset < WINDOW_BYTES ? bytes - offset : WINDOW_BYTES);
        checksum = crc64(checksum, buffer_view(&window->bytes));
    }
    return checksum;
}

void file_window_close(struct file_window *window) {
    if (window->descriptor >= 0) {
        close(window->descriptor);
    }
    buffer_release(&window->bytes);
}
