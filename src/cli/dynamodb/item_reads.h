/* Reads many items of one table with consistent reads. */
#ifndef GRAMME_CLI_DYNAMODB_ITEM_READS_H
#define GRAMME_CLI_DYNAMODB_ITEM_READS_H

#include "cli/dynamodb/requests.h"

enum { SCAN_SEGMENTS = 8 };

struct items {
    struct attribute *all;
    size_t count;
};

void items_add(struct items *items, struct attribute item, struct arena *arena);
/* Appends an item or a key that a server has sent. Fails the job if it is invalid. */
void items_add_json(struct items *items, const struct json_value *json, struct job *job, struct arena *arena);

/* Returns the table's current item, or a missing value, for each key. The keys may repeat, and may be whole items. */
struct attribute *items_fetch(struct remote *remote, const struct table *table, struct items keys, struct arena *arena);

/* Set `remote` and `table`, and leave the rest zero. Release the arena at the end. */
struct table_scan {
    struct remote *remote;
    struct view table;
    struct view backup_arn; /* optional: a backup to read in place of the table */
    struct items pages[SCAN_SEGMENTS];
    struct items last_keys[SCAN_SEGMENTS]; /* none once the segment has ended */
    bool has_begun;
    bool has_lost_backup; /* that ends the scan, but does not fail the job */
    struct arena arena;   /* of the current pages */
};

/* Reads the next page of each segment concurrently. Returns false at the end, or if the job has failed. */
bool table_scan_next(struct table_scan *scan);

#endif
