/* Stands between an import of files and its writer. If the table had items when the import began, the guard compares
 * each change with the table first, so that no item is deleted or overwritten without consent (kept_items.h). */
#ifndef GRAMME_CLI_DYNAMODB_FILES_OVERWRITE_GUARD_H
#define GRAMME_CLI_DYNAMODB_FILES_OVERWRITE_GUARD_H

#include "cli/dynamodb/item_writer.h"
#include "cli/dynamodb/kept_items.h"

struct guarded_change {
    enum item_change_kind kind;
    struct attribute item;     /* of a deletion, only the key */
    struct attribute old_item; /* optional: what the source had before the change, whose loss needs no consent */
    bool repeats_key;          /* of an earlier change in this import, which has been compared */
};

/* Set the first three fields, and leave the rest zero. */
struct overwrite_guard {
    struct item_writer *writer;
    struct kept_items *kept;
    bool compares;
    struct guarded_change *changes; /* that wait for their comparison */
    size_t count;
    struct arena arena;
};

/* Both return item_writer_works(). The second also flushes the writer. */
bool overwrite_guard_add(struct overwrite_guard *guard, struct guarded_change change);
bool overwrite_guard_flush(struct overwrite_guard *guard);
void overwrite_guard_release(struct overwrite_guard *guard);

#endif
