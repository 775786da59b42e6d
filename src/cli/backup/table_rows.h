/* Reads DynamoDB tables from a backup: the rows of the catalogue and of the buckets (tables/layout.h). */
#ifndef GRAMME_CLI_BACKUP_TABLE_ROWS_H
#define GRAMME_CLI_BACKUP_TABLE_ROWS_H

#include "cli/backup/coverage.h"
#include "tables/layout.h"

/* Returns false to stop. The row is borrowed. */
typedef bool row_handler(void *self, struct row row);

enum rows_status {
    ROWS_READ,       /* also if the key does not exist, like a bucket that was never written */
    ROWS_STOPPED,    /* by the handler */
    ROWS_DELETED,    /* the key has the marker of a deleted table */
    ROWS_UNREADABLE, /* a record became unreadable between the two passes */
};

/* Damage goes to the reader's report, and to that of `coverage` unless it is NULL. Without a handler, the rows are only
 * checked. */
enum rows_status backup_read_rows(struct backup_reader *reader, struct backup_coverage *coverage, struct view key,
                                  row_handler *handle, void *self);

struct backup_tables {
    struct table *all; /* in the order of their names, without those that were being deleted */
    size_t count;
};

/* The result is in the arena. A definition that cannot be read is added to the report. */
struct backup_tables backup_read_tables(struct backup_reader *reader, struct backup_coverage *coverage,
                                        struct restore_report *report, struct arena *arena);

#endif
