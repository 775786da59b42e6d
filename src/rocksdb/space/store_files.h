/* The tables and blob files of an open store. All calls may wait for the disk. */
#ifndef GRAMME_ROCKSDB_SPACE_STORE_FILES_H
#define GRAMME_ROCKSDB_SPACE_STORE_FILES_H

#include "rocksdb/descriptors.h"
#include "store/leaf.h"

struct rocksdb_leaf;

struct store_file {
    struct file_id id;
    uint64_t bytes;
    uint64_t garbage_bytes; /* 0 until garbage_estimate() */
    /* The rest describes only tables. */
    uint64_t last_sequence;
    uint32_t level;
    bool refers_to_blobs;
    struct buffer first_key;
    struct buffer last_key;
};

/* The files of one family at one moment. The tables come first, level by level. Those of level 0 go from the newest to
 * the oldest, and those of other levels are in the order of their keys. */
struct store_files {
    enum leaf_family family;
    struct store_file *items;
    size_t count;
    size_t table_count;
    uint32_t base_level; /* the level into which level 0 is compacted */
};

void store_files_init(struct store_files *files, const struct rocksdb_leaf *leaf, enum leaf_family family);
void store_files_release(struct store_files *files);
bool store_files_contain(const struct store_files *files, struct file_id id);

static inline uint64_t store_file_live_bytes(const struct store_file *file) {
    return file->bytes - file->garbage_bytes;
}

/* Whether the table's range of keys overlaps [first, last]. */
bool store_file_overlaps(const struct store_file *table, struct view first, struct view last);
/* Whether the file has another name, as in a backup on the same disk. Deleting it then frees nothing. */
bool store_file_is_shared(const struct rocksdb_leaf *leaf, struct file_id id);
/* See file_keys_read(). */
bool store_file_read_keys(const struct rocksdb_leaf *leaf, struct file_id id, uint32_t samples, struct buffer *keys);

/* Whether the file may hold the key's newest record outside the WAL, or for a table, the reference to that record. A
 * deletion does not count as a record. The answer is false only if a lookup has proved that. */
bool store_file_may_hold(struct rocksdb_leaf *leaf, enum leaf_family family, struct file_id id, struct view key);

#endif
