#include "rocksdb/space/slices.h"

#include "base/codec.h"
#include "base/heap.h"

#include <stdlib.h>

/* Returns how many bytes one sample stands for. */
static uint64_t sample_distance(const struct store_files *files) {
    enum { SAMPLES = 1024, SAMPLES_PER_TABLE = 8 };
    uint64_t bytes = 0;
    for (size_t i = 0; i < files->table_count; i++) {
        bytes += files->items[i].bytes;
    }
    return 1 + bytes / (SAMPLES + SAMPLES_PER_TABLE * files->table_count);
}

/* Appends the keys as by write_sized(), and returns their number. */
static size_t sample_live_keys(struct rocksdb_leaf *leaf, const struct store_files *files, uint64_t distance,
                               struct buffer *live_keys) {
    size_t count = 0;
    for (const struct store_file *table = files->items; table < files->items + files->table_count; table++) {
        struct buffer keys = {0};
        (void)store_file_read_keys(leaf, table->id, (uint32_t)(1 + table->bytes / distance), &keys);
        for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0;) {
            const struct view key = read_sized(&reader);
            if (store_file_may_hold(leaf, files->family, table->id, key)) {
                write_sized(live_keys, key);
                count++;
            }
        }
        buffer_release(&keys);
    }
    return count;
}

static int by_key(const void *a, const void *b) {
    return view_compare(*(const struct view *)a, *(const struct view *)b);
}

void slices_choose(struct rocksdb_leaf *leaf, const struct store_files *files, uint64_t slice_bytes,
                   struct buffer *ends) {
    struct buffer samples = {0};
    const uint64_t distance = sample_distance(files);
    const uint64_t samples_per_slice = 1 + slice_bytes / distance;
    const size_t count = sample_live_keys(leaf, files, distance, &samples);
    struct view *keys = heap_take((count + 1) * sizeof(*keys));
    struct reader reader = reader_of(buffer_view(&samples));
    for (size_t i = 0; i < count; i++) {
        keys[i] = read_sized(&reader);
    }
    qsort(keys, count, sizeof(*keys), by_key);
    for (uint64_t i = samples_per_slice; i < count; i += samples_per_slice) {
        write_sized(ends, keys[i - 1]);
    }
    heap_give(keys);
    buffer_release(&samples);
}

uint32_t slices_find(struct view ends, struct view key) {
    struct reader reader = reader_of(ends);
    uint32_t slice = 0;
    while (reader_left(&reader) > 0 && view_compare(read_sized(&reader), key) < 0) {
        slice++;
    }
    return slice;
}
