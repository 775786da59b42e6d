/* Byte strings by key, packed: a record is one piece of memory with a pointer and two short lengths in front of its
 * bytes, and a bucket beside it, about 19 bytes beyond key and value before the allocator rounds up.
 *
 * Keys that begin with a place (partition and hash, LEAF_PLACE_BYTES) lie in a hash table for each partition, in which
 * the bucket is told by the *first* bits of the hash: the buckets of a range of hashes are those that a scan of it
 * visits, and no others. Any other keys are found by a hash of their own, and a scan sorts them all.
 *
 * A partition's table grows by linear hashing (Litwin, 1980): each insertion beyond one record per bucket splits a
 * single bucket, so no write ever waits for a whole table to be rebuilt. */
#ifndef GRAMME_STORE_MEMORY_TABLE_H
#define GRAMME_STORE_MEMORY_TABLE_H

#include "base/buffer.h"

struct memory_partition;
struct memory_record;

enum memory_table_keys { MEMORY_TABLE_PLACES, MEMORY_TABLE_NAMES };

enum { MEMORY_TABLE_RANGES = 64 };

struct memory_table {
    struct memory_partition *partitions; /* by number; names have one */
    /* Partition numbers lie in groups that are far apart. For every 1,024 numbers, this is where the used ones end. */
    uint16_t used_ends[MEMORY_TABLE_RANGES];
    size_t partition_count; /* more than the greatest number that ever had a record */
    size_t bucket_count;    /* of all partitions */
    size_t size;            /* records */
    size_t bytes;           /* of their memory, buckets and the allocator's rounding aside */
    enum memory_table_keys keys;
    struct memory_record *const *expected; /* the bucket of the key that was expected last, */
    uint64_t expected_hash;
    const struct memory_record *fetched; /* the first record in the bucket of the one before that */
    uint64_t fetched_hash;
};

void memory_table_init(struct memory_table *table, enum memory_table_keys keys);
void memory_table_release(struct memory_table *table);

/* The value is valid until the key is put or deleted. */
bool memory_table_get(const struct memory_table *table, struct view key, struct view *ret_value);
/* A key of that place will be looked up soon. Its bucket is fetched now, the first record there when the next one is
 * expected, and with the one after that the second record, if it is not the first. */
void memory_table_expect(struct memory_table *table, uint16_t partition, uint64_t hash);
/* The views may be borrowed from other records, not from this one. */
void memory_table_put(struct memory_table *table, struct view key, struct view value);
bool memory_table_delete(struct memory_table *table, struct view key); /* false: wasn't there */

/* Visits keys in [from, to) in order until `visit` says false, which must not change the table. `to` NULL: no end. */
void memory_table_scan(const struct memory_table *table, struct view from, const struct view *to,
                       bool (*visit)(void *self, struct view key, struct view value), void *self);

#endif
