/* The requests that give a new table the definition of an old one. Their JSON is in the arena. */
#ifndef GRAMME_CLI_DYNAMODB_DEFINITION_H
#define GRAMME_CLI_DYNAMODB_DEFINITION_H

#include "tables/table.h"

/* An index that was added to an existing table must be added after the items again. Older items may have a value of
 * another type under its key, and a table that has the index refuses those. */
static inline bool index_comes_after_items(const struct table_index *index) {
    return index_is_live_global(index) && index->added_in != 0;
}

/* CreateTable, without those indexes, the TTL, the stream and the protection against deletion. */
struct view request_to_create(const struct table *table, struct arena *arena);
/* UpdateTimeToLive. */
struct view request_to_enable_ttl(const struct table *table, struct arena *arena);
/* These three are for UpdateTable. */
struct view request_to_add_index(const struct table *table, const struct table_index *index, struct arena *arena);
struct view request_to_enable_stream(const struct table *table, struct arena *arena);
struct view request_to_protect(const struct table *table, struct arena *arena);

#endif
