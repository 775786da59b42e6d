/* The data folders of a stopped cluster, opened for writing. After the job has failed, nothing more is written. */
#ifndef GRAMME_CLI_MIGRATE_FOLDERS_H
#define GRAMME_CLI_MIGRATE_FOLDERS_H

#include "cli/backup/reader.h"
#include "cli/remote/job.h"
#include "ring/ring.h"
#include "rocksdb/rocksdb_leaf.h"

struct data_folders {
    struct job *job;
    struct open_store *stores;
    size_t count;
    size_t missing_count;         /* members without a folder */
    struct backup_reader *reader; /* merges the copies and hints of all folders */
    struct ring *ring;            /* the newest that a folder has */
    struct arena arena;
    struct view *old_names; /* of the records that need a migration (server/storage/old_data.h); sorted, each once */
    size_t old_name_count;
    struct leaf_batch batch; /* that the functions below fill */
    size_t written_bytes;
};

/* Fails the job unless the folders are those of all members of one cluster, or of a majority of them with
 * `accepts_missing`. The folders must be closed in either case. */
bool data_folders_open(struct data_folders *folders, struct job *job, const char *const *paths, size_t count,
                       bool accepts_missing, struct restore_report *report);
void data_folders_close(struct data_folders *folders);

/* Whether the folder's node is a replica of the key, or has a copy of it anyway. */
bool data_folders_holds(struct data_folders *folders, size_t folder, struct view key);

/* Adds a record to the batch. An empty record deletes the key. */
void data_folders_put(struct data_folders *folders, enum leaf_family family, struct partition partition,
                      struct view key, struct view record);
/* Writes the batch to one folder, and empties it. A folder's batches become durable in their order. */
void data_folders_write(struct data_folders *folders, size_t folder, enum durability durability);
/* Fails the job because that folder cannot be written. */
void data_folders_fail(struct data_folders *folders, size_t folder, const char *reason);

#endif
