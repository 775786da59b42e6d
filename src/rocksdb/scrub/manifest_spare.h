/* Protects RocksDB's MANIFEST, which lists all tables, and the file CURRENT, which names the MANIFEST. RocksDB reads
 * both only at a start, and cannot be made to write them again. It only ever appends to a MANIFEST, so the spare
 * (rocksdb/scrub/spare.h) may lag behind, and can be written back while the database is open. */
#ifndef GRAMME_ROCKSDB_SCRUB_MANIFEST_SPARE_H
#define GRAMME_ROCKSDB_SCRUB_MANIFEST_SPARE_H

#include "rocksdb/scrub/spare.h"

enum scrub_outcome { SCRUB_INTACT, SCRUB_REPAIRED, SCRUB_UNREPAIRED };

/* Starts as zeros. */
struct manifest_spare {
    uint64_t number;
    uint64_t copied_bytes; /* of the MANIFEST */
    uint64_t spare_bytes;
};

struct file_name manifest_name(uint64_t number);

/* Copies the records that RocksDB has appended since the last call. */
void manifest_spare_update(struct manifest_spare *spare, const char *folder);
enum scrub_outcome manifest_scrub(struct manifest_spare *spare, const char *folder);
enum scrub_outcome manifest_scrub_current(const char *folder);
/* For a closed database. Returns whether it has repaired either file. */
bool manifest_restore(const char *folder);

#endif
