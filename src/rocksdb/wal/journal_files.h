/* What the journal and its recovery share: volumes and the files that they are kept in. */
#ifndef GRAMME_ROCKSDB_WAL_JOURNAL_FILES_H
#define GRAMME_ROCKSDB_WAL_JOURNAL_FILES_H

#include "rocksdb/wal/journal.h"

enum { JOURNAL_FILE_PATH_BYTES = JOURNAL_PATH_BYTES + JOURNAL_NAME_BYTES + 16 };

void journal_file_path(char to[JOURNAL_FILE_PATH_BYTES], const char *folder, const char *name, const char *ending);
/* Number and seed stand in the name, so that damage to the file takes neither. */
void journal_file_name(char to[JOURNAL_NAME_BYTES], uint64_t number, uint64_t seed);
bool journal_file_parse(const char *name, uint64_t *ret_number, uint64_t *ret_seed);

int journal_sync_folder(const char *path);

/* In memory alone, and in no journal yet. */
struct journal_volume *journal_volume_make(uint64_t number, uint64_t seed, size_t capacity, uint32_t keys);
/* One that is gone becomes another, in the memory that it has. */
struct journal_volume *journal_volume_reuse(struct journal_volume *volume, uint64_t number, uint64_t seed);
/* Of its file, which is deleted and which nobody writes or syncs any more: the kernel forgets its pages piece by piece.
 * Memory stays. */
void journal_volume_close(struct journal_volume *volume, struct pace *pace);
void journal_volume_free(struct journal_volume *volume);
/* The newest from now on. */
void journal_add_volume(struct journal *journal, struct journal_volume *volume);

/* Every volume that lies in the folder, ended. */
bool journal_recover(struct journal *journal, struct journal_recovery *recovery);

#endif
