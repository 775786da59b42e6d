/* The files of a database that is not open. */
#ifndef GRAMME_ROCKSDB_BACKUP_FILES_H
#define GRAMME_ROCKSDB_BACKUP_FILES_H

#include <stdbool.h>
#include <stdint.h>

enum file_choice { FILES_ALL, FILES_TABLES_AND_MANIFEST };

/* Copies into an existing folder, with hard links for tables where possible. Returns NULL, or an error to be freed. */
char *files_copy_database(const char *from_folder, const char *to_folder, enum file_choice choice);
/* The folder has no subfolders, and need not exist. */
void files_remove_folder(const char *path);

/* On another file system, it copies and deletes one file after another, for as long as `goes_on` returns true. */
char *files_move_folder(const char *from, const char *to, bool (*goes_on)(void *self), void *self);

struct files_size {
    uint64_t bytes;
    uint64_t unshared_bytes; /* in tables and blob files without another link, which deleting the folder would free */
};

/* Zeros if the folder cannot be read. */
struct files_size files_measure(const char *path);

#endif
