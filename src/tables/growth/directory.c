#include "tables/growth/directory.h"

#include "base/ensure.h"

static struct view splits_of(const struct table *table, const struct table_index *index) {
    return index->kind == INDEX_LOCAL ? table_primary(table)->splits : index->splits;
}

static uint64_t initial_first(const struct table *table, uint32_t bucket) {
    return (HASHES * bucket + table->bucket_count - 1) / table->bucket_count;
}

uint32_t directory_count(const struct table *table, const struct table_index *index) {
    return table->bucket_count + (uint32_t)(splits_of(table, index).size / SPLIT_BYTES);
}

struct bucket_range directory_find(const struct table *table, const struct table_index *index, uint64_t hash) {
    const uint32_t initial = (uint32_t)(hash * table->bucket_count / HASHES);
    struct bucket_range range = {initial, initial_first(table, initial), initial_first(table, initial + 1)};
    struct reader splits = reader_of(splits_of(table, index));
    for (uint32_t bucket = table->bucket_count; reader_left(&splits) > 0; bucket++) {
        const uint32_t pivot = split_read(&splits).pivot;
        if (pivot > range.first && pivot <= hash) {
            range.bucket = bucket;
            range.first = pivot;
        } else if (pivot > hash && pivot < range.end) {
            range.end = pivot;
        }
    }
    ENSURE(range.first <= hash && hash < range.end);
    return range;
}

struct split directory_origin(const struct table *table, const struct table_index *index, uint32_t bucket) {
    if (bucket < table->bucket_count) {
        return (struct split){.pivot = (uint32_t)initial_first(table, bucket)};
    }
    struct reader splits = reader_of(splits_of(table, index));
    (void)read_bytes(&splits, (size_t)(bucket - table->bucket_count) * SPLIT_BYTES);
    return split_read(&splits);
}

struct bucket_range directory_range(const struct table *table, const struct table_index *index, uint32_t bucket) {
    return directory_find(table, index, directory_origin(table, index, bucket).pivot);
}

bool directory_add(const struct table *table, struct table_index *index, struct split split, struct arena *arena) {
    struct buffer splits = {0};
    if (directory_find(table, index, split.pivot).first == split.pivot ||
        directory_count(table, index) == BUCKETS_MAX) {
        return false;
    }
    write_bytes(&splits, index->splits);
    split_write(&splits, split);
    index->splits = arena_adopt(arena, &splits);
    return true;
}
