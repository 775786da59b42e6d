/* Writes keys of Gramme to an RDB file. It writes PATH.partial, and renames that when it has read all keys. */
#ifndef GRAMME_CLI_EXPORT_RDB_FILE_H
#define GRAMME_CLI_EXPORT_RDB_FILE_H

#include "cli/copy/key_scope.h"
#include "cli/copy/value_writer.h"

struct export_options {
    const char *path;
    struct key_scope scope;
    uint32_t version; /* 0: the oldest that can hold the data */
    bool replaces;
    bool omits_padding; /* see rdb/packed.h */
    bool is_live;       /* it takes no snapshot */
};

struct rdb_file {
    struct job *job;
    const struct export_options *options;
    struct rdb_output output;
    struct rdb_dialect dialect;
    uint32_t needed_version;
    uint64_t database; /* that the file has selected */
    uint64_t keys;
    uint64_t keys_left_out;
    uint64_t keys_with_siblings;
};

/* Returns whether the file is open. Call rdb_file_close() in either case. */
bool rdb_file_open(struct rdb_file *file, struct job *job, const struct export_options *options);
/* `list` is as in copy/libraries.h. */
void rdb_file_add_libraries(struct rdb_file *file, struct view list);

/* Each `database` is the one in Gramme. */

/* For a copy of which dump_suits_all(). */
void rdb_file_add_dump(struct rdb_file *file, uint32_t database, const struct key_copy *copy);
void rdb_file_add_value(struct rdb_file *file, uint32_t database, const struct value_source *source);
/* The file gets only one of a string's siblings. */
void rdb_file_note_siblings(struct rdb_file *file, uint32_t database, struct view key, size_t count);

/* Gives the file its name, unless the job has failed. Returns job_ok(). */
bool rdb_file_finish(struct rdb_file *file);
/* Prints the result. Fails the job if a key was left out. */
void rdb_file_report(struct rdb_file *file);
/* Removes an unfinished file. */
void rdb_file_close(struct rdb_file *file);

#endif
