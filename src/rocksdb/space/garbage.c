#include "rocksdb/space/garbage.h"

#include "base/codec.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "rocksdb/internal.h"

#include <stdlib.h>

enum {
    FILE_SAMPLES_MAX = 32,
    FILE_SAMPLES_MIN = 4,
    FAMILY_SAMPLES = 32768, /* with many files, each gets fewer samples, because every flush looks at all of them */
    SURVIVALS_MAX = 3,
    BYTES_PER_SAMPLE_MIN = 64 * 1024,
};

struct file_samples {
    struct file_id id;
    uint64_t bytes;
    bool is_sampled;
    uint32_t count;
    uint32_t dead;      /* a bit for each sample */
    uint32_t unchecked; /* a bit for each sample that needs a lookup */
    uint32_t survivals;
    struct buffer keys; /* each as by write_sized() */
};

void garbage_init(struct garbage *garbage) {
    *garbage = (struct garbage){.families = {{0}}};
    pthread_mutex_init(&garbage->mutex, NULL);
}

static void release_family(struct family_samples *family) {
    for (size_t i = 0; i < family->count; i++) {
        buffer_release(&family->files[i].keys);
    }
    heap_give(family->files);
}

void garbage_release(struct garbage *garbage) {
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        release_family(&garbage->families[i]);
    }
    pthread_mutex_destroy(&garbage->mutex);
}

static int by_number(const void *a, const void *b) {
    return compare_u64(((const struct file_samples *)a)->id.number, ((const struct file_samples *)b)->id.number);
}

static struct file_samples *find(const struct family_samples *family, struct file_id id) {
    const struct file_samples wanted = {.id = id};
    return family->count == 0 ? NULL : bsearch(&wanted, family->files, family->count, sizeof(wanted), by_number);
}

void garbage_set_files(struct garbage *garbage, const struct store_files *files) {
    struct family_samples *known = &garbage->families[files->family];
    const struct family_samples current = {heap_take((files->count + 1) * sizeof(*current.files)), files->count};
    pthread_mutex_lock(&garbage->mutex);
    for (size_t i = 0; i < files->count; i++) {
        struct file_samples *before = find(known, files->items[i].id);
        current.files[i] = (struct file_samples){.id = files->items[i].id, .bytes = files->items[i].bytes};
        if (before != NULL) {
            current.files[i] = *before;
            before->keys = (struct buffer){0};
        }
    }
    qsort(current.files, current.count, sizeof(*current.files), by_number);
    release_family(known);
    *known = current;
    pthread_mutex_unlock(&garbage->mutex);
}

static void sample_file(struct rocksdb_leaf *leaf, struct file_samples *file, uint64_t wanted) {
    struct buffer keys = {0};
    uint32_t count = 0;
    if (!store_file_read_keys(leaf, file->id, (uint32_t)wanted, &keys)) {
        buffer_release(&keys);
    }
    for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0; count++) {
        (void)read_sized(&reader);
    }
    ENSURE(count <= FILE_SAMPLES_MAX);
    pthread_mutex_lock(&leaf->garbage.mutex);
    file->keys = keys;
    file->count = count;
    file->unchecked = UINT32_MAX;
    file->is_sampled = true;
    pthread_mutex_unlock(&leaf->garbage.mutex);
}

/* Returns whether any sample needed a lookup. A flush during the lookups marks its samples as unchecked again. */
static bool check_samples(struct rocksdb_leaf *leaf, enum leaf_family family, struct file_samples *file) {
    pthread_mutex_lock(&leaf->garbage.mutex);
    const uint32_t unchecked = file->unchecked & ~file->dead;
    file->unchecked = 0;
    pthread_mutex_unlock(&leaf->garbage.mutex);
    if (unchecked == 0) {
        return false;
    }
    struct reader reader = reader_of(buffer_view(&file->keys));
    uint32_t dead = 0;
    for (uint32_t sample = 0; sample < file->count; sample++) {
        const struct view key = read_sized(&reader);
        if ((unchecked >> sample & 1) != 0 && !store_file_may_hold(leaf, family, file->id, key)) {
            dead |= 1U << sample;
        }
    }
    pthread_mutex_lock(&leaf->garbage.mutex);
    file->dead |= dead;
    pthread_mutex_unlock(&leaf->garbage.mutex);
    return true;
}

