/* What the operations on backups and on restored tables share. */
#ifndef GRAMME_DYNAMODB_OPERATIONS_BACKUPS_H
#define GRAMME_DYNAMODB_OPERATIONS_BACKUPS_H

#include "dynamodb/operations/table_fields.h"
#include "tables/recovery/snapshot.h"

enum { RECOVERY_DAYS_MAX = 35 };

/* ---- backups.c ---- */

/* `name` is the one that the backup has in the catalogue. */
struct view backup_arn(struct api_call *call, struct view table_name, struct view name);
/* Reads the ARN of a complete backup whose items the user may read. Returns NULL after an error. */
struct table *read_available_backup(struct api_call *call, const char *field);
/* The backup that has the history of a deleted table at that time. Returns NULL if there is none, or after an error. */
struct table *find_kept_history(struct api_call *call, struct view table_name, uint64_t time_us);
/* The definition that the source had. Returns NULL after an error. */
const struct table *backup_source(struct api_call *call, const struct table *backup);

/* ---- restores.c ---- */

/* A copy would otherwise show a user the items of a table that is closed to that user. */
bool call_may_copy(struct api_call *call, struct view table);
/* The latest definition of a table that is to be copied. If the field has a time before that table's creation, it is
 * the backup with the history of the table that had the name then. The region chooses among replicas, as that of
 * a signature does. Returns NULL after an error. */
struct table *call_source_at(struct api_call *call, struct view name, struct view region, const char *time_field);
/* Reads a time that must lie within the table's recovery period. It is 0 if the field is absent. */
uint64_t read_restore_time(struct api_call *call, const char *field, const struct table *source);
/* Stores the snapshot and fixes its time, so that it has no write that follows the reply. Returns false if the call has
 * failed, or if it must start again with the source's latest definition. */
bool call_begin_snapshot(struct api_call *call, struct table *table, struct table *source);
/* Reads the next definitions of backups and remnants, from the shared catalogue and from that of the region, which may
 * be empty. Returns false after an error. */
bool read_backups_in(struct api_call *call, struct view region, struct view after, struct row_page *ret_page);

#endif
