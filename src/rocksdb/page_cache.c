#include "rocksdb/page_cache.h"

#include <errno.h>
#include <sys/uio.h>

enum { READ_BYTES_MAX = 128 * 1024 }; /* copying and checking more would delay the shard's other clients */

static _Thread_local bool is_restricted;

void page_cache_only(bool is_on) {
    is_restricted = is_on;
}

/* <unistd.h> is not included, because it defines pread() inline in a fortified build. */
ssize_t pread(int file, void *to, size_t bytes, off_t offset);

ssize_t pread(int file, void *to, size_t bytes, off_t offset) {
    const struct iovec vector = {to, bytes};
    if (!is_restricted) {
        return preadv(file, &vector, 1, offset);
    }
    if (bytes <= READ_BYTES_MAX && preadv2(file, &vector, 1, offset, RWF_NOWAIT) == (ssize_t)bytes) {
        return (ssize_t)bytes;
    }
    errno = EAGAIN;
    return -1;
}
