/* Verifies the checksums of RocksDB's tables and blob files. RocksDB's C API has no call for that, and an open database
 * never reads a file's *structure* again:
 *
 *      table       data blocks | structure: filter, index, range deletions, properties, metaindex, footer
 *      blob file   structure: header | records | structure: footer
 *
 * The layouts are those of table/format.h and db/blob/blob_log_format.h in RocksDB. This module does no I/O. */
#ifndef GRAMME_ROCKSDB_SCRUB_FILE_CHECK_H
#define GRAMME_ROCKSDB_SCRUB_FILE_CHECK_H

#include "base/buffer.h"

#define SEQUENCE_UNKNOWN UINT64_MAX

enum { BLOB_FILE_HEADER_BYTES = 30, BLOB_FILE_FOOTER_BYTES = 32 };

struct extent {
    uint64_t offset;
    uint64_t bytes;
};

/* A file as the MANIFEST describes it. */
struct live_file {
    uint64_t number;
    uint64_t bytes;
    uint64_t sequence; /* the greatest sequence number in a table */
    uint32_t family;   /* enum leaf_family */
    bool is_blob;
};

struct file_source {
    void *self;
    /* Returns fewer bytes if it cannot read them all. They are valid until the next call. */
    struct view (*read)(void *self, struct extent extent);
};

enum file_verdict { FILE_INTACT, FILE_DAMAGED, FILE_OF_UNKNOWN_FORMAT };

/* Starts as zeros. */
struct file_layout {
    struct extent data;   /* all that is not structure */
    struct buffer blocks; /* a struct extent for each data block; empty if the index has an unknown encoding */
    uint8_t checksum_type;
};

void file_layout_release(struct file_layout *layout);

enum file_verdict file_check_structure(const struct live_file *file, struct file_source source,
                                       struct file_layout *layout);

/* Where file_find_damage() continues. Starts as zeros. */
struct file_position {
    uint64_t next;          /* an index into `blocks`, or an offset into a blob file's data */
    struct buffer last_key; /* of the last intact blob; blobs are sorted by key */
};

/* Reads on through the data of a file whose structure is intact. Returns true if it has stopped at a damaged block or
 * blob. If a blob's length is damaged, the damage extends to the end of the data. */
bool file_find_damage(const struct live_file *file, struct file_source source, const struct file_layout *layout,
                      struct file_position *position, struct extent *ret_damage);

#endif
