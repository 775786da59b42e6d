/* Any bytes as a table and as a blob file: the keys that come out are well formed, and no more than were asked for. */
#include "base/codec.h"
#include "rocksdb/space/file_keys.h"

#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_keys(int file, bool is_blob, uint32_t samples) {
    struct buffer keys = {0};
    uint32_t count = 0;
    (void)file_keys_read(file, is_blob, samples, &keys);
    for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0; count++) {
        (void)read_sized(&reader);
        ENSURE(!reader.failed);
    }
    ENSURE(samples == FILE_KEYS_ALL || count <= samples);
    buffer_release(&keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const int file = memfd_create("input", MFD_CLOEXEC);
    const ssize_t written = size == 0 ? 0 : write(file, data, size);
    ENSURE(written == (ssize_t)size);
    for (int is_blob = 0; is_blob <= 1; is_blob++) {
        read_keys(file, is_blob, FILE_KEYS_ALL);
        read_keys(file, is_blob, 3);
    }
    (void)close(file);
    return 0;
}
