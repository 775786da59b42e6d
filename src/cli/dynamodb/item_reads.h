/* Reads many items of one table with consistent reads, within the remote's `read_limit`. */
#ifndef GRAMME_CLI_DYNAMODB_ITEM_READS_H
#define GRAMME_CLI_DYNAMODB_ITEM_READS_H

#include "cli/dynamodb/replies.h"
#include "cli/dynamodb/requests.h"

/* Fails the job unless `problem`, from a reader of replies.h, is NULL. Returns job_ok(). */
bool items_expect_valid(struct job *job, const char *problem);

enum fetched_part { FETCH_WHOLE_ITEMS, FETCH_ONLY_KEYS };

/* Returns the table's current item, or a missing value, for each key. The keys may repeat, and may be whole items. */
struct attribute *items_fetch(struct remote *remote, const struct table *table, struct items keys,
                              enum fetched_part part, struct arena *arena);

/* Set `remote`, `table` and any optional fields, and leave the rest zero. Release the arena at the end. */
struct table_scan {
    struct remote *remote;
    struct view table;
    const struct table *definition; /* optional: the key that each item must have */
    struct view backup_arn;         /* optional: a backup to read in place of the table */
    struct scan_position position;  /* optional at first; then after the current pages */
    struct items pages[SCAN_SEGMENTS];
    size_t next_segment;  /* segments take turns if the read limit does not allow all at once */
    bool has_lost_backup; /* that ends the scan, but does not fail the job */
    struct arena arena;   /* of the current pages and position */
};

/* Reads the next pages of several segments concurrently. Returns false at the end, or if the job has failed. */
bool table_scan_next(struct table_scan *scan);

bool table_has_items(struct remote *remote, struct view table);

#endif