/* The oldest files come first, because they have the most garbage. */
bool garbage_survey(struct rocksdb_leaf *leaf, enum leaf_family family, struct instant deadline) {
    const struct family_samples *known = &leaf->garbage.families[family];
    const uint64_t samples = min_u64(FILE_SAMPLES_MAX, FILE_SAMPLES_MIN + FAMILY_SAMPLES / (known->count + 1));
    bool has_checked = false;
    bool has_time = true;
    for (size_t i = 0; i < known->count && has_time; i++) {
        struct file_samples *file = &known->files[i];
        if (!file->is_sampled) {
            sample_file(leaf, file, min_u64(samples, 1 + file->bytes / BYTES_PER_SAMPLE_MIN));
        }
        if (check_samples(leaf, family, file)) {
            has_checked = true;
            has_time = instant_now().ns < deadline.ns && !rocksdb_leaf_stops_reclaiming(leaf);
        }
    }
    return has_checked;
}

uint64_t garbage_estimate(struct garbage *garbage, struct store_files *files) {
    uint64_t sum = 0;
    pthread_mutex_lock(&garbage->mutex);
    for (size_t i = 0; i < files->count; i++) {
        struct store_file *file = &files->items[i];
        const struct file_samples *samples = find(&garbage->families[files->family], file->id);
        file->garbage_bytes = 0;
        if (samples != NULL && samples->count > 0 && samples->survivals < SURVIVALS_MAX) {
            const uint64_t dead = min_u64((uint64_t)__builtin_popcount(samples->dead), samples->count);
            file->garbage_bytes = file->bytes * dead / samples->count;
        }
        sum += file->garbage_bytes;
    }
    pthread_mutex_unlock(&garbage->mutex);
    return sum;
}

/* A change replaces the keys of `memtable`, or without one, those in [from, to). */
struct change {
    enum leaf_family family;
    const struct generation *memtable;
    bool is_unflushed; /* otherwise a sample may be one of the new records, and only a lookup can tell */
    bool is_deletions_only;
    struct view from;
    struct view to;
};

static bool replaces(const struct change *change, struct view key) {
    struct leaf_entry entry;
    return change->memtable != NULL ? generation_find(change->memtable, change->family, key, &entry) &&
                                          (entry.is_delete || !change->is_deletions_only)
                                    : view_compare(change->from, key) <= 0 && view_compare(key, change->to) < 0;
}

static void mark_samples(struct garbage *garbage, const struct change *change) {
    pthread_mutex_lock(&garbage->mutex);
    const struct family_samples *family = &garbage->families[change->family];
    for (size_t i = 0; i < family->count; i++) {
        struct file_samples *file = &family->files[i];
        struct reader reader = reader_of(buffer_view(&file->keys));
        uint32_t *marks = change->is_unflushed ? &file->dead : &file->unchecked;
        for (uint32_t sample = 0; sample < file->count; sample++) {
            *marks |= replaces(change, read_sized(&reader)) ? 1U << sample : 0;
        }
    }
    pthread_mutex_unlock(&garbage->mutex);
}

static void note_memtable(struct garbage *garbage, struct change change) {
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        change.family = (enum leaf_family)family;
        mark_samples(garbage, &change);
    }
}

void garbage_note_flushed(struct garbage *garbage, const struct generation *memtable) {
    note_memtable(garbage, (struct change){.memtable = memtable});
}

void garbage_note_unflushed(struct garbage *garbage, const struct generation *memtable, bool may_have_begun) {
    note_memtable(garbage,
                  (struct change){.memtable = memtable, .is_unflushed = true, .is_deletions_only = may_have_begun});
}

void garbage_note_dropped(struct garbage *garbage, struct view from, struct view to) {
    mark_samples(garbage, &(struct change){.family = LEAF_OBJECTS, .from = from, .to = to});
}

void garbage_note_emptied(struct garbage *garbage, enum leaf_family family, struct file_id id) {
    pthread_mutex_lock(&garbage->mutex);
    struct file_samples *file = find(&garbage->families[family], id);
    if (file != NULL) {
        file->dead = UINT32_MAX;
    }
    pthread_mutex_unlock(&garbage->mutex);
}

void garbage_note_survivor(struct garbage *garbage, enum leaf_family family, struct file_id id) {
    pthread_mutex_lock(&garbage->mutex);
    struct file_samples *file = find(&garbage->families[family], id);
    if (file != NULL) {
        file->survivals++;
    }
    pthread_mutex_unlock(&garbage->mutex);
}
