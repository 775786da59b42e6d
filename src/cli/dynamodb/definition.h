/* The steps that give a new table the definition of an old one. Each returns what went wrong, or NULL. Those that
 * add something to the table can be repeated. */
#ifndef GRAMME_CLI_DYNAMODB_DEFINITION_H
#define GRAMME_CLI_DYNAMODB_DEFINITION_H

#include "cli/dynamodb/requests.h"

/* Leaves out what the other steps add. With a `bucket_count` of 0, the table gets the cluster's default layout. */
const char *definition_create(struct remote *remote, const struct table *table, struct arena *arena);
const char *definition_enable_ttl(struct remote *remote, const struct table *table, struct arena *arena);
/* Does nothing for 0 days. */
const char *definition_enable_recovery(struct remote *remote, struct view name, uint32_t days, struct arena *arena);
/* Builds the global indexes that were added to an existing table. Call it after writing the items: an older item may
 * have a value of another type under the index's key, and a table that has the index refuses such an item. */
const char *definition_add_indexes(struct remote *remote, const struct table *table, struct arena *arena);
const char *definition_delete_index(struct remote *remote, const struct table *table, struct view index,
                                    struct arena *arena);
/* Enables the stream, whose readers must not take the copied items for new ones, and the protection against deletion,
 * which an unfinished table must not have. */
const char *definition_finish(struct remote *remote, const struct table *table, struct arena *arena);

/* The field Tags of a request. */
void definition_write_tags(struct json *json, struct attribute tags);

#endif
