/* The files of a database that is not open. */
#ifndef GRAMME_ROCKSDB_BACKUP_FILES_H
#define GRAMME_ROCKSDB_BACKUP_FILES_H

#include <stdint.h>

enum file_choice { FILES_ALL, FILES_MANIFEST };

/* Copies into an existing folder, with hard links for tables where possible. Returns NULL, or an error to be freed. */
char *files_copy_database(const char *from_folder, const char *to_folder, enum file_choice choice);
/* Likewise for the tables whose number is at most `last_table`. Later tables have greater numbers. */
char *files_copy_tables(const char *from_folder, const char *to_folder, uint64_t last_table);
/* The greatest number of a table, or 0. */
uint64_t files_last_table(const char *path);
/* RocksDB writes its options to a file whenever it opens a database, but does not need that file. */
void files_remove_options(const char *path);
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
