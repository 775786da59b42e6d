/* The keys whose acknowledged writes a crash may have lost: those that were in a keyspace with a durability weaker than
 * `sync`, in any of several keyspace tables. The set is itself a keyspace table in which only prefixes and durability
 * matter, so the longest matching prefix decides. */
#ifndef GRAMME_RING_UNSYNCED_KEYS_H
#define GRAMME_RING_UNSYNCED_KEYS_H

#include "ring/keyspace.h"

struct unsynced_keys {
    struct keyspace_table table;
};

void unsynced_keys_init_none(struct unsynced_keys *keys);
void unsynced_keys_init_all(struct unsynced_keys *keys);
/* Adds the keys that `table` does not sync. If their prefixes do not fit, the set becomes all keys. */
void unsynced_keys_add(struct unsynced_keys *keys, const struct keyspace_table *table);
bool unsynced_keys_is_empty(const struct unsynced_keys *keys);
/* Whether any key of `keyspace` is in the set. `current` is the table in force; `keyspace` may be from an older one. */
bool unsynced_keys_overlap(const struct unsynced_keys *keys, const struct keyspace_table *current,
                           const struct keyspace *keyspace);

#endif
