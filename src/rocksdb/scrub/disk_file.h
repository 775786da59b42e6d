/* Reads a file of the database folder, either from the disk itself or through the kernel's page cache. A cached page
 * would hide damage until the next reboot. */
#ifndef GRAMME_ROCKSDB_SCRUB_DISK_FILE_H
#define GRAMME_ROCKSDB_SCRUB_DISK_FILE_H

#include "rocksdb/wal/journal_files.h"
#include "rocksdb/scrub/file_check.h"

enum read_path { READ_FROM_DISK, READ_FROM_CACHE };

struct disk_file {
    char path[JOURNAL_FILE_PATH_BYTES];
    int descriptor; /* -1 if the file could not be opened */
    int error;      /* of the opening, or of the last read that failed */
    bool evicts;    /* the file system has no direct I/O, so pages are evicted before they are read */
    struct buffer memory;
    struct view window; /* the bytes of the last read, in `memory` */
    uint64_t window_offset;
    /* If set, this is called before each read, which fails with ECANCELED if it returns false. */
    bool (*pace)(void *self, size_t bytes);
    void *pace_self;
};

/* The file must be closed even if this returns false. */
bool disk_file_open(struct disk_file *file, const char *folder, const char *name, enum read_path path);
void disk_file_close(struct disk_file *file);

uint64_t disk_file_size(const struct disk_file *file);
bool disk_file_is_deleted(const struct disk_file *file);
/* As `read` of a struct file_source. */
struct view disk_file_read(struct disk_file *file, struct extent extent);
struct view disk_file_read_all(struct disk_file *file);
struct file_source disk_file_source(struct disk_file *file);
bool disk_file_has(struct disk_file *file, uint64_t offset, struct view bytes);
/* Writes in place and durably, so that RocksDB's descriptors and the hard links of backups see the repair too. */
bool disk_file_overwrite(struct disk_file *file, uint64_t offset, struct view bytes);

#endif
