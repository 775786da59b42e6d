/* Files in the database folder that are read as a whole. The calls block, and return 0 or an errno. */
#ifndef GRAMME_ROCKSDB_SMALL_FILE_H
#define GRAMME_ROCKSDB_SMALL_FILE_H

#include "base/buffer.h"

/* Appends the file's bytes to `contents`. */
int small_file_read(const char *folder, const char *name, struct buffer *contents);
/* Replaces the file atomically and durably. */
int small_file_replace(const char *folder, const char *name, struct view contents);
/* Writes into an existing file, durably but not atomically. */
int small_file_write_at(const char *folder, const char *name, size_t offset, struct view contents);
/* Removes the file durably. A file that does not exist is not an error. */
int small_file_remove(const char *folder, const char *name);

#endif
