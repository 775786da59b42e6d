/* Which bucket of an index has which hashes. An index begins with `bucket_count` equal ranges. Each of its `splits`
 * adds a bucket with the next number, whose range goes from the pivot to the start of the next range. A range therefore
 * only ever loses its upper part. A local index has the buckets of its table. */
#ifndef GRAMME_TABLES_GROWTH_DIRECTORY_H
#define GRAMME_TABLES_GROWTH_DIRECTORY_H

#include "tables/table.h"

#define HASHES (UINT64_C(1) << 32)

struct bucket_range {
    uint32_t bucket;
    uint64_t first;
    uint64_t end; /* just past its last hash */
};

uint32_t directory_count(const struct table *table, const struct table_index *index);
struct bucket_range directory_find(const struct table *table, const struct table_index *index, uint64_t hash);
struct bucket_range directory_range(const struct table *table, const struct table_index *index, uint32_t bucket);
/* The split that has made the bucket. Its id is 0 for one of the initial buckets. */
struct split directory_origin(const struct table *table, const struct table_index *index, uint32_t bucket);
/* Returns false if a range begins at the pivot already, or if the index has BUCKETS_MAX buckets. */
bool directory_add(const struct table *table, struct table_index *index, struct split split, struct arena *arena);

static inline uint32_t table_buckets(const struct table *table) {
    return directory_count(table, table_primary(table));
}

#endif
