/* A file with the items that an import has deleted or overwritten in Gramme, in case clients had written them.
 * `gramme import FILE --table` reads it. It is in $XDG_STATE_HOME/gramme or ~/.local/state/gramme, and appears with the
 * first item. If it cannot be written, the import warns and goes on. */
#ifndef GRAMME_CLI_DYNAMODB_KEPT_ITEMS_H
#define GRAMME_CLI_DYNAMODB_KEPT_ITEMS_H

#include "cli/copy/losses.h"
#include "items/attribute.h"

#include <stdio.h>

/* Set the first three fields, and leave the rest zero. */
struct kept_items {
    struct job *job;
    struct losses *losses;
    const char *table;
    const char *path;
    FILE *file;
    bool has_failed;
    struct buffer lines; /* that the file lacks */
    struct arena arena;
};

/* The key as JSON, which is how messages name an item. */
const char *text_of_key(struct attribute key, struct arena *arena);

/* Names and keeps an item that is about to be deleted or overwritten. Fails the job if the user does not consent. */
void kept_items_admit(struct kept_items *kept, enum loss_kind kind, struct attribute key, struct attribute item);
/* Makes the items durable. Call it before the writes that replace them. */
void kept_items_sync(struct kept_items *kept);
void kept_items_release(struct kept_items *kept);

#endif
