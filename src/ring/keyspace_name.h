/* What operators call a keyspace. That is its prefix, except for the keyspace of the DynamoDB tables, whose prefix is
 * binary (ring/database.h). */
#ifndef GRAMME_RING_KEYSPACE_NAME_H
#define GRAMME_RING_KEYSPACE_NAME_H

#include "ring/database.h"
#include "ring/keyspace.h"

#define TABLES_KEYSPACE_NAME "@dynamodb-tables"

static inline struct view keyspace_name(const struct keyspace *keyspace) {
    return key_is_internal(keyspace_prefix(keyspace)) ? VIEW(TABLES_KEYSPACE_NAME) : keyspace_prefix(keyspace);
}

static inline struct view keyspace_prefix_of_name(struct view name) {
    return view_equal(name, VIEW(TABLES_KEYSPACE_NAME)) ? internal_key_mark() : name;
}

#define PREFIX_IS_NO_PATTERN                                                                                           \
    "a prefix is not a pattern and cannot contain '*'; for the keys that match lock:*, write lock:"

/* Taken literally, such a prefix would cover none of the keys that its writer means. Stored tables may have one. */
static inline bool prefix_is_pattern(struct view prefix) {
    return view_find(prefix, '*') < prefix.size;
}

#endif
