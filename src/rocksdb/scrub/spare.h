/* A *spare* is a second copy of the bytes without which a whole file is unreadable: the structure of a table or blob
 * file (rocksdb/scrub/file_check.h), or all of the MANIFEST. It is named after RocksDB's number for that file, as in
 * "000123.spare".
 *
 * Spares are not synced, and nothing depends on them: one that is missing or damaged is written again.
 *
 * Invariant: a spare has only bytes that have passed their checksums, and overwrites only a file that has failed one.
 */
#ifndef GRAMME_ROCKSDB_SCRUB_SPARE_H
#define GRAMME_ROCKSDB_SCRUB_SPARE_H

#include "rocksdb/scrub/disk_file.h"

enum { FILE_NAME_BYTES = 32 };

struct file_name {
    char text[FILE_NAME_BYTES];
};

struct file_name live_file_name(const struct live_file *file);
struct file_name spare_name(uint64_t number);

/* Calls `visit` with the number of each spare in the folder. */
void spares_each(const char *folder, void (*visit)(void *self, uint64_t number), void *self);
bool spare_exists(const char *folder, uint64_t number);
void spare_remove(const char *folder, uint64_t number);
/* Replaces all of the spare from `offset` on. */
bool spare_write(const char *folder, uint64_t number, uint64_t offset, struct view contents);

/* Copies the file's structure, unless it is damaged or the spare on the disk already has it. */
void spare_save(const char *folder, const struct live_file *file, enum read_path path);

struct restoration {
    bool has_written;
    uint64_t end; /* of the last intact piece, in the original file */
};

/* Overwrites the parts of `target` that differ from the spare. */
struct restoration spare_restore(const char *folder, const struct live_file *file, struct disk_file *target);
/* Restores each damaged structure in the folder of a closed database. Returns whether there was one. */
bool spares_restore_all(const char *folder);

#endif
