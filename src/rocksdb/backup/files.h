/* The files of a database that is not open. */
#ifndef GRAMME_ROCKSDB_BACKUP_FILES_H
#define GRAMME_ROCKSDB_BACKUP_FILES_H

enum file_choice { FILES_ALL, FILES_TABLES_AND_MANIFEST };

/* Copies into an existing folder, with hard links for tables where possible. Returns NULL, or an error to be freed. */
char *files_copy_database(const char *from_folder, const char *to_folder, enum file_choice choice);
/* The folder has no subfolders, and need not exist. */
void files_remove_folder(const char *path);

#endif
