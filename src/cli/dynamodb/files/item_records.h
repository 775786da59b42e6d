/* Says what each piece of a file of items (json_stream.h) asks an import to do. docs/guide/moving-from-dynamodb.md
 * lists the forms. This module does no I/O. */
#ifndef GRAMME_CLI_DYNAMODB_FILES_ITEM_RECORDS_H
#define GRAMME_CLI_DYNAMODB_FILES_ITEM_RECORDS_H

#include "cli/dynamodb/files/json_stream.h"
#include "tables/table.h"

#define KEY_ADVICE "create the table with the keys of the exported one"

enum record_kind {
    RECORD_NOTHING,
    RECORD_PUT,
    RECORD_DELETION,
    RECORD_OF_OTHER_TABLE, /* a request in the list of another table */
    RECORD_PAGE_END,       /* of a scan or a query that has more pages */
    RECORD_LAST_PAGE_END,
};

struct item_record {
    enum record_kind kind;
    struct attribute item;             /* of a deletion, only the key */
    const struct json_value *old_item; /* the unchecked OldImage of an incremental export, or NULL */
};

/* One for each file. Set the first two fields, and leave the rest zero. */
struct record_reader {
    const struct table *table;
    struct view name_in_file; /* of the table whose requests are read */
    bool has_seen_requests;   /* within the current outer piece */
    bool has_seen_other_list; /* within the current outer piece */
};

/* Returns what is wrong with the piece, or an empty text. The table accepts each item and key that is returned. The
 * cluster checks the same, but could not say where the fault is in the file. */
struct view item_record_read(struct record_reader *reader, const struct json_piece *piece, struct arena *arena,
                             struct item_record *ret_record);

#endif
