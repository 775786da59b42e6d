/* What clients would see of a key in a backup. Concurrent writes can leave both a string and a collection. */
#ifndef GRAMME_CLI_RESTORE_SHOWN_KEY_H
#define GRAMME_CLI_RESTORE_SHOWN_KEY_H

#include "cli/restore/collection.h"

/* If `collection` and `value` are both NULL, the key is deleted, expired or evicted, or is a page of another key. */
struct shown_key {
    struct restore_collection *collection;
    const struct value *value; /* a string, or an element if `values` is a small collection of release 0.2.0 */
    struct object values;
};

struct shown_key shown_key_open(struct backup_reader *reader, const struct backup_key *key, struct wall_time now,
                                struct arena *arena);
void shown_key_close(struct shown_key *shown);

/* The values that restore_collection_next() does not supply. */
struct object values_beside_elements(const struct backup_key *key, struct arena *arena);

#endif
